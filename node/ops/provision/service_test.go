package provision

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

const oldSecret, newSecret = "first-secret-0123456789", "second-secret-0123456789"

var attached = manifest.Attachments{
	Files:     map[string]string{"logs.json": `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": ["arn:aws:s3:::logs", "arn:aws:s3:::logs/*"]}]}`},
	Variables: map[string]string{"OLD": oldSecret, "NEW": newSecret, "SHORT": "tiny-one"},
}

const first = `
buckets:
  media: {public_read: [avatars/], cors_origins: ["https://app.example"], acls: true}
  shared: {owner: bob}
policies:
  logs: {file: logs.json}
groups:
  staff: {policies: [readonly]}
users:
  alice: {groups: [staff]}
  bob:
keys:
  web: {bucket: media, read_only: true, expires: 30d, secret_env: OLD}
  alice: {user: alice, secret_env: OLD}
  share: {bucket: shared, secret_env: OLD}
providers:
  k8s: {issuer: "https://issuer.example", audience: partstore}
roles:
  loki: {policies: [logs], provider: k8s, trust: [{sub: loki}]}
`

var second = "revision: 2" + strings.NewReplacer("OLD", "NEW", "avatars/", "img/", "[readonly]", "[logs]", "sub: loki", "sub: tempo").Replace(first)

const secondChanges = "group staff changed policies; role loki changed trust; bucket media changed public_read; " +
	"key alice changed secret; key share changed secret; key web changed secret"

func keySettings(t testing.TB) *iam.Service {
	ring, err := sealing.ParseRing("c2VhbGluZyBrZXkgb2YgdGhlIHRlc3QgY2x1c3Rlci4=")
	if err != nil {
		t.Fatal(err)
	}
	return &iam.Service{Ring: ring, RootKeyID: "root-key", RootSecret: "root-secret"}
}

func compile(text string, keys *iam.Service) (*Plan, error) {
	d, err := manifest.Parse(text, attached)
	if err != nil {
		return nil, err
	}
	return Compile(d, keys)
}

type fixture struct {
	*testing.T
	Service
	registry *metadatatest.Registry
	iam      *iam.Service
}

func newFixture(t *testing.T, v metadata.Version) fixture {
	f := fixture{T: t, registry: metadatatest.New(t, v), iam: keySettings(t)}
	f.Service, f.iam.Registry = Service{Registry: f.registry, Now: time.Now}, f.registry
	return f
}

func (f fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f fixture) plan(text string) *Plan {
	f.Helper()
	p, err := compile(text, f.iam)
	f.must(err)
	return p
}

// describe lists the items that are not unchanged.
func describe(items []admin.ProvisionedItem) string {
	var all []string
	for _, it := range items {
		if it.Result != admin.ProvisionUnchanged {
			all = append(all, strings.Join(strings.Fields(fmt.Sprintln(it.Kind, it.Name, it.Result, strings.Join(it.Fields, ","), it.Note)), " "))
		}
	}
	return strings.Join(all, "; ")
}

func (f fixture) apply(text, want string) admin.Provisioned {
	f.Helper()
	result, err := f.Apply(f.Context(), f.plan(text))
	if got := describe(result.Items); err != nil || got != want {
		f.Fatalf("apply: %v\n got %s\nwant %s", err, got, want)
	}
	return result
}

// start does what a starting node does, and returns what it wrote.
func (f fixture) start(text string, wantProblems ...string) string {
	f.Helper()
	written, problems, err := f.Converge(f.Context(), f.plan(text))
	if err != nil || !slices.Equal(problems, wantProblems) {
		f.Fatalf("problems: %v\n got %q\nwant %q", err, problems, wantProblems)
	}
	return describe(written)
}

func (f fixture) forbidWrites() {
	f.registry.SetHook(func(write bool) error {
		if write {
			f.Error("the registry was written")
		}
		return nil
	})
}

func (f fixture) credential(id string) (iam.Credential, bool) {
	f.Helper()
	c, ok, err := f.iam.Credential(f.Context(), id)
	f.must(err)
	return c, ok
}

