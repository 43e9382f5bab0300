package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
)

var sampleTime = time.Unix(1700000000, 123456000).UTC()

func samplePolicy() *access.NamedPolicy {
	return &access.NamedPolicy{Name: "logs", Document: []byte(`{"Statement":[]}`), Created: sampleTime}
}

func sampleUserGroup() *access.UserGroup {
	return &access.UserGroup{Name: "staff", Policies: access.NewNames("readonly", "logs"), Created: sampleTime}
}

func sampleProvider() *access.Provider {
	return &access.Provider{
		Name: "k8s", Issuer: "https://issuer.example", Audiences: []string{"partstore", "b"}, Claims: []string{"email"},
		CAFile: "/ca", TokenFile: "/token", JWKSURL: "https://keys.example", JWKS: []byte("{}"), AllowHTTP: true,
		ClientID: "console", ClientSecretFile: "/client-secret", Scopes: []string{"groups"},
	}
}

func sampleRole() access.User {
	return access.User{
		ID: "usr-loki", Name: "loki", Created: sampleTime, Restricted: true, Disabled: true, Epoch: access.Epoch{1, 15: 2},
		Policies: access.NewNames("logs", "admin"), Groups: access.NewNames("staff"),
		Trust: access.Trust{Provider: "k8s", Rules: access.NewTrustRules(access.TrustRule{"sub": "a:*", "groups": "ü"}, access.TrustRule{"sub": "b"}), MaxDuration: time.Hour},
	}
}

func sampleScopedKey() access.AccessKey {
	return access.AccessKey{
		ID: "SCOPED", User: "usr-1", Created: sampleTime, Sealed: []byte{9, 8, 7},
		Scope: []byte(`{"Statement":[]}`), Expires: sampleTime.Add(time.Hour), Description: "for ü",
	}
}

// cachingReplica runs a Catalog on a bench (a state machine without Raft). Its rows always count as recent, so
// queries may use their caches. It accepts commands at any cluster version.
type cachingReplica struct {
	Replica
	b           *bench
	generations txn.Generations
	proposed    []txn.Command
	snapshots   int
	onRelease   func()
}

func (r *cachingReplica) Propose(_ context.Context, cmd txn.Command) ([]byte, error) {
	r.proposed = append(r.proposed, cmd)
	result := r.b.apply(cmd)[0]
	r.b.Publish(&r.generations)
	return result.Payload, result.Err()
}

func (r *cachingReplica) Knows(v txn.Version) bool { return r.b.Meta.Version() >= v }
func (*cachingReplica) Sync(context.Context) error { return nil }
func (*cachingReplica) Recent() bool               { return true }
func (*cachingReplica) InService() error           { return nil }
func (*cachingReplica) ReadFailed(err error) error { return err }

func (*cachingReplica) AwaitCopy(context.Context, uint64) error { return nil }

func (r *cachingReplica) Generations() *txn.Generations  { return &r.generations }
func (r *cachingReplica) Acquire() (txn.Database, error) { r.snapshots++; return r.b.DB, nil }
func (r *cachingReplica) Release(txn.Database) {
	if f := r.onRelease; f != nil {
		r.onRelease = nil
		f()
	}
}

func newCatalog(t *testing.T, v txn.Version) (*Catalog, *cachingReplica) {
	r := &cachingReplica{b: newBench(t)}
	r.b.must(&RaiseVersion{To: v})
	r.b.Publish(&r.generations)
	return New(r), r
}

