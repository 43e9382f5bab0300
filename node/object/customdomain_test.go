package object

import (
	"context"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
)

// domains is a registry that records which domains are looked up.
type domains struct {
	Registry // nil; the other methods are not called
	asked    []string
}

func (d *domains) RecentDomain(_ context.Context, name string) (metadata.Domain, error) {
	d.asked = append(d.asked, name)
	return metadata.Domain{Name: name, Bucket: "bucket"}, nil
}

func (*domains) LocalBucketPermissions(string) (*metadata.BucketPermissions, error) {
	return nil, metadata.ErrBucketNotFound
}

// Only hosts that can be bound to a bucket are looked up in the registry, so most requests cause no lookup.
func TestOnlyDomainsAreLookedUp(t *testing.T) {
	registry := &domains{}
	s := New(Config{Registry: registry})
	own := front.NewDomains([]string{"Store.example.:9000"})
	for host, bucket := range map[string]string{
		"127.0.0.1": "", "::1": "", "localhost": "", "store.example": "", "photos.store.example": "", "a b.example": "",
		"www.photos.example": "bucket",
	} {
		if got, err := s.BoundBucket(t.Context(), host, own); got != bucket || err != nil {
			t.Errorf("%s is bound to %q (%v), want %q", host, got, err, bucket)
		}
	}
	if want := []string{"www.photos.example"}; !slices.Equal(registry.asked, want) {
		t.Errorf("asked about %q, want %q", registry.asked, want)
	}
}