func TestPreviewAndApply(t *testing.T) {
	f := newFixture(t, metadata.Known)
	const created = "policy logs created; group staff created; provider k8s created; user alice created; user bob created; role loki created; " +
		"bucket media created; bucket shared created; key alice created; key share created; key web created"
	f.forbidWrites()
	if result, err := f.Preview(t.Context(), f.plan(first)); err != nil || result.Applied || describe(result.Items) != created {
		t.Fatalf("preview: %+v, %v", result, err)
	}
	f.registry.SetHook(nil)
	f.apply(first, created)
	for id, owner := range map[string]string{"web": iam.Root, "alice": "usr-alice", "share": "usr-bob"} {
		if c, ok := f.credential(id); !ok || c.Secret != oldSecret || c.Owner != owner || c.Identity == nil {
			t.Errorf("key %s: %+v", id, c)
		}
	}
	if k, err := f.registry.Key(t.Context(), "web"); err != nil || k.Expires.Sub(k.Created).Round(time.Minute) != 30*24*time.Hour {
		t.Errorf("the key expires at %s: %v", k.Expires, err)
	}

	f.forbidWrites()
	f.Now = func() time.Time { return time.Now().Add(time.Hour) }
	f.apply(first, "")
	f.start(first)
	f.apply("policies: {logs: {Statement: [{Resource: ['arn:aws:s3:::logs', 'arn:aws:s3:::logs/*'], Action: 's3:*', Effect: Allow}], Version: 2012-10-17}}", "")
	f.registry.SetHook(nil)

	f.apply(second, secondChanges)
	f.apply(first, secondChanges) // unlike a start, it ignores the revision
	if written := f.start(strings.Replace(second, "NEW", "OLD", 3), `group "staff": differs in policies`, `role "loki": differs in trust`, `bucket "media": differs in public_read`); written != "" {
		t.Errorf("apply lowered the revision: %s", written)
	}
}

func TestOmittedFieldsAreLeftAlone(t *testing.T) {
	f := newFixture(t, metadata.Known)
	f.start(first)
	f.apply("{revision: 2, buckets: {media: , shared: {owner: bob}}, groups: {staff: }, users: {alice: }, keys: {web: {user: root, secret_env: OLD}}}", "")
	f.start(first)
	f.apply("{buckets: {media: {public_read: false, cors_origins: [], acls: false}}, users: {alice: {groups: []}}, keys: {web: {user: root, expires: never, secret_env: OLD}}}",
		"user alice changed groups; bucket media changed public_read,cors_origins,acls; key web changed expires")
	if b, err := f.registry.BucketPermissions(t.Context(), "media"); err != nil || b.Policy != nil || b.CORS != nil || b.Ownership.EnablesACLs() {
		t.Errorf("the bucket still has settings: %+v, %v", b, err)
	}
}

func TestConsoleClientOfAProvider(t *testing.T) {
	f := newFixture(t, metadata.Known)
	f.start(first)
	const provider = "providers: {k8s: {issuer: 'https://issuer.example', "
	f.apply(provider+"client_id: console, client_secret_file: /client-secret, scopes: [groups]}}", "provider k8s changed client_id,client_secret_file,scopes")
	f.apply(provider+"audience: partstore}}", "")
	f.apply(provider+"client_id: console, audience: []}}", "provider k8s changed audience")
}

func TestRevisionRule(t *testing.T) {
	f, ctx := newFixture(t, metadata.Known), t.Context()
	// An item that already matches gets a record too.
	_, _, err := f.iam.AddKey(ctx, iam.KeySpec{ID: "spare", Secret: oldSecret, User: iam.Root})
	f.must(err)
	const spare = "keys: {spare: {user: root, secret_env: OLD}}"
	f.start(spare)
	f.must(f.iam.DeleteKey(ctx, "spare"))
	f.start(spare, `key "spare": was deleted`)
	if _, ok := f.credential("spare"); ok {
		t.Error("a restart brought back a deleted key")
	}

	f.start(first)
	f.start(strings.Replace(first, "read_only: true, ", "", 1), `key "web": differs in scope`)
	f.must(f.iam.SetKey(ctx, "web", true))
	f.must(f.iam.SetUser(ctx, "usr-bob", true))
	f.start(first)
	if written := f.start(second); written != secondChanges+" stays disabled" {
		t.Errorf("revision 2 wrote %s", written)
	}
	_, web := f.credential("web")
	if _, share := f.credential("share"); web || share {
		t.Errorf("a disabled key or user works again: %t, %t", web, share)
	}
	f.forbidWrites()
	if _, problems, err := f.Converge(ctx, f.plan(first)); err != nil || !slices.Contains(problems, `key "web": differs in secret, and is at revision 2`) {
		t.Errorf("a stale document: %q, %v", problems, err)
	}
}

