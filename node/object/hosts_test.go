package object

import (
	"errors"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

// Release 0.4 did not check host name bindings against bucket names, so conflicting ones may be stored. Each host
// name must still resolve to one bucket.
func TestStoredConflictsHaveOneOwner(t *testing.T) {
	ctx, registry := t.Context(), metadatatest.New(t, metadata.Known)
	s := New(Config{Registry: registry, Hosts: Hosts{Website: front.Domains{"web.test"}, Own: []string{"s3.test"}}})
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	const alice, bob = "usr-alice", "usr-bob"
	bound := time.Unix(1.7e9, 0)
	before, after := bound.Add(-time.Hour), bound.Add(time.Hour)
	must(registry.CreateUser(ctx, metadata.User{ID: alice}), registry.CreateUser(ctx, metadata.User{ID: bob}),
		registry.CreateBucket(ctx, metadata.Bucket{Name: "bobs", Owner: bob}))
	for _, tc := range []struct {
		host    string
		rival   metadata.Bucket
		hasSite bool
		want    string
	}{
		{"older.test", metadata.Bucket{Name: "older.test", Owner: alice, Created: before}, true, ""},
		{"newer.test", metadata.Bucket{Name: "newer.test", Owner: alice, Created: after}, true, "bobs"},
		{"plain.test", metadata.Bucket{Name: "plain.test", Owner: alice, Created: before}, false, "bobs"},
		{"own.test", metadata.Bucket{Name: "own.test", Owner: bob, Created: before}, true, "bobs"},
		{"blog.web.test", metadata.Bucket{Name: "blog", Owner: alice, Created: after}, true, ""},
		{host: "free.web.test", want: "bobs"},
		{host: "web.test"},
		{host: "s3.test"},
	} {
		d := metadata.Domain{Name: tc.host, Bucket: "bobs", Created: bound}
		must(registry.BindDomain(ctx, d))
		if tc.rival.Name != "" {
			must(registry.CreateBucket(ctx, tc.rival))
		}
		if tc.hasSite {
			must(registry.ChangeSetting(ctx, tc.rival.Name, metadata.SettingWebsite, []byte{metadata.LaterForm, 'x'}))
		}
		d.Created = after.Add(time.Hour)
		must(s.BindDomain(ctx, d)) // repeating a binding does not make it the newer claim
		if got, err := s.BoundBucket(ctx, tc.host, nil); got != tc.want || err != nil {
			t.Errorf("%s is bound to %q, %v; want %q", tc.host, got, err, tc.want)
		}
	}
}

func TestTheOwnerOfANameReplacesABindingThatHasNoEffect(t *testing.T) {
	ctx, registry := t.Context(), metadatatest.New(t, metadata.Known)
	s := New(Config{Registry: registry})
	const host = "www.example.test"
	errs := []error{}
	for bucket, owner := range map[string]string{host: "usr-alice", "bobs": "usr-bob", "carols": "usr-carol"} {
		errs = append(errs, registry.CreateUser(ctx, metadata.User{ID: owner}), registry.CreateBucket(ctx, metadata.Bucket{Name: bucket, Owner: owner}))
	}
	if err := errors.Join(append(errs, registry.BindDomain(ctx, metadata.Domain{Name: host, Bucket: "bobs", Created: time.Now()}),
		registry.ChangeSetting(ctx, host, metadata.SettingWebsite, []byte{metadata.LaterForm, 'x'}))...); err != nil {
		t.Fatal(err)
	}
	if err := s.BindDomain(ctx, metadata.Domain{Name: host, Bucket: "carols"}); !errors.Is(err, metadata.ErrDomainTaken) {
		t.Errorf("another user binds the name: %v", err)
	}
	err := s.BindDomain(ctx, metadata.Domain{Name: host, Bucket: host})
	if bound, _ := registry.RecentDomain(ctx, host); err != nil || bound.Bucket != host {
		t.Errorf("its owner binds the name: %v, and it is bound to %q", err, bound.Bucket)
	}
}
