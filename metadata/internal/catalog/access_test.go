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

	"github.com/partstore/partstore/metadata/internal/codec"
)

var sampleTime = time.Unix(1700000000, 123456000).UTC()

func samplePolicy() *NamedPolicy {
	return &NamedPolicy{Name: "logs", Document: []byte(`{"Statement":[]}`), Created: sampleTime}
}

func sampleUserGroup() *UserGroup {
	return &UserGroup{Name: "staff", Policies: NewNames("readonly", "logs"), Created: sampleTime}
}

func sampleProvider() *Provider {
	return &Provider{
		Name: "k8s", Issuer: "https://issuer.example", Audiences: []string{"partstore", "b"}, Claims: []string{"email"},
		CAFile: "/ca", TokenFile: "/token", JWKSURL: "https://keys.example", JWKS: []byte("{}"), AllowHTTP: true,
		ClientID: "console", ClientSecretFile: "/client-secret", Scopes: []string{"groups"},
	}
}

func sampleRole() User {
	return User{
		ID: "usr-loki", Name: "loki", Created: sampleTime, Restricted: true, Disabled: true, Epoch: Epoch{1, 15: 2},
		Policies: NewNames("logs", "admin"), Groups: NewNames("staff"),
		Trust: Trust{Provider: "k8s", Rules: NewTrustRules(TrustRule{"sub": "a:*", "groups": "ü"}, TrustRule{"sub": "b"}), MaxDuration: time.Hour},
	}
}

func sampleScopedKey() AccessKey {
	return AccessKey{
		ID: "SCOPED", User: "usr-1", Created: sampleTime, Sealed: []byte{9, 8, 7},
		Scope: []byte(`{"Statement":[]}`), Expires: sampleTime.Add(time.Hour), Description: "for ü",
	}
}

// cachingReplica runs a Catalog on a bench. Its rows always count as recent, and it lets commands
// through at any version.
type cachingReplica struct {
	Replica
	b           *bench
	generations Generations
	proposed    []Command
	snapshots   int
	onRelease   func()
}

func (r *cachingReplica) Propose(_ context.Context, cmd Command) ([]byte, error) {
	r.proposed = append(r.proposed, cmd)
	result := r.b.apply(cmd)[0]
	r.b.Publish(&r.generations)
	return result.Payload, result.Err()
}

func (r *cachingReplica) Knows(v Version) bool       { return r.b.meta.version() >= v }
func (*cachingReplica) Sync(context.Context) error   { return nil }
func (*cachingReplica) Recent() bool                 { return true }
func (*cachingReplica) InService() error             { return nil }
func (*cachingReplica) ReadFailed(err error) error   { return err }
func (r *cachingReplica) Generations() *Generations  { return &r.generations }
func (r *cachingReplica) Acquire() (Database, error) { r.snapshots++; return r.b.db, nil }
func (r *cachingReplica) Release(Database) {
	if f := r.onRelease; f != nil {
		r.onRelease = nil
		f()
	}
}

