package minioiam

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/minio/miniopolicy"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

// on returns a policy on the objects of buckets. A name that starts with "!" is denied.
func on(buckets ...string) string {
	var statements []statement
	for _, bucket := range buckets {
		effect := allow
		name, denied := strings.CutPrefix(bucket, "!")
		if denied {
			effect = deny
		}
		statements = append(statements, statement{Effect: effect, Action: list{"s3:RestoreObject"}, Resource: list{arn + name + "/*"}})
	}
	return string(encode(statements...))
}

// trial is a cluster that has imported ann, her key app and her group staff, whose policy "all" covers buckets a and b.
type trial struct {
	*testing.T
	*iam.Service
	record Record
}

func newTrial(t *testing.T, first files) *trial {
	tr := &trial{T: t, Service: newService(t)}
	tr.catchUp(first, nil)
	return tr
}

func withAll(buckets ...string) string {
	return fmt.Sprintf(`{"all":%s,"c":%s,"not-a":%s}`, on(buckets...), on("c"), on("!a"))
}

func (t *trial) must(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (t *trial) plan(changes files, prepare func(*CatchUp)) Plan {
	all := files{"policies": withAll("a", "b")}
	for name, text := range changes {
		all[name] = text
	}
	c, err := NewCatchUp(t.Context(), t.Service, export(all).Archive, "", t.record)
	t.must(err)
	if prepare != nil {
		prepare(c)
	}
	return c.Plan(true)
}

func (t *trial) catchUp(changes files, prepare func(*CatchUp)) (conflicts string) {
	p := t.plan(changes, prepare)
	t.must(p.Apply(t.Context()))
	t.record = p.Done
	return strings.Join(p.Conflicts, "\n")
}

// want checks the working keys, each as ID:BUCKETS, with its secret if that is not the first one.
func (t *trial) want(want string) {
	t.Helper()
	keys, err := t.Registry.Keys(t.Context())
	t.must(err)
	var got []string
	for _, k := range keys {
		c, ok, err := t.Credential(t.Context(), k.ID)
		if iam.Inactive(err) || !ok {
			continue
		}
		var granted policy.Policy
		for _, p := range c.Identity.Policies {
			granted = append(granted, p.Policy...)
		}
		text := k.ID + strings.TrimSuffix("/"+c.Secret, "/password") + ":"
		for _, bucket := range []string{"a", "b", "c"} {
			if opens(granted, bucket) && (c.Identity.Scope == nil || opens(c.Identity.Scope, bucket)) {
				text += bucket
			}
		}
		got = append(got, text)
	}
	if strings.Join(got, " ") != want {
		t.Errorf("the keys are %q, want %q", got, want)
	}
}

func opens(p policy.Policy, bucket string) (allowed bool) {
	for _, s := range p {
		if slices.Contains(s.Resources, bucket+"/*") || slices.Contains(s.Resources, "*") {
			if !s.Allow {
				return false
			}
			allowed = true
		}
	}
	return allowed
}

func attach(name string) func(*trial) {
	return func(t *trial) { t.must(t.AttachPolicy(t.Context(), name, iam.Target{User: "usr-ann"})) }
}

func rewriteAll(buckets ...string) func(*trial) {
	return func(t *trial) {
		_, err := t.PutPolicy(t.Context(), "all", []byte(on(buckets...)))
		t.must(err)
	}
}

func rotate(t *trial) {
	t.must(t.DeleteKey(t.Context(), "ann"))
	t.AllowShortSecrets = true
	_, _, err := t.AddKey(t.Context(), iam.KeySpec{User: "usr-ann", ID: "ann", Secret: "ours"})
	t.must(err)
}

func deleteApp(t *trial) { t.must(t.DeleteKey(t.Context(), "app")) }

func account(id, more string) files {
	return files{"svcaccts": `{"` + id + `":{"parent":"ann","secretKey":"password","status":"on"` + more + `}}`}
}

func mapped(policies string) files {
	return files{"user_mappings": `{"ann":{"policy":"` + policies + `"}}`}
}

var (
	noUsers     = files{"users": "{}", "groups": "{}", "group_mappings": "{}", "svcaccts": "{}", "policies": "{}"}
	newPassword = files{"users": `{"ann":{"secretKey":"theirs","status":"enabled"}}`}
	withBob     = files{
		"users":  `{"ann":{"secretKey":"password","status":"enabled"},"bob":{"secretKey":"password","status":"enabled"}}`,
		"groups": `{"staff":{"status":"enabled","members":["ann","bob"]}}`,
	}
)

// interrupted stops a catch-up at its first change of a key.
type interrupted struct{ failingKeys }

func (interrupted) DeleteKey(context.Context, string) error { return metadata.ErrUnavailable }

func TestCatchUp(t *testing.T) {
	for name, c := range map[string]struct {
		first, there   files
		here           func(*trial)
		want, conflict string
	}{
		"added":       {there: withBob, want: "ann:ab app:ab bob:ab"},
		"all deleted": {there: noUsers},
		"new secret":  {there: newPassword, want: "ann/theirs:ab app:ab"},
		"disabled":    {there: files{"groups": `{"staff":{"status":"disabled","members":["ann"]}}`}},
		"left group":  {there: files{"groups": `{"staff":{"status":"enabled"}}`}, want: "ann: app:"},
		"rewritten":   {there: files{"policies": withAll("b", "c")}, want: "ann:bc app:bc"},
		"expired":     {there: account("app", `,"expiration":"2020-01-01T00:00:00Z"`), want: "ann:ab"},
		"scope":       {there: account("app", `,"sessionPolicy":`+on("a")), want: "ann:ab app:a"},
		"Deny lifted": {first: mapped("not-a"), want: "ann:ab app:ab"},
		"unreadable":  {there: files{"policies": `{"all":{"Later":1}}`}, conflict: "no longer be imported"},

		"deleted here":             {here: deleteApp, there: withBob, want: "ann:ab bob:ab"},
		"narrowed here":            {here: rewriteAll("a"), there: withBob, want: "ann:a app:a bob:a"},
		"rotated here":             {here: rotate, there: mapped("c"), want: "ann/ours:abc app:abc"},
		"independent additions":    {here: attach("c"), there: files{"policies": withAll("a", "d")}, want: "ann:ac app:ac"},
		"deleted here and changed": {here: deleteApp, there: account("app", `,"sessionPolicy":`+on("a")), want: "ann:ab", conflict: "stays deleted"},
		"changed here and deleted": {here: attach("c"), there: noUsers, conflict: "deleted in MinIO"},
		"both rotated":             {here: rotate, there: newPassword, want: "ann/ours:ab app:ab", conflict: "new secret"},
		"both rewrote":             {here: rewriteAll("a", "c"), there: files{"policies": withAll("b", "c")}, want: "ann:c app:c", conflict: `"all"`},
		"both attached":            {here: attach("not-a"), there: mapped("c"), want: "ann:b app:b", conflict: "usr-ann"},
		"key by an old password":   {here: rotate, there: account("new", ""), want: "ann/ours:ab", conflict: `key "new"`},
		"key of a widened user":    {here: attach("c"), there: account("new", ""), want: "ann:abc", conflict: `key "new"`},
		"user of a widened policy": {here: rewriteAll("a", "c"), there: withBob, want: "ann:ac app:ac", conflict: "usr-bob"},
		"lifted Deny meets an Allow": {
			first: files{"policies": withAll("a", "b", "!c")}, here: attach("c"), want: "ann:ab app:ab", conflict: "new permissions",
		},
		"new Deny was deleted here": {
			here: func(t *trial) { t.must(t.DeletePolicy(t.Context(), "not-a")) }, there: mapped("not-a"), conflict: "is disabled",
		},
		"name is taken": {there: withBob, want: "ann:ab app:ab", here: func(t *trial) {
			_, err := t.AddUser(t.Context(), iam.UserSpec{Name: "bob", Policies: []string{"readwrite"}})
			t.must(err)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			tr := newTrial(t, c.first)
			if c.here != nil {
				c.here(tr)
			}
			p := tr.plan(c.there, nil)
			if got := strings.Join(p.Conflicts, "\n"); !strings.Contains(got, c.conflict) || c.conflict == "" && got != "" {
				t.Errorf("the conflicts are %q, want %q", got, c.conflict)
			}
			p.service = &iam.Service{Registry: interrupted{failingKeys{tr.Registry}}}
			if err := p.Apply(t.Context()); !errors.Is(err, metadata.ErrUnavailable) {
				tr.must(err)
			}
			tr.record = p.Pending
			tr.catchUp(c.there, nil)
			if again := tr.catchUp(c.there, nil); again != "" {
				t.Errorf("the next catch-up reports %q", again)
			}
			tr.want(c.want)
		})
	}
}

func TestMinIORevokesWhatAnInterruptedCatchUpHasTaken(t *testing.T) {
	tr := newTrial(t, nil)
	p := tr.plan(withBob, nil)
	tr.must(p.Apply(t.Context()))
	tr.record = p.Pending
	tr.catchUp(nil, nil)
	tr.want("ann:ab app:ab")
}

func TestCatchUpWithoutAValidRecord(t *testing.T) {
	there := files{"policies": withAll("a"), "svcaccts": "{}", "users": withBob["users"]}
	for name, prepare := range map[string]func(*CatchUp){
		"restored": (*CatchUp).AssumeRestored,
		"lost": func(c *CatchUp) {
			clear(c.record.Items)
			c.AssumeAllImported(time.Time{}, false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			tr := newTrial(t, nil)
			tr.record = tr.plan(there, nil).Done // the registry lacks this catch-up
			if got := tr.catchUp(there, prepare); !strings.Contains(got, `"usr-bob" is in MinIO but not here`) {
				t.Errorf("the conflicts are %q", got)
			}
			tr.want("ann:a")
		})
	}
	tr := newTrial(t, nil)
	tr.Service = newService(t) // from before the import
	tr.catchUp(nil, (*CatchUp).StartOverIfEmpty)
	tr.want("ann:ab app:ab")
}

func TestCatchUpRepairsAPolicyOf05(t *testing.T) {
	tr := newTrial(t, files{"policies": withAll()})
	tr.record = Record{}
	tr.catchUp(files{"policies": `{"all":{"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"**"}]}}`}, func(c *CatchUp) {
		c.AssumeImported(kindPolicy, "all", true)
		c.Recognize05()
	})
	tr.want("ann:abc app:abc")
}

func TestOnlyLostS3PermissionsAreLosses(t *testing.T) {
	const put, byType = `"Action":"s3:PutObject","Resource":"**"`, `,"Condition":{"StringEquals":{"aws:principaltype":"User"}}`
	tr := &trial{T: t, Service: newService(t)}
	for text, want := range map[string]int{
		`"Allow","Action":"s3:*","Resource":"*"`: 0,
		`"Allow","Action":"admin:ServerInfo"`:    0,
		`"Allow",` + put + byType:                1,
		`"Deny",` + put + byType:                 1,

		`"Allow","Action":"s3:ReplicateObject","Resource":"*"`: 1,

		`"Deny",` + put + `,"Condition":{"StringNotEquals":{"s3:x-amz-server-side-encryption-aws-kms-key-id":"main"}}`: 0,
	} {
		policies := miniopolicy.BuiltIn()
		policies["all"] = []byte(`{"Statement":[{"Effect":` + text + `}]}`)
		all, err := json.Marshal(policies)
		tr.must(err)
		if got := tr.plan(files{"policies": string(all)}, nil).Losses; len(got) != want {
			t.Errorf("%s: the losses are %q, want %d", text, got, want)
		}
		if _, _, err := (Dialect{}).Translate(policies["all"]); want == 0 && err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}
