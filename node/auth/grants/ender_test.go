package grants

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/auth/policy"
)

type bench struct {
	*metadatatest.Registry
	t *testing.T
}

func newBench(t *testing.T, v metadata.Version, users ...string) bench {
	b := bench{metadatatest.New(t, v), t}
	b.must(b.CreateBucket(t.Context(), metadata.Bucket{Name: "reports", Owner: metadata.RootUser}))
	for _, id := range users {
		b.must(b.CreateUser(t.Context(), metadata.User{ID: id}))
	}
	return b
}

func (b bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b bench) allow(principals string) {
	text := `{"Statement":{"Effect":"Allow","Principal":{"AWS":[` + principals + `]},"Action":"s3:*","Resource":"*"}}`
	b.must(b.ChangeSetting(b.t.Context(), "reports", metadata.SettingPolicy, policy.Encode([]byte(text))))
}

func (b bench) wantAllowed(want ...string) {
	b.t.Helper()
	stored, err := b.Setting(b.t.Context(), "reports", metadata.SettingPolicy)
	b.must(err)
	p, err := policy.Decode(stored)
	if b.must(err); !slices.Equal(p[0].Users, want) {
		b.t.Errorf("the policy allows %q, want %q", p[0].Users, want)
	}
}

func TestGrantsThatEarlierReleasesLeftDoNotReachANewUser(t *testing.T) {
	for _, upgraded := range []bool{false, true} {
		b, ctx := newBench(t, metadata.Version11, "usr-ann"), t.Context()
		b.allow(`"usr-ann","usr-bob","usr-carol"`)
		if upgraded {
			b.must(b.Raise(ctx, metadata.Version12))
		}
		b.must(ender{b}.beforeCreate(ctx, "usr-ann")) // she exists, so her creation will be refused
		b.must(ender{b}.beforeCreate(ctx, "usr-dave"))
		b.wantAllowed("usr-ann", "usr-bob", "usr-carol")
		b.must(ender{b}.beforeCreate(ctx, "usr-bob"))
		b.wantAllowed("usr-ann", "usr-bob (deleted)", "usr-carol (deleted)")
	}
}

func TestAGrantCanPrecedeItsUser(t *testing.T) {
	b := newBench(t, metadata.Version12, "usr-ann")
	b.allow(`"usr-ann","usr-bob"`)
	b.must(ender{b}.beforeDelete(t.Context(), "usr-ann"))
	b.must(ender{b}.beforeCreate(t.Context(), "usr-bob"))
	b.wantAllowed("usr-ann (deleted)", "usr-bob")
}

func TestAUserInUseKeepsItsGrants(t *testing.T) {
	b := newBench(t, metadata.Version12, "usr-ann", "usr-bob")
	b.allow(`"usr-ann","usr-bob"`)
	b.must(b.CreateKey(t.Context(), metadata.AccessKey{ID: "k", User: "usr-ann"}))
	b.must(b.CreateBucket(t.Context(), metadata.Bucket{Name: "own", Owner: "usr-bob"}))
	for _, id := range []string{"usr-ann", "usr-bob"} {
		if err := (ender{b}).beforeDelete(t.Context(), id); !errors.Is(err, metadata.ErrUserInUse) {
			t.Errorf("%s: %v", id, err)
		}
	}
	b.wantAllowed("usr-ann", "usr-bob")
}

// overtaken changes the policy once, just after it was read.
type overtaken struct {
	bench
	done *bool
}

func (o overtaken) GrantDocuments(ctx context.Context, onlyOld bool) ([]metadata.GrantDocument, error) {
	all, err := o.bench.GrantDocuments(ctx, onlyOld)
	if !*o.done {
		*o.done = true
		o.allow(`"usr-bob"`)
	}
	return all, err
}

func TestARevocationAtTheSameTimeIsKept(t *testing.T) {
	b := newBench(t, metadata.Version12, "usr-ann", "usr-bob")
	b.allow(`"usr-ann","usr-bob"`)
	b.must(ender{overtaken{b, new(bool)}}.beforeDelete(t.Context(), "usr-bob"))
	b.wantAllowed("usr-bob (deleted)")
}
