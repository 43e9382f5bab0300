package manual

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

var lastVersionID = regexp.MustCompile(`([0-9a-f]{32})\s*$`)

func TestUndoADelete(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := withoutClient(t)
	m.follow("guides/undo-a-delete.md#enable-versioning")
	m.wantStatus(404, "GET /documents/plan.txt", signedAsRoot)
	m.follow("guides/undo-a-delete.md#bring-back-a-deleted-object")

	m.wantStatus(200, "PUT /documents/reports/a", signedAsRoot)
	m.wantStatus(204, "DELETE /documents/reports/a", signedAsRoot)
	m.follow("guides/undo-a-delete.md#bring-back-a-deleted-folder")
	m.wantStatus(200, "GET /documents/reports/a", signedAsRoot)

	const old = "guides/undo-a-delete.md#bring-back-an-old-version"
	m.set("VERSION_ID", m.find(lastVersionID, m.follow(old, 1)))
	m.follow(old, 2, 3)
	if list := m.follow(old, 1); strings.Count(list, "plan.txt") != 3 {
		t.Errorf("want both uploads and the copy:\n%s", list)
	}
}

func TestImmutableBackups(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := withRootKey(t)
	root := signedAs(m.keyInShell())
	m.follow("guides/immutable-backups.md#set-up-the-bucket")
	backup := signedAs(m.keyInShell())

	version := "/backups/test?versionId=" + m.find(regexp.MustCompile(`<VersionId>(\w+)<`), m.run("curl -s "+backup+" 'http://127.0.0.1:9000/backups?versions='"))
	m.wantStatus(403, "DELETE "+version, root+" -H 'x-amz-bypass-governance-retention: true'")
	m.wantStatus(403, "DELETE /backups?lifecycle=", backup)
	m.wantStatus(200, "GET /backups?versioning=", backup)
	m.wantStatus(200, "GET /backups?object-lock=", backup)
	for days, status := range map[int]int{89: 200, 91: 403} {
		until := time.Now().UTC().AddDate(0, 0, days).Format(time.RFC3339)
		m.wantStatus(status, "PUT /backups/new", backup+" -H 'x-amz-object-lock-mode: COMPLIANCE' -H 'x-amz-object-lock-retain-until-date: "+until+"'")
		m.wantStatus(status, "PUT /backups/test?retention=",
			backup+" --data-binary '<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>"+until+"</RetainUntilDate></Retention>'")
	}
	m.wantStatus(204, "DELETE /backups/test", backup)
	m.wantStatus(404, "GET /backups/test", backup)
	m.wantStatus(200, "GET "+version, backup)

	// A backup tool works with this key, and what it prunes can be restored.
	need(t, "restic")
	m.run(`export RESTIC_PASSWORD=password RESTIC_REPOSITORY=s3:http://127.0.0.1:9000/backups/restic
		mkdir files && head -c 1M /dev/urandom >files/a
		restic init && restic backup files`)
	before := m.run(`aws --endpoint-url http://127.0.0.1:9000 s3api list-object-versions --bucket backups --output text \
		--query 'max(DeleteMarkers[].LastModified)'`) // restic deletes its lock file last
	m.run(`restic forget --prune latest && test "$(restic snapshots --json)" = '[]'`)
	m.run("partctl bucket restore backups --yes --to " + before)
	m.run("restic restore latest --target back && cmp files/a back/files/a")
}