func TestConflicts(t *testing.T) {
	f, ctx := newFixture(t, metadata.Known), t.Context()
	f.start(first)
	f.must(f.registry.ChangeSetting(ctx, "shared", metadata.SettingPublicAccess, object.PublicAccess{BlockPolicies: true}.Document()))
	f.must(f.registry.DisableRootKey(ctx, "other-root", time.Now()))
	f.forbidWrites()
	for text, want := range map[string]string{
		"buckets: {media: {owner: bob}}":                                            `belongs to "usr-root", not to "usr-bob"`,
		"buckets: {fresh: {owner: alice}}":                                          `"usr-alice" is restricted`,
		"buckets: {fresh: {owner: carol}}":                                          `user "usr-carol" does not exist`,
		"buckets: {shared: {owner: bob, public_read: true}}":                        "Block Public Access",
		"keys: {web: {user: bob, secret_env: NEW}}":                                 `belongs to "usr-root", not to "usr-bob"`,
		"keys: {fresh: {user: loki, secret_env: NEW}}":                              "a role cannot have access keys",
		"keys: {other-root: {user: root, secret_env: NEW}}":                         "ID of a root key",
		"users: {loki: }":                                                           "a role has this name",
		"users: {fresh: {policies: [typo]}}":                                        `policy "typo" does not exist`,
		"roles: {alice: {provider: k8s, trust: {sub: x}}}":                          "a user has this name",
		"providers: {other: {issuer: 'https://issuer.example', audience: a}}":       `provider "k8s" has the same issuer`,
		"{users: {bob: {policies: []}}, keys: {bob: {user: bob, secret_env: NEW}}}": `key bob conflict it depends on user "usr-bob"`,
	} {
		result, err := f.Apply(ctx, f.plan(text))
		if err != nil || result.Applied || !strings.Contains(describe(result.Items), want) {
			t.Errorf("%s: %+v, %v; want %s", text, result, err, want)
		}
	}

	// Apply writes nothing beside a conflict. A start writes the rest, and the item once it can.
	const mixed = "{buckets: {fresh: }, users: {carol: {groups: [later]}}}"
	f.apply(mixed, `user carol conflict group "later" does not exist; bucket fresh created`)
	f.registry.SetHook(nil)
	written := f.start(mixed, `user "carol": group "later" does not exist`)
	f.start("groups: {later: }")
	if written += "; " + f.start(mixed); written != "bucket fresh created; user carol created" {
		t.Errorf("wrote %s", written)
	}
}

func TestOlderClusterIsRefused(t *testing.T) {
	f := newFixture(t, metadata.Version6)
	f.forbidWrites()
	_, _, err := f.Converge(t.Context(), f.plan(first))
	if _, err2 := f.Apply(t.Context(), f.plan(first)); !errors.Is(err, metadata.ErrNotYet) || !errors.Is(err2, metadata.ErrNotYet) {
		t.Errorf("got %v and %v", err, err2)
	}
}

