package catalog

import (
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
)

// The feed of a deleted bucket must drain, whatever a new bucket with its name is like.
func TestEntryHeadersAfterTheBucketWasCreatedAgain(t *testing.T) {
	t.Parallel()
	entry := objects.FeedEntry{Type: objects.ChangePut, Bucket: "m", Key: "k", VersionID: objects.NewVersionID(objects.FirstSeq, [16]byte{})}
	for name, w := range map[string]*twice{"unversioned": newTwice(t, objects.Bucket{Name: "m"}), "indexing": newMigrating(t, versionedSource).twice} {
		b, err := w.Bucket(t.Context(), "m")
		w.ok(err)
		if headers, err := w.EntryHeaders(entry, b.Owner); headers != nil || err != nil {
			t.Errorf("%s: EntryHeaders = %v, %v; want neither", name, headers, err)
		}
	}
}
