package changes

import (
	"net/url"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// The migration misses a key and an old version. Clients then use the bucket, and it is replicated.
func TestAVersionedMigrationIsReopened(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	store := &memoryStore{versioning: storeEnabled}
	for _, key := range []string{"history", "history", "purged", "tail", "tail-deleted"} {
		store.put(key, "data of "+key)
	}
	all := store.snapshot()
	store.restore(all[2:4]) // the snapshot is newest first
	m := s.newMigration("reopened", store, "old")
	m.start()
	m.await(admin.MigrationCopied)
	m.wantDifferences(m.end(), "")
	store.restore(all)

	b, d := m.bucket(), s.addReplica("copy", s)
	b.replicate(ruleTo("copy", markersOn, deletesOn))
	s.Eventually("the replica", func() bool { return d.has("purged") })
	b.ok("DELETE", "purged", "versionId="+url.QueryEscape(all[2].id), "")
	b.ok("DELETE", "tail-deleted", "", "")
	if c := m.catchUp(false); c.Left != 4 || c.Kinds["unknown"] != 2 || !c.Migration.Ended() {
		t.Fatalf("the preview is %+v", c)
	}
	c, err := m.operator().CatchUpMigration(t.Context(), m.name, admin.CatchUpOptions{Reopen: true, Limit: 10})
	s.Must(err)
	m.wantDifferences(c, "history:unknown purged:unknown")
	b.wantStatus(404, "GET", "purged")
	_, err = m.operator().CatchUpMigration(t.Context(), m.name, admin.CatchUpOptions{Undelete: true})
	s.Must(err)
	m.await(admin.MigrationCopied)
	m.wantDifferences(m.end(), "")

	b.wantStatus(404, "GET", "tail-deleted") // the client's delete marker stays current
	s.wantVerified(admin.VerifyRequest{Bucket: m.name, Target: m.name, Bytes: true}, "versions: 4 equal", "current_differs tail-deleted", "missing_at_target tail-deleted")
	s.Eventually("the replica has everything", func() bool {
		summary, found, err := s.verify(admin.VerifyRequest{Bucket: m.name, Target: "copy"})
		return err == nil && len(found) == 0 && summary == "versions: 6 equal"
	})
}