// Six nodes with two revisions race, and lose the registry at random points of their passes.
func TestConcurrentStartsConverge(t *testing.T) {
	random := testrand.New(t)
	for range 20 {
		f := newFixture(t, metadata.Known)
		var mu sync.Mutex
		f.registry.SetHook(func(bool) error {
			mu.Lock()
			n := random.IntN(200)
			mu.Unlock()
			if time.Sleep(time.Duration(n) * time.Microsecond); n < 20 {
				return metadata.ErrUnavailable
			}
			return nil
		})
		var nodes sync.WaitGroup
		for _, text := range []string{first, second, first, first, second, first} {
			plan := f.plan(text)
			nodes.Go(func() {
				err := metadata.ErrUnavailable
				for errors.Is(err, metadata.ErrUnavailable) {
					_, _, err = f.Converge(t.Context(), plan)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		nodes.Wait()
		f.forbidWrites()
		f.start(second)
	}
}

func TestCompileNamesEveryMistake(t *testing.T) {
	tooMany := make([]string, metadata.MaxNames+1)
	for i := range tooMany {
		tooMany[i] = fmt.Sprint("p", i)
	}
	for text, want := range map[string]string{
		"buckets:\n  Media:":                                                           "line 2: bucket Media: invalid bucket name",
		"buckets: {media: {public_read: ['a/*']}}":                                     "public_read: invalid prefix",
		"buckets: {media: {cors_origins: ['https://a/app']}}":                          "cors_origins: invalid origin",
		"buckets: {media: {cors_origins: ['https://*.*']}}":                            "only one wildcard",
		"buckets: {media: {policy: {file: logs.json}}}":                                "bucket media: policy: ",
		"{buckets: {media: {owner: a}}, users: {a: {groups: []}}}":                     "is restricted",
		"policies: {readonly: {file: logs.json}}":                                      "built",
		"policies: {p: {Statement: [{Effect: Allow, Action: s3:Fly, Resource: '*'}]}}": "s3:Fly",
		"groups: {g: {policies: [" + strings.Join(tooMany, ", ") + "]}}":               "at most 100 policy names",
		"users: {root: }":  "reserved",
		"users: {usr-a: }": "without usr-",
		"{users: {a: }, roles: {a: {provider: p, trust: {sub: x}}}}":     "role a: a user has this name",
		"roles: {a: {provider: p, trust: []}}":                           "at least one trust rule",
		"roles: {a: {provider: p, trust: [{}]}}":                         "is empty",
		"providers: {p: {issuer: 'http://issuer.example', audience: a}}": "provider p: the issuer",
		"keys: {root-key: {user: root, secret_env: OLD}}":                "root key",
		"keys: {web: {user: root, secret_env: SHORT}}":                   "allow_short_secrets",
		"keys:\n  a: {user: root, secret_env: OLD}\nbuckets:\n  B:":      "line 4: bucket B: invalid bucket name: use 3 to 63 lowercase letters, digits, dots and hyphens, with a letter or digit at each end\nline 2: key a: invalid access key ID",
	} {
		if _, err := compile(text, keySettings(t)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "tiny-one") {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
	if _, err := compile(first, &iam.Service{}); err == nil || !strings.Contains(err.Error(), "PARTSTORE_SEALING_KEYS") {
		t.Errorf("without a key-encryption key: %v", err)
	}
}

// A document is refused without showing a secret, or else the registry accepts it and applying it
// again changes nothing.
func FuzzDocument(f *testing.F) {
	f.Add(first)
	f.Add(second)
	f.Add(withSettings)
	f.Add("x-a: &a {quota: 1GB}\nbuckets: [abc, {name: def, <<: *a}]")
	f.Add(`{"keys": {"web": {"user": "root", "secret_env": "OLD", "expires": "2030-01-31", "description": "\ud83d\ude00", "scope": {"file": "logs.json"}}}}`)
	f.Add("buckets:\n  abc: &a {policy: {Statement: {Effect: Deny, Principal: '*', Action: s3:GetObject, Resource: 'arn:aws:s3:::abc/*'}}}\n  def: *a")
	keys := keySettings(f)
	f.Fuzz(func(t *testing.T, text string) {
		plan, err := compile(text, keys)
		if err != nil {
			if strings.Contains(err.Error(), oldSecret) && !strings.Contains(text, oldSecret) {
				t.Fatalf("the error shows a secret: %v", err)
			}
			return
		}
		x := newFixture(t, metadata.Known)
		result, err := x.Apply(t.Context(), plan)
		if x.must(err); result.Applied {
			x.forbidWrites()
			x.apply(text, "")
		}
	})
}

// gatheringRegistry counts how often writes overlap.
type gatheringRegistry struct {
	*metadatatest.Registry
	rounds atomic.Int64
	open   atomic.Int64
}

func (r *gatheringRegistry) Provision(ctx context.Context, was metadata.Provisioned, revision uint64, it metadata.ProvisionItem) error {
	if r.open.Add(1) == 1 {
		r.rounds.Add(1)
	}
	defer r.open.Add(-1)
	time.Sleep(time.Second)
	return r.Registry.Provision(ctx, was, revision, it)
}

func TestTenantsShareTheirCommits(t *testing.T) {
	for _, tenants := range []int{40, 400} {
		synctest.Test(t, func(t *testing.T) {
			var users, buckets, keys strings.Builder
			for i := range tenants {
				fmt.Fprintf(&users, "  t%d: {}\n", i)
				fmt.Fprintf(&buckets, "  bucket%d: {owner: t%[1]d}\n", i)
				fmt.Fprintf(&keys, "  key%d: {user: t%[1]d, secret_env: OLD}\n", i)
			}
			plan, err := compile("users:\n"+users.String()+"buckets:\n"+buckets.String()+"keys:\n"+keys.String(), keySettings(t))
			if err != nil {
				t.Fatal(err)
			}
			r := &gatheringRegistry{Registry: metadatatest.New(t, metadata.Known)}
			result, err := Service{Registry: r, Now: time.Now}.Apply(t.Context(), plan)
			created := len(result.Names(admin.ProvisionCreated))
			if err != nil || created != 3*tenants || r.rounds.Load() > int64(3*(1+tenants/writesAtOnce)) {
				t.Errorf("%d tenants: %d items in %d rounds of commits: %v", tenants, created, r.rounds.Load(), err)
			}
		})
	}
}
