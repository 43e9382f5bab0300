package catalog

import "testing"

// The feed of a deleted bucket must drain, whatever a new bucket with its name is like.
func TestEntryHeadersAfterTheBucketWasCreatedAgain(t *testing.T) {
	t.Parallel()
	entry := FeedEntry{Type: ChangePut, Bucket: "m", Key: "k", VersionID: newVersionID(firstSeq, [16]byte{})}
	for name, w := range map[string]*twice{"unversioned": newTwice(t, Bucket{Name: "m"}), "indexing": newMigrating(t, versionedSource).twice} {
		b, err := w.Bucket(t.Context(), "m")
		w.ok(err)
		if headers, err := w.EntryHeaders(entry, b.Owner); headers != nil || err != nil {
			t.Errorf("%s: EntryHeaders = %v, %v; want neither", name, headers, err)
		}
	}
}
