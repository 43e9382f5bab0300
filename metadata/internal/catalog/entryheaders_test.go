package catalog

import (
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
)

// The remaining change feed entries of a deleted bucket must be deliverable, whatever the state of a new bucket
// with the same name.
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
