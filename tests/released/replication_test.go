package released

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// A source of each release that can replicate keeps a replica of the current code exact, and the other way round.
func TestReplicationBetweenReleases(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	for _, r := range runnableReleases(t) {
		if r.Version < int(targetsSince) {
			continue
		}
		t.Run(r.String(), func(t *testing.T) {
			old, dir := programsOf(t, r), filepath.Join(t.TempDir(), "earlier")
			earlier, current := startAlone(t, old.partd, dir), startAlone(t, today.partd, filepath.Join(t.TempDir(), "current"))
			earlier.rises(old.knows)
			current.rises(today.knows)
			replicateBetween("upwards", earlier, current, old, today)
			replicateBetween("downwards", current, earlier, today, old)

			earlier.Must(earlier.Stop(1))
			upgraded := startAlone(t, today.partd, dir)
			upgraded.rises(today.knows)
			upgraded.awaitBothIdle(today)
		})
	}
}

func (c *cluster) awaitBothIdle(p programs) {
	c.T.Helper()
	c.Await("replication is idle", func() error {
		out, _ := c.ctl(p.partctl, 1, "feed", "status")
		if strings.Count(string(out), " idle ") != 2 {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
}

func replicateBetween(name string, from, to *cluster, fromPrograms, toPrograms programs) {
	from.T.Helper()
	to.obey(toPrograms.partctl, "bucket create "+name, "bucket replica "+name, "bucket create "+name+"-plain")
	from.obey(fromPrograms.partctl, "bucket create --versioning "+name)
	key, rules := to.createKey(toPrograms, "usr-root"), ""
	for _, target := range []string{name, name + "-plain"} {
		from.obey(fromPrograms.partctl, fmt.Sprintf("target add %s --type s3 --bucket %[1]s --url %s --access-key-id %s --secret-file %s", target, to.S3(1).URL, key.ID, from.file(key.Secret)))
		rules += "<Rule><Status>Enabled</Status><DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication>" +
			"<DeleteReplication><Status>Enabled</Status></DeleteReplication><Destination><Bucket>arn:aws:s3:::" + target + "</Bucket></Destination></Rule>"
	}
	path := "/" + name
	exact := func() {
		from.T.Helper()
		from.awaitBothIdle(fromPrograms)
		if got, want := to.s3(1, "GET", path+"?versions", nil, "").Body, from.s3(1, "GET", path+"?versions", nil, "").Body; got != want {
			from.T.Fatalf("the replica lists\n%s\nand the source\n%s", got, want)
		}
	}
	existing := from.putVersion(path+"/existing", nil, "existing")
	from.wantS3(http.StatusOK, "PUT", path+"?replication", "<ReplicationConfiguration>"+rules+"</ReplicationConfiguration>")
	from.putVersion(path+"/hidden", nil, "hidden")
	from.putVersion(path+"/replaced", nil, "first")
	exact()
	from.putMarker(path + "/hidden")
	from.putVersion(path+"/replaced", http.Header{"X-Amz-Tagging": {"a=b"}}, "second")
	from.wantS3(http.StatusNoContent, "DELETE", existing, "")
	exact()
	for _, bucket := range []string{path, path + "-plain"} {
		to.awaitBody(bucket+"/replaced", "second")
		to.wantS3(http.StatusNotFound, "GET", bucket+"/hidden", "")
		to.wantS3(http.StatusNotFound, "GET", bucket+"/existing", "")
	}
}
