// Package metadatatest runs the registry's real state machine in memory, without Raft.
package metadatatest

import (
	"context"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/memory"
)

// Registry has the commands and queries of [metadata.Raft], and is safe for concurrent use. It
// starts empty: call StartNode and CreateGroups before you commit a part that has chunks.
type Registry struct {
	*metadata.Memory
	Catalog *catalog.Catalog

	db *pebble.DB
}

// New returns a registry of a cluster at version v. It is closed when the test ends.
func New(t testing.TB, v metadata.Version) *Registry {
	t.Helper()
	r, err := metadata.OpenMemory(t.Context(), v)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
	return &Registry{Memory: r, Catalog: r.Catalog, db: memory.Database(r)}
}

// Members returns a cluster without other members.
func (*Registry) Members(context.Context) (metadata.Members, error) { return metadata.Members{}, nil }

// CheckBucketName accepts every name, as a node without host names does.
func (*Registry) CheckBucketName(context.Context, metadata.Bucket) error { return nil }
