package manual

import (
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// A second Partstore stands in for MinIO.
func TestMigrateFromMinIO(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 1, 1)
	m, old := all[0], all[1]
	old.run(`systemctl start partstore && partctl wait --for healthy && partctl bucket create photos --versioning
		export $(partd config keys --data-dir /var/lib/partstore/data)`)
	old.wantStatus(200, "PUT /photos/cat.jpg", signedAsRoot+" --data-binary meow")
	m.set("MINIO_HOST", "10.0.0.2")
	m.set("OLD_KEY", old.run(`printf %s "$AWS_ACCESS_KEY_ID"`))
	m.run("echo '" + old.run(`printf %s "$AWS_SECRET_ACCESS_KEY"`) + "' >old-secret")

	m.follow("guides/migrate-from-minio.md#start-the-migration")
	m.wantStatus(200, "GET /photos/cat.jpg", signedAsRoot)
	m.follow("guides/migrate-from-minio.md#watch-the-copy")
	m.follow("guides/migrate-from-minio.md#finish")
	old.run("systemctl stop partstore")
	if got := m.run("curl -sS " + signedAsRoot + " -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' http://127.0.0.1:9000/photos/cat.jpg"); got != "meow" {
		t.Errorf("the migrated object is %q", got)
	}
}
