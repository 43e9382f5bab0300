package provision

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

// recordingNode keeps its record across starts.
type recordingNode struct {
	fixture
	record []byte
}

func (n *recordingNode) restart(text, want string, wantProblems ...string) {
	n.Helper()
	var err error
	n.Record, err = NewRecord(n.plan(text), n.record)
	n.must(err)
	if got := n.start(text, wantProblems...); got != want {
		n.Fatalf("the start wrote %q, want %q", got, want)
	}
	n.record, err = n.Record.Encode()
	n.must(err)
}

func TestEditsApplyAtAnEqualRevision(t *testing.T) {
	f := newFixture(t, metadata.Version11)
	f.start(first) // as release 0.7 does, without a record
	a, b := &recordingNode{fixture: f}, &recordingNode{fixture: f}
	a.restart(first, "")
	b.restart(first, "")
	edited := strings.TrimPrefix(second, "revision: 2")
	a.restart(edited, secondChanges)
	if c, _ := f.credential("web"); c.Secret != newSecret {
		t.Error("the old secret still works")
	}
	if strings.Contains(string(a.record), newSecret) {
		t.Errorf("the record has a secret: %s", a.record)
	}

	differences := []string{
		`group "staff": differs in policies`, `role "loki": differs in trust`, `bucket "media": differs in public_read`,
		`key "alice": differs in secret`, `key "share": differs in secret`, `key "web": differs in secret`,
	}
	b.restart(first, "", differences...) // a node that still has the old text
	withoutRecord := &recordingNode{fixture: f}
	withoutRecord.restart(first, "", differences...)
	withoutRecord.restart(first, "", differences...)

	// An edit is applied once, and a moved line is none.
	f.must(f.iam.DeleteKey(t.Context(), "web"))
	a.start(edited, `key "web": was deleted`)
	a.restart("# a comment\n"+edited, "", `key "web": was deleted`)
}

func TestAnEditAppliesOnlyItsOwnItem(t *testing.T) {
	const text = "{users: {bob: {quota: 1GiB}}, buckets: {media: {public_read: true, lifecycle: {expire: 7d}}}}"
	n := &recordingNode{fixture: newFixture(t, metadata.Known)}
	n.restart(text, "user bob created; quota bob changed quota.bytes; bucket media created; lifecycle media created")
	n.apply("buckets: {media: {public_read: false}}", "bucket media changed public_read")
	n.restart(strings.NewReplacer("7d", "9d", "1GiB", "2GiB").Replace(text), "quota bob changed quota.bytes; lifecycle media changed rules",
		`bucket "media": differs in public_read`)
}

func TestAnEditNeverOverridesAHigherRevision(t *testing.T) {
	n := &recordingNode{fixture: newFixture(t, metadata.Known)}
	n.restart("{revision: 2, buckets: {media: {public_read: false}}}", "bucket media created")
	n.restart("{revision: 1, buckets: {media: {public_read: true}}}", "", `bucket "media": differs in public_read, and is at revision 2`)
}

func TestAnEditWaitsForItsConflict(t *testing.T) {
	const edited = "users: {bob: {groups: [staff]}}"
	n := &recordingNode{fixture: newFixture(t, metadata.Known)}
	n.restart("users: {bob: {groups: []}}", "user bob created")
	n.restart(edited, "", `user "bob": group "staff" does not exist`)
	n.apply("groups: {staff: }", "group staff created")
	n.restart(edited, "user bob changed groups")
}

// If this fails, the first start after an upgrade takes items for edited, and undoes what operators have changed.
func TestStoredRecordsStayValid(t *testing.T) {
	const text = `
policies: {logs: {file: logs.json}}
groups: {staff: {policies: [logs]}}
providers: {k8s: {issuer: "https://issuer.example", audience: partstore}}
users: {bob: {quota: 1GiB}}
roles: {loki: {provider: k8s, trust: [{sub: loki}]}}
kms_keys: {vault: {access: public}}
keys: {web: {bucket: media, expires: 30d, secret_env: OLD}}
targets:
  hook: {type: webhook, url: "http://app.test/a"}
  site: {type: s3, url: "https://site.test", bucket: media, access_key_id: id, secret_env: OLD}
buckets:
  media: {object_lock: true, default_retention: "governance:1d", encryption: true, lifecycle: {expire: 7d}, website: true,
    notifications: hook, replication: site}
`
	p, err := compile(text, keySettings(t))
	if err != nil {
		t.Fatal(err)
	}
	r, err := NewRecord(p, []byte(`{"salt":"salt","items":{}}`))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, key := range slices.Sorted(maps.Keys(r.pending)) {
		got = append(got, key+" "+r.pending[key][:6])
	}
	const want = "bucket media 68690e, encryption media 3f461f, group staff e51de0, key web 957281, kms_key vault 6a0aeb, " +
		"lifecycle media 73a193, notifications media 7ae423, policy logs e4c7c1, provider k8s 136ee1, quota bob f9ef23, " +
		"replication media 038783, role loki 3e3a48, target hook de5e01, target site 632eb8, user bob 53de9d, website media 3ec0a3"
	if got := strings.Join(got, ", "); got != want {
		t.Errorf("got %s", got)
	}
}

func FuzzRecord(f *testing.F) {
	p, err := compile(first, keySettings(f))
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(`{"salt":"s","items":{"key web":"00"}}`))
	f.Add([]byte("null"))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		r, err := NewRecord(p, encoded)
		if err != nil {
			return
		}
		if encoded, err = r.Encode(); err != nil {
			t.Fatal(err)
		}
		if again, err := NewRecord(p, encoded); err != nil || !maps.Equal(again.pending, r.pending) {
			t.Errorf("%s has other edits when it is read again: %v", encoded, err)
		}
	})
}
