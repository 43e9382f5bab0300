package changes

import (
	"net/http"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// Imported versions have foreign IDs and no feed entries, and the replica's own feed numbers its changes differently.
func TestMigratedBucketReachesAReplicaThatNotifies(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	other, s := startSite(t, 1), startSite(t, 1)
	fillVault(other.bucketAt(other.s3URL(1), "vault"))
	locked := []string{"X-Amz-Bucket-Object-Lock-Enabled", "true"}
	source, d := s.newSource("migrated", locked...), s.addReplica("copy", other, locked...)
	source.replicate(ruleTo("copy", markersOn, deletesOn))
	in := newEventInbox(other, "hook")
	d.ok("PUT", "", "notification", "<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::hook:webhook</Queue>"+
		"<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>")

	m := s.newMigration("migrated", other.asSource(), "vault")
	m.startPaused()
	source.ok("PUT", "history", "", "written during the migration")
	m.start()
	status := m.await(admin.MigrationCopied)
	_, err := m.operator().FinishMigration(t.Context(), "migrated")
	s.Must(err)
	source.awaitSameHistory("after the migration", d)
	other.Eventually("an event for each version", func() bool { return len(in.messages()) > int(status.Total.Versions) })

	source.ok("DELETE", "a//b", versionOf(source.ok("HEAD", "a//b", "", "")), "")
	source.awaitSameHistory("after an imported version was deleted", d)

	s.Must(other.Admin(1).PromoteReplica(t.Context(), "copy"))
	d.ok("PUT", "history", "", "after the failover")
	if got := d.ok("GET", "history", "", "").Body; got != "after the failover" {
		t.Errorf("the promoted bucket has %q", got)
	}
	d.wantStatus(http.StatusNotFound, "GET", "a//b")
}