func noErrors(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// newAccessBench returns a bench with one row of each kind that package access stores.
func newAccessBench(t *testing.T) *bench {
	b := newBench(t)
	b.must(&RaiseVersion{To: txn.Version7})
	b.must(&access.CreateItem{Request: testRequest(1), Item: samplePolicy()})
	b.must(&access.CreateItem{Request: testRequest(2), Item: sampleUserGroup()})
	b.must(&access.CreateItem{Request: testRequest(3), Item: sampleProvider()})
	b.must(&access.CreateUser{Request: testRequest(4), User: sampleRole()})
	b.must(&access.CreateUser{Request: testRequest(5), User: access.User{ID: "usr-1", Name: "William", Created: sampleTime, Groups: access.NewNames("staff")}})
	b.must(&access.CreateKey{Request: testRequest(6), Key: sampleScopedKey()})
	b.must(&access.DisableRootKey{Request: testRequest(7), ID: "ROOT", Created: sampleTime})
	return b
}

func TestAccessRowEncodingIsStable(t *testing.T) {
	b := newAccessBench(t)
	var got bytes.Buffer
	for _, kind := range []byte{txn.RowItem, txn.RowUser, txn.RowAccess} {
		noErrors(t, txn.Scan(b.DB, []byte{kind}, func(k, v []byte) error {
			fmt.Fprintf(&got, "%q\n  %x\n", k, v)
			return nil
		}))
	}
	const path = "testdata/rows-access.golden"
	if *update {
		noErrors(t, os.WriteFile(path, got.Bytes(), 0o644))
	}
	if want, err := os.ReadFile(path); err != nil || got.String() != string(want) {
		t.Errorf("rows changed (%v):\ngot\n%s\nwant\n%s", err, &got, want)
	}
}

func FuzzAccessRow(f *testing.F) {
	role, key := sampleRole(), sampleScopedKey()
	for _, code := range []func(*codec.Coder){role.Code, key.Code, samplePolicy().Code, sampleUserGroup().Code, sampleProvider().Code} {
		b, err := codec.Encode(code)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, row := range []interface {
			Code(*codec.Coder)
			Validate() error
		}{&access.User{}, &access.AccessKey{}, &access.NamedPolicy{}, &access.UserGroup{}, &access.Provider{}} {
			if codec.Decode(b, row.Code) != nil {
				continue
			}
			_ = row.Validate() // must not panic
			if again, err := codec.Encode(row.Code); err != nil || !bytes.Equal(again, b) {
				t.Fatalf("%x decodes to %+v, which encodes to %x, %v", b, row, again, err)
			}
		}
	})
}

func TestEachNewFieldNeedsVersion7(t *testing.T) {
	commands := []txn.Command{
		&access.CreateKey{Key: access.AccessKey{ID: "K", User: "u", Scope: []byte("{}")}},
		&access.CreateKey{Key: access.AccessKey{ID: "K", User: "u", Expires: time.Unix(0, 0)}},
		&access.ChangeKey{Key: access.AccessKey{ID: "K", User: "u", Description: "d"}},
		&access.ChangeUser{User: access.User{ID: "u"}},
		&access.CreateItem{Item: samplePolicy()}, &access.ChangeItem{Item: samplePolicy()}, &access.DeleteItem{Kind: access.ItemPolicy, Name: "logs"},
		&access.DisableRootKey{ID: "ROOT"},
	}
	for _, u := range []access.User{
		{Restricted: true}, {Disabled: true}, {Epoch: access.Epoch{1}}, {Policies: access.NewNames("admin")}, {Groups: access.NewNames("g")}, {Trust: access.Trust{MaxDuration: 1}},
	} {
		u.ID = "u"
		commands = append(commands, &access.CreateUser{User: u})
	}
	c, r := newCatalog(t, txn.Version6)
	for _, cmd := range commands {
		if enc, err := EncodeCommand(cmd); err != nil || enc.Needs != txn.Version7 {
			t.Errorf("%+v needs version %d, %v", cmd, enc.Needs, err)
		}
		r.b.want(cmd, txn.ErrNotYet)
	}
	if n := r.b.rows(txn.RowUser) + r.b.rows(txn.RowAccess) + r.b.rows(txn.RowItem) + r.b.rows(txn.RowRequest); n != 0 {
		t.Errorf("refused commands wrote %d rows", n)
	}

	r.proposed = nil
	noErrors(t, c.CreateUser(t.Context(), access.User{ID: "u"}), c.DisableRootKey(t.Context(), "ROOT", sampleTime))
	for _, cmd := range r.proposed {
		if enc, err := EncodeCommand(cmd); err != nil || enc.Needs != txn.Version1 {
			t.Errorf("%+v needs version %d, %v", cmd, enc.Needs, err)
		}
	}
	if u, err := c.User(t.Context(), "u"); err != nil || u.HasTail() {
		t.Errorf("user at version 6 = %+v, %v", u, err)
	}
	if p, err := c.RootPrincipal(t.Context(), "ROOT", txn.ReadRecent); err != nil || !p.Key.Disabled {
		t.Errorf("disabled root key at version 6 = %+v, %v", p, err)
	}
}