func newCatalog(t *testing.T, v Version) (*Catalog, *cachingReplica) {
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

// newAccessBench has one access row of each kind.
func newAccessBench(t *testing.T) *bench {
	b := newBench(t)
	b.must(&RaiseVersion{To: Version7})
	b.must(&createItem{testRequest(1), samplePolicy()})
	b.must(&createItem{testRequest(2), sampleUserGroup()})
	b.must(&createItem{testRequest(3), sampleProvider()})
	b.must(&createUser{testRequest(4), sampleRole()})
	b.must(&createUser{testRequest(5), User{ID: "usr-1", Name: "William", Created: sampleTime, Groups: NewNames("staff")}})
	b.must(&createKey{testRequest(6), sampleScopedKey()})
	b.must(&disableRootKey{testRequest(7), "ROOT", sampleTime})
	return b
}

func TestAccessRowEncodingIsStable(t *testing.T) {
	b := newAccessBench(t)
	var got bytes.Buffer
	for _, kind := range []byte{rowItem, rowUser, rowAccess} {
		noErrors(t, scan(b.db, []byte{kind}, func(k, v []byte) error {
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
	for _, code := range []func(*codec.Coder){role.code, key.code, samplePolicy().code, sampleUserGroup().code, sampleProvider().code} {
		b, err := codec.Encode(code)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, row := range []interface {
			code(*codec.Coder)
			Validate() error
		}{&User{}, &AccessKey{}, &NamedPolicy{}, &UserGroup{}, &Provider{}} {
			if codec.Decode(b, row.code) != nil {
				continue
			}
			_ = row.Validate() // must not panic
			if again, err := codec.Encode(row.code); err != nil || !bytes.Equal(again, b) {
				t.Fatalf("%x decodes to %+v, which encodes to %x, %v", b, row, again, err)
			}
		}
	})
}

func TestEachNewFieldNeedsVersion7(t *testing.T) {
	commands := []Command{
		&createKey{Key: AccessKey{ID: "K", User: "u", Scope: []byte("{}")}},
		&createKey{Key: AccessKey{ID: "K", User: "u", Expires: time.Unix(0, 0)}},
		&changeKey{Key: AccessKey{ID: "K", User: "u", Description: "d"}},
		&changeUser{User: User{ID: "u"}},
		&createItem{Item: samplePolicy()}, &changeItem{Item: samplePolicy()}, &deleteItem{Kind: itemPolicy, Name: "logs"},
		&disableRootKey{ID: "ROOT"},
	}
	for _, u := range []User{
		{Restricted: true}, {Disabled: true}, {Epoch: Epoch{1}}, {Policies: NewNames("admin")}, {Groups: NewNames("g")}, {Trust: Trust{MaxDuration: 1}},
	} {
		u.ID = "u"
		commands = append(commands, &createUser{User: u})
	}
	c, r := newCatalog(t, Version6)
	for _, cmd := range commands {
		if enc, err := EncodeCommand(cmd); err != nil || enc.Needs != Version7 {
			t.Errorf("%+v needs version %d, %v", cmd, enc.Needs, err)
		}
		r.b.want(cmd, ErrNotYet)
	}
	if n := r.b.rows(rowUser) + r.b.rows(rowAccess) + r.b.rows(rowItem) + r.b.rows(rowRequest); n != 0 {
		t.Errorf("refused commands wrote %d rows", n)
	}

	r.proposed = nil
	noErrors(t, c.CreateUser(t.Context(), User{ID: "u"}), c.DisableRootKey(t.Context(), "ROOT", sampleTime))
	for _, cmd := range r.proposed {
		if enc, err := EncodeCommand(cmd); err != nil || enc.Needs != Version1 {
			t.Errorf("%+v needs version %d, %v", cmd, enc.Needs, err)
		}
	}
	if u, err := c.User(t.Context(), "u"); err != nil || u.hasTail() {
		t.Errorf("user at version 6 = %+v, %v", u, err)
	}
	if p, err := c.RootPrincipal(t.Context(), "ROOT", ReadRecent); err != nil || !p.Key.Disabled {
		t.Errorf("disabled root key at version 6 = %+v, %v", p, err)
	}
}

func TestAccessLimits(t *testing.T) {
	c, r := newCatalog(t, Version7)
	ctx := t.Context()
	names := func(n int) (all Names) {
		for i := range n {
			all = all.With(fmt.Sprint("n", i))
		}
		return all
	}
	text := func(n int) string { return strings.Repeat("x", n) }
	role := func(rules ...TrustRule) User {
		return User{ID: "r", Restricted: true, Trust: Trust{Provider: "o", Rules: NewTrustRules(rules...)}}
	}
	provider := func(change func(*Provider)) error {
		p := sampleProvider()
		change(p)
		return c.CreateProvider(ctx, *p)
	}
	unrestricted := role(TrustRule{"sub": "a"})
	unrestricted.Restricted = false
	for name, err := range map[string]error{
		"too many policies":  c.CreateUser(ctx, User{ID: "u", Policies: names(MaxAttached + 1)}),
		"too many groups":    c.ChangeUser(ctx, User{ID: "u"}, User{ID: "u", Groups: names(MaxAttached + 1)}),
		"too many in group":  c.CreateUserGroup(ctx, UserGroup{Name: "g", Policies: names(MaxAttached + 1)}),
		"empty attached":     c.CreateUser(ctx, User{ID: "u", Policies: NewNames("")}),
		"restricted root":    c.CreateUser(ctx, User{ID: RootUser, Restricted: true}),
		"unrestricted role":  c.CreateUser(ctx, unrestricted),
		"no rules":           c.CreateUser(ctx, role()),
		"empty rule":         c.CreateUser(ctx, role(TrustRule{"sub": "a"}, TrustRule{})),
		"too many rules":     c.CreateUser(ctx, role(slices.Repeat([]TrustRule{{"sub": "a"}}, MaxTrustRules+1)...)),
		"large rule":         c.CreateUser(ctx, role(TrustRule{"s": text(MaxTrustRuleSize)})),
		"large scope":        c.CreateKey(ctx, AccessKey{ID: "K", Scope: make([]byte, MaxPolicySize+1)}),
		"large description":  c.ChangeKey(ctx, AccessKey{ID: "K"}, AccessKey{ID: "K", Description: text(MaxDescriptionSize + 1)}),
		"large policy":       c.CreatePolicy(ctx, NamedPolicy{Name: "p", Document: make([]byte, MaxPolicySize+1)}),
		"empty policy":       c.CreatePolicy(ctx, NamedPolicy{Name: "p"}),
		"reserved name":      c.CreatePolicy(ctx, NamedPolicy{Name: "readonly", Document: []byte("{}")}),
		"deleted built-in":   c.DeletePolicy(ctx, "admin"),
		"long name":          c.CreateUserGroup(ctx, UserGroup{Name: text(MaxAccessNameSize + 1)}),
		"no issuer":          provider(func(p *Provider) { p.Issuer = "" }),
		"no audience":        provider(func(p *Provider) { p.Audiences, p.ClientID = nil, "" }),
		"too many audiences": provider(func(p *Provider) { p.Audiences = names(MaxProviderValues + 1).List() }),
		"long claim":         provider(func(p *Provider) { p.Claims = []string{text(MaxProviderText + 1)} }),
		"large JWKS":         provider(func(p *Provider) { p.JWKS = make([]byte, MaxProviderKeys+1) }),
	} {
		if !errors.As(err, new(InvalidAccessError)) || !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v, want an InvalidAccessError", name, err)
		}
	}
	if len(r.proposed) > 0 {
		t.Errorf("%d invalid commands were proposed", len(r.proposed))
	}
	r.b.want(&createUser{testRequest(1), unrestricted}, ErrInvalid)
	r.b.want(&createItem{testRequest(2), &NamedPolicy{Name: "admin", Document: []byte("{}")}}, ErrInvalid)

	// The largest valid values fit in a command.
	long, longs := text(MaxProviderText), slices.Repeat([]string{text(MaxProviderText)}, MaxProviderValues)
	keys := make([]byte, MaxProviderKeys)
	noErrors(t, c.CreateProvider(ctx, Provider{
		Name: "o", Issuer: long, Audiences: longs, Claims: longs, JWKSURL: long, CAFile: long, TokenFile: long, JWKS: keys,
		ClientID: long, ClientSecretFile: long, Scopes: longs,
	}))
	for _, name := range names(MaxAttached).List() {
		noErrors(t, c.CreatePolicy(ctx, NamedPolicy{Name: name, Document: make([]byte, MaxPolicySize)}), c.CreateUserGroup(ctx, UserGroup{Name: name}))
	}
	largest := role(slices.Repeat([]TrustRule{{"s": text(MaxTrustRuleSize - 1)}}, MaxTrustRules)...)
	largest.Policies, largest.Groups = names(MaxAttached), names(MaxAttached)
	noErrors(t, c.CreateUser(ctx, largest))
}

func TestRefusalsNameTheOtherRow(t *testing.T) {
	c, ctx := New(&cachingReplica{b: newAccessBench(t)}), t.Context()
	second := *sampleProvider()
	second.Name = "second"
	for want, err := range map[string]error{
		`policy not found: "typo"`:                c.CreateUser(ctx, User{ID: "u", Policies: NewNames("admin", "typo")}),
		`provider is in use: "user usr-loki"`:     c.DeleteProvider(ctx, "k8s"),
		`another provider has this issuer: "k8s"`: c.CreateProvider(ctx, second),
	} {
		if err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestNamesAndRulesCompareByValue(t *testing.T) {
	if NewNames("b", "a", "b") != NewNames("a").With("c", "b").Without("c") || NewNames("a").Without("a") != (Names{}) {
		t.Error("equal sets differ")
	}
	if got := NewNames("a\x00b", "").List(); !slices.Equal(got, []string{"", "a\x00b"}) {
		t.Errorf("List = %q", got)
	}
	rules := []TrustRule{{"sub": "b", "aud": ""}, {}, {"sub": "a"}}
	if got := NewTrustRules(rules...); !reflect.DeepEqual(got.List(), rules) || got != NewTrustRules(got.List()...) || NewTrustRules() != (TrustRules{}) {
		t.Errorf("rules = %v", got)
	}
}

// A session is valid while its user has the epoch that the session recorded.
func TestEpochs(t *testing.T) {
	c, _ := newCatalog(t, Version7)
	ctx := t.Context()
	user := func(id string) User {
		u, err := c.User(ctx, id)
		noErrors(t, err)
		return u
	}
	role := User{ID: "r", Restricted: true, Trust: Trust{Provider: "k8s", Rules: NewTrustRules(TrustRule{"sub": "a"})}}
	noErrors(t, c.CreateProvider(ctx, *sampleProvider()), c.CreateUser(ctx, role))
	first := user("r")
	noErrors(t, c.DeleteUser(ctx, "r"), c.CreateUser(ctx, role))
	second := user("r")
	if first.Epoch == second.Epoch || first.Epoch == (Epoch{}) {
		t.Errorf("epochs before and after deletion: %x, %x", first.Epoch, second.Epoch)
	}
	if err := c.ChangeUser(ctx, first, role); !errors.Is(err, ErrAccessChanged) {
		t.Errorf("changing the deleted user = %v", err)
	}

	noErrors(t, c.CreateUser(ctx, User{ID: RootUser, Name: "root"}))
	root := user(RootUser)
	if root.Epoch != (Epoch{}) {
		t.Error("writing root's row revoked its sessions")
	}
	revoked := root
	revoked.Epoch = NewEpoch()
	noErrors(t, c.ChangeUser(ctx, root, revoked))
	if err := c.DeleteUser(ctx, RootUser); !errors.Is(err, ErrUserInUse) || user(RootUser) != revoked {
		t.Errorf("deleting root after a revocation = %v, root is %+v", err, user(RootUser))
	}
}

func TestBackupHasAccessRows(t *testing.T) {
	b := newAccessBench(t)
	restored := newBench(t)
	in := bytes.NewReader(backupOf(t, b))
	info, err := ReadBackupHeader(in)
	report := BackupReport{BackupInfo: info}
	_, _, err2 := VerifyRows(in, &report, func(int) {}, restored.db)
	noErrors(t, err, err2)
	if n := report.Rows; len(report.Problems) > 0 || n.Access != 3 || n.Users != 3 || n.Keys != 2 || restored.hash() != b.hash() {
		t.Fatalf("report %+v; same rows: %t", report, restored.hash() == b.hash())
	}
	p, err := New(&cachingReplica{b: restored}).KeyPrincipal(t.Context(), "SCOPED", ReadCurrent)
	noErrors(t, err)
	if want := []NamedPolicy{*samplePolicy(), {Name: "readonly"}}; !reflect.DeepEqual(*p.Key, sampleScopedKey()) || !reflect.DeepEqual(p.Policies, want) {
		t.Errorf("restored %+v with %+v", p.Key, p.Policies)
	}
}

func TestVerifyFindsBrokenAccessRows(t *testing.T) {
	twin := sampleProvider()
	twin.Name = "twin"
	for _, tc := range []struct {
		key  []byte
		code func(*codec.Coder) // nil deletes the row
		want string
	}{
		{itemKey(itemPolicy, "logs"), nil, `group staff refers to policy "logs"`},
		{itemKey(itemPolicy, "logs"), nil, `user usr-loki refers to policy "logs"`},
		{itemKey(itemGroup, "staff"), nil, `user usr-1 refers to group "staff"`},
		{itemKey(itemProvider, "k8s"), nil, `refers to provider "k8s"`},
		{itemKey(itemPolicy, "other"), samplePolicy().code, "under a different name"},
		{itemKey(itemPolicy, "admin"), (&NamedPolicy{Name: "admin"}).code, "is built in"},
		{itemKey(itemTarget, "t"), (&Target{Name: "t", Users: []string{"usr-gone"}}).code, `granted to user "usr-gone"`},
		{itemKey(twin.id()), twin.code, "same issuer"},
		{userKey(RootUser), (&User{ID: RootUser, Restricted: true}).code, "cannot be restricted"},
		{accessKeyKey("K"), (&AccessKey{ID: "K", User: "usr-loki"}).code, "belongs to role"},
	} {
		b := newAccessBench(t)
		before := b.hash()
		if tc.code == nil {
			noErrors(t, b.db.Delete(tc.key, pebble.NoSync))
		} else {
			value, err := codec.Encode(tc.code)
			noErrors(t, err, b.db.Set(tc.key, value, pebble.NoSync))
		}
		if report, err := verify(backupOf(t, b)); err != nil || !strings.Contains(strings.Join(report.Problems, "\n"), tc.want) {
			t.Errorf("row %q: %q, %v; want %q", tc.key, report.Problems, err, tc.want)
		}
		if b.hash() == before {
			t.Errorf("row %q is not in the digest", tc.key)
		}
	}
}

func TestPrincipalWithAMissingPolicyIsAnError(t *testing.T) {
	for _, key := range [][]byte{itemKey(itemPolicy, "logs"), itemKey(itemGroup, "staff")} {
		b := newAccessBench(t)
		noErrors(t, b.db.Delete(key, pebble.NoSync))
		if p, err := New(&cachingReplica{b: b}).KeyPrincipal(t.Context(), "SCOPED", ReadRecent); err == nil {
			t.Errorf("without row %q: %+v", key, p)
		}
	}
}
