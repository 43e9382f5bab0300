package main

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// The source is another bucket of the same node.
func TestMigrateCommands(t *testing.T) {
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) { c.FeedInterval = 20 * time.Millisecond })}
	n.must("bucket create old --versioning --download")
	add := func(name, bucket string) {
		n.must("target add "+name+" --type s3 --bandwidth 1B/s --access-key-id test-key --bucket "+bucket+" --url http://"+n.cluster.Addrs(1).S3, "--secret-file", n.file(rootKey.Secret))
	}
	put := func(request string) {
		if status := n.s3(rootKey, request, string(make([]byte, 1000))); status != 200 {
			t.Fatalf("%s: %d", request, status)
		}
	}
	n.must("bucket create plain")
	put("PUT /plain/kept")
	put("PUT /plain/changed%1B")
	add("old", "old")
	add("plain", "plain")
	add("typo", "missing")

	n.want(0, "No bucket has a migration", "migrate status")
	n.want(2, "--bucket is required", "migrate start --from plain")
	n.want(2, "name the bucket with --bucket", "migrate pause new")
	n.want(2, "use indexed or copied", "migrate status --bucket new --wait 1s --for ever")
	n.want(1, "name the target with --from", "migrate start --bucket new")
	n.want(1, "there is no S3 target", "migrate start --from unknown --bucket new")
	n.want(1, "NoSuchBucket", "migrate start --from typo --bucket new")
	n.want(1, "needs a new or empty bucket", "migrate start --from old --bucket plain")
	n.want(1, "would be migrated from itself", "migrate start --from old --bucket old")
	n.want(1, "no migration", "migrate status --bucket new")
	n.want(0, "Settings not copied: bucket policy Everything is copied", "migrate start --from old --bucket empty --wait 1m")
	n.want(0, "hides a/b while any version or delete marker of a exists", "migrate finish --bucket empty")
	n.want(0, "had already ended", "migrate finish --bucket empty")
	n.must("migrate start --from old --bucket skipped --wait 1m")
	n.want(3, "unchecked", "migrate finish --bucket skipped --skip-check")

	n.want(0, "clients can use this bucket", "migrate start --from plain --bucket new --wait 1m --for indexed")
	n.want(3, "Left: 2 versions (2.0 KiB)", "migrate status --bucket new --wait 1ms")
	n.want(1, "left to copy", "migrate finish --bucket new --drop-failed")
	n.want(1, `from target "plain"`, "migrate start --from old --bucket new")
	n.want(1, "new", "target remove plain")
	n.want(0, "To resume", "migrate pause --bucket new")
	n.want(0, "Nothing was done", "migrate cancel --bucket new")

	n.must("migrate start --from plain --bucket canceled --wait 1m --for indexed")
	n.want(0, "Dropped: 2 versions", "migrate cancel --bucket canceled --yes")
	n.want(3, "canceled plain canceled 2 2.0 KiB 0 0%, 2 dropped", "migrate status")
	n.want(3, "Keep the source", "migrate status --bucket canceled --wait 1m")
	n.want(3, "Keep the source", "migrate finish --bucket canceled")

	put("PUT /plain/later")
	if status := n.s3(rootKey, "PUT /plain/changed%1B", "other"); status != 200 {
		t.Fatal(status)
	}
	n.must("target update plain --bandwidth 0")
	n.cluster.Must(n.cluster.Stop(1)) // ends the slow copies, however recently they were paused
	n.cluster.Must(n.cluster.Start(1))
	n.cluster.Eventually("the admin API", func() bool { status, _, _ := n.run("migrate status --bucket new"); return status == 0 })
	n.want(3, `changed\033' (version null): source: the object was changed`, "migrate start --bucket new --wait 1m")
	n.want(3, "new plain failed 2 2.0 KiB 1 50%", "migrate status")
	n.want(1, "add --drop-failed", "migrate finish --bucket new")
	n.want(3, "missing: later (version null)", "migrate finish --bucket new --drop-failed")
	n.want(2, "--differences must be", "migrate catch-up --bucket new --differences -1")
	n.want(0, "Differences resolved: 2. Differences left: 0.", "migrate catch-up --bucket new")
	n.want(3, "not a complete copy", "migrate status --bucket new --wait 1m")
	status, out, _ := n.run("migrate finish --bucket new -o json")
	var m finishedMigration
	n.cluster.Must(json.Unmarshal([]byte(out), &m))
	if status != 3 || m.State != admin.MigrationIncomplete || m.Copied.Versions != 3 || m.Dropped.Versions != 1 || m.Source.Listed.Versions != 3 {
		t.Errorf("status %d: %s", status, out)
	}
}

func TestATenantsBucketMustBeNamed(t *testing.T) {
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) { c.FeedInterval = 20 * time.Millisecond })}
	n.must("user create tenant")
	n.must("bucket create old")
	n.must("bucket create taken --owner tenant")
	n.must("target add old --type s3 --access-key-id test-key --bucket old --url http://"+n.cluster.Addrs(1).S3, "--secret-file", n.file(rootKey.Secret))
	n.want(1, "belongs to", "bucket create taken --ignore-existing")
	n.want(0, "already exists", "bucket create taken --ignore-existing --owner tenant")
	n.want(1, "confirm with --owner", "migrate start --from old --bucket taken")
	n.want(1, "confirm with --owner", "migrate start --from old --bucket taken --owner usr-root")
	n.must("migrate start --from old --bucket taken --owner tenant")
	n.must("migrate start --from old --bucket new --owner tenant")
	n.want(0, "already exists", "bucket create new --ignore-existing --owner tenant")
}