func TestAccessLimits(t *testing.T) {
	c, r := newCatalog(t, txn.Version7)
	ctx := t.Context()
	names := func(n int) (all access.Names) {
		for i := range n {
			all = all.With(fmt.Sprint("n", i))
		}
		return all
	}
	text := func(n int) string { return strings.Repeat("x", n) }
	role := func(rules ...access.TrustRule) access.User {
		return access.User{ID: "r", Restricted: true, Trust: access.Trust{Provider: "o", Rules: access.NewTrustRules(rules...)}}
	}
	provider := func(change func(*access.Provider)) error {
		p := sampleProvider()
		change(p)
		return c.CreateProvider(ctx, *p)
	}
	unrestricted := role(access.TrustRule{"sub": "a"})
	unrestricted.Restricted = false
	for name, err := range map[string]error{
		"too many policies":  c.CreateUser(ctx, access.User{ID: "u", Policies: names(access.MaxNames + 1)}),
		"too many groups":    c.ChangeUser(ctx, access.User{ID: "u"}, access.User{ID: "u", Groups: names(access.MaxNames + 1)}),
		"too many in group":  c.CreateUserGroup(ctx, access.UserGroup{Name: "g", Policies: names(access.MaxNames + 1)}),
		"empty attached":     c.CreateUser(ctx, access.User{ID: "u", Policies: access.NewNames("")}),
		"restricted root":    c.CreateUser(ctx, access.User{ID: access.RootUser, Restricted: true}),
		"unrestricted role":  c.CreateUser(ctx, unrestricted),
		"no rules":           c.CreateUser(ctx, role()),
		"empty rule":         c.CreateUser(ctx, role(access.TrustRule{"sub": "a"}, access.TrustRule{})),
		"too many rules":     c.CreateUser(ctx, role(slices.Repeat([]access.TrustRule{{"sub": "a"}}, access.MaxTrustRules+1)...)),
		"large rule":         c.CreateUser(ctx, role(access.TrustRule{"s": text(access.MaxTrustRuleSize)})),
		"large scope":        c.CreateKey(ctx, access.AccessKey{ID: "K", Scope: make([]byte, access.MaxPolicySize+1)}),
		"large description":  c.ChangeKey(ctx, access.AccessKey{ID: "K"}, access.AccessKey{ID: "K", Description: text(access.MaxDescriptionSize + 1)}),
		"large policy":       c.CreatePolicy(ctx, access.NamedPolicy{Name: "p", Document: make([]byte, access.MaxPolicySize+1)}),
		"empty policy":       c.CreatePolicy(ctx, access.NamedPolicy{Name: "p"}),
		"reserved name":      c.CreatePolicy(ctx, access.NamedPolicy{Name: "readonly", Document: []byte("{}")}),
		"deleted built-in":   c.DeletePolicy(ctx, "admin"),
		"long name":          c.CreateUserGroup(ctx, access.UserGroup{Name: text(access.MaxAccessNameSize + 1)}),
		"no issuer":          provider(func(p *access.Provider) { p.Issuer = "" }),
		"no audience":        provider(func(p *access.Provider) { p.Audiences, p.ClientID = nil, "" }),
		"too many audiences": provider(func(p *access.Provider) { p.Audiences = names(access.MaxProviderValues + 1).List() }),
		"long claim":         provider(func(p *access.Provider) { p.Claims = []string{text(access.MaxProviderText + 1)} }),
		"large JWKS":         provider(func(p *access.Provider) { p.JWKS = make([]byte, access.MaxProviderKeys+1) }),
	} {
		if !errors.As(err, new(access.InvalidAccessError)) || !errors.Is(err, txn.ErrInvalid) {
			t.Errorf("%s: %v, want an InvalidAccessError", name, err)
		}
	}
	if len(r.proposed) > 0 {
		t.Errorf("%d invalid commands were proposed", len(r.proposed))
	}
	r.b.want(&access.CreateUser{Request: testRequest(1), User: unrestricted}, txn.ErrInvalid)
	r.b.want(&access.CreateItem{Request: testRequest(2), Item: &access.NamedPolicy{Name: "admin", Document: []byte("{}")}}, txn.ErrInvalid)

	// The largest valid values fit in a command.
	long, longs := text(access.MaxProviderText), slices.Repeat([]string{text(access.MaxProviderText)}, access.MaxProviderValues)
	keys := make([]byte, access.MaxProviderKeys)
	noErrors(t, c.CreateProvider(ctx, access.Provider{
		Name: "o", Issuer: long, Audiences: longs, Claims: longs, JWKSURL: long, CAFile: long, TokenFile: long, JWKS: keys,
		ClientID: long, ClientSecretFile: long, Scopes: longs,
	}))
	for _, name := range names(access.MaxNames).List() {
		noErrors(t, c.CreatePolicy(ctx, access.NamedPolicy{Name: name, Document: make([]byte, access.MaxPolicySize)}), c.CreateUserGroup(ctx, access.UserGroup{Name: name}))
	}
	largest := role(slices.Repeat([]access.TrustRule{{"s": text(access.MaxTrustRuleSize - 1)}}, access.MaxTrustRules)...)
	largest.Policies, largest.Groups = names(access.MaxNames), names(access.MaxNames)
	noErrors(t, c.CreateUser(ctx, largest))
}

func TestRefusalsNameTheOtherRow(t *testing.T) {
	c, ctx := New(&cachingReplica{b: newAccessBench(t)}), t.Context()
	second := *sampleProvider()
	second.Name = "second"
	for want, err := range map[string]error{
		`policy not found: "typo"`:                c.CreateUser(ctx, access.User{ID: "u", Policies: access.NewNames("admin", "typo")}),
		`provider is in use: "user usr-loki"`:     c.DeleteProvider(ctx, "k8s"),
		`another provider has this issuer: "k8s"`: c.CreateProvider(ctx, second),
	} {
		if err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestNamesAndRulesCompareByValue(t *testing.T) {
	if access.NewNames("b", "a", "b") != access.NewNames("a").With("c", "b").Without("c") || access.NewNames("a").Without("a") != (access.Names{}) {
		t.Error("equal sets differ")
	}
	if got := access.NewNames("a\x00b", "").List(); !slices.Equal(got, []string{"", "a\x00b"}) {
		t.Errorf("List = %q", got)
	}
	rules := []access.TrustRule{{"sub": "b", "aud": ""}, {}, {"sub": "a"}}
	if got := access.NewTrustRules(rules...); !reflect.DeepEqual(got.List(), rules) || got != access.NewTrustRules(got.List()...) || access.NewTrustRules() != (access.TrustRules{}) {
		t.Errorf("rules = %v", got)
	}
}

// A session is valid only while its user's epoch equals the epoch that the session recorded. This test checks
// which changes give a user a new epoch.
func TestEpochs(t *testing.T) {
	c, _ := newCatalog(t, txn.Version7)
	ctx := t.Context()
	user := func(id string) access.User {
		u, err := c.User(ctx, id)
		noErrors(t, err)
		return u
	}
	role := access.User{ID: "r", Restricted: true, Trust: access.Trust{Provider: "k8s", Rules: access.NewTrustRules(access.TrustRule{"sub": "a"})}}
	noErrors(t, c.CreateProvider(ctx, *sampleProvider()), c.CreateUser(ctx, role))
	first := user("r")
	noErrors(t, c.DeleteUser(ctx, "r"), c.CreateUser(ctx, role))
	second := user("r")
	if first.Epoch == second.Epoch || first.Epoch == (access.Epoch{}) {
		t.Errorf("epochs before and after deletion: %x, %x", first.Epoch, second.Epoch)
	}
	if err := c.ChangeUser(ctx, first, role); !errors.Is(err, txn.ErrAccessChanged) {
		t.Errorf("changing the deleted user = %v", err)
	}

	noErrors(t, c.CreateUser(ctx, access.User{ID: access.RootUser, Name: "root"}))
	root := user(access.RootUser)
	if root.Epoch != (access.Epoch{}) {
		t.Error("writing root's row revoked its sessions")
	}
	revoked := root
	revoked.Epoch = access.NewEpoch()
	noErrors(t, c.ChangeUser(ctx, root, revoked))
	if err := c.DeleteUser(ctx, access.RootUser); !errors.Is(err, txn.ErrUserInUse) || user(access.RootUser) != revoked {
		t.Errorf("deleting root after a revocation = %v, root is %+v", err, user(access.RootUser))
	}
}

func TestBackupHasAccessRows(t *testing.T) {
	b := newAccessBench(t)
	restored := newBench(t)
	in := bytes.NewReader(backupOf(t, b))
	info, err := verify.ReadBackupHeader(in)
	report := verify.BackupReport{BackupInfo: info}
	_, _, err2 := verify.VerifyRows(in, &report, func(int) {}, restored.DB)
	noErrors(t, err, err2)
	if n := report.Rows; len(report.Problems) > 0 || n.Access != 3 || n.Users != 3 || n.Keys != 2 || restored.hash() != b.hash() {
		t.Fatalf("report %+v; same rows: %t", report, restored.hash() == b.hash())
	}
	p, err := New(&cachingReplica{b: restored}).KeyPrincipal(t.Context(), "SCOPED", txn.ReadCurrent)
	noErrors(t, err)
	if want := []access.NamedPolicy{*samplePolicy(), {Name: "readonly"}}; !reflect.DeepEqual(*p.Key, sampleScopedKey()) || !reflect.DeepEqual(p.Policies, want) {
		t.Errorf("restored %+v with %+v", p.Key, p.Policies)
	}
}

func TestVerifyFindsBrokenAccessRows(t *testing.T) {
	conflicting := sampleProvider()
	conflicting.Name = "twin"
	for _, tc := range []struct {
		key  []byte
		code func(*codec.Coder) // nil deletes the row
		want string
	}{
		{access.ItemKey(access.ItemPolicy, "logs"), nil, `group staff refers to policy "logs"`},
		{access.ItemKey(access.ItemPolicy, "logs"), nil, `user usr-loki refers to policy "logs"`},
		{access.ItemKey(access.ItemGroup, "staff"), nil, `user usr-1 refers to group "staff"`},
		{access.ItemKey(access.ItemProvider, "k8s"), nil, `refers to provider "k8s"`},
		{access.ItemKey(access.ItemPolicy, "other"), samplePolicy().Code, "under a different name"},
		{access.ItemKey(access.ItemPolicy, "admin"), (&access.NamedPolicy{Name: "admin"}).Code, "is built in"},
		{access.ItemKey(access.ItemTarget, "t"), (&access.Target{Name: "t", Users: []string{"usr-gone"}}).Code, `granted to user "usr-gone"`},
		{access.ItemKey(conflicting.ItemID()), conflicting.Code, "same issuer"},
		{access.UserKey(access.RootUser), (&access.User{ID: access.RootUser, Restricted: true}).Code, "cannot be restricted"},
		{access.AccessKeyKey("K"), (&access.AccessKey{ID: "K", User: "usr-loki"}).Code, "belongs to role"},
	} {
		b := newAccessBench(t)
		before := b.hash()
		if tc.code == nil {
			noErrors(t, b.DB.Delete(tc.key, pebble.NoSync))
		} else {
			value, err := codec.Encode(tc.code)
			noErrors(t, err, b.DB.Set(tc.key, value, pebble.NoSync))
		}
		if report, err := verifyBytes(backupOf(t, b)); err != nil || !strings.Contains(strings.Join(report.Problems, "\n"), tc.want) {
			t.Errorf("row %q: %q, %v; want %q", tc.key, report.Problems, err, tc.want)
		}
		if b.hash() == before {
			t.Errorf("row %q is not in the digest", tc.key)
		}
	}
}

func TestPrincipalWithAMissingPolicyIsAnError(t *testing.T) {
	for _, key := range [][]byte{access.ItemKey(access.ItemPolicy, "logs"), access.ItemKey(access.ItemGroup, "staff")} {
		b := newAccessBench(t)
		noErrors(t, b.DB.Delete(key, pebble.NoSync))
		if p, err := New(&cachingReplica{b: b}).KeyPrincipal(t.Context(), "SCOPED", txn.ReadRecent); err == nil {
			t.Errorf("without row %q: %+v", key, p)
		}
	}
}
