package main

import (
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

func TestParseRestoreTime(t *testing.T) {
	noon := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	now := noon.Add(48 * time.Hour)
	for _, text := range []string{"2030-01-31T12:00:00Z", "2030-01-31t13:00:00.000+01:00", " 2030-01-31 07:00:00-05:00", "2030-01-31T13:00:00+0100", "2030-01-31T12:00Z", "2d", "47h 60m ago"} {
		if got, err := parsePastTime("to", text, now); err != nil || !got.Equal(noon) {
			t.Errorf("%q = %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"2030-01-31T12:00:00", "2030-01-31", "12:00", "1896091200", "0", "-2h", "ago", "yesterday", "2030-02-30T12:00:00Z", "1M"} {
		if got, err := parsePastTime("to", text, now); !errors.Is(err, errUsage) {
			t.Errorf("%q = %v, %v", text, got, err)
		}
	}
}

func TestVersionedBucketCommands(t *testing.T) {
	var otherKeys atomic.Bool
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		if otherKeys.Load() {
			cfg.SealingKeys = datadir.NewSecrets().SealingKeys
		}
	})}
	restart := func(withOtherKeys bool) {
		otherKeys.Store(withOtherKeys)
		n.cluster.Must(errors.Join(n.cluster.Stop(1), n.cluster.Start(1)))
		n.cluster.Eventually("the admin API", func() bool { status, _, _ := n.run("bucket list"); return status == 0 })
	}
	t.Run("settings", func(t *testing.T) { testBucketSet(realNode{t, n.cluster}) })
	t.Run("restore", func(t *testing.T) { testBucketRestore(realNode{t, n.cluster}) })
	t.Run("stall", func(t *testing.T) { testStalledRestore(realNode{t, n.cluster}, restart) })
}

func testBucketSet(n realNode) {
	n.must("bucket create plain")
	n.must("bucket create vault --object-lock --download")
	n.want(0, "already exists", "bucket create vault --object-lock --ignore-existing")
	n.want(1, "without the requested versioning", "bucket create plain --versioning --ignore-existing")
	n.want(0, "versioning enabled object lock yes default retention governance:30d", "bucket set vault --default-retention GOVERNANCE:30d")
	n.want(0, "not even root. Nothing was done", "bucket set vault --default-retention compliance:1y")
	n.want(0, "default retention governance:30d", "bucket set vault --versioning enabled")
	n.want(0, "default retention none", "bucket set vault --default-retention none")
	n.want(1, "cannot be suspended", "bucket set vault --versioning suspended")
	n.want(1, "1 to 100 years", "bucket set vault --default-retention governance:101y")
	n.want(1, "needs versioning", "bucket set plain --object-lock --yes")
	n.want(1, "needs object lock", "bucket set plain --versioning enabled --default-retention governance:1d")
	n.want(1, "versioning is not enabled", "bucket restore plain --to 1h --yes")
	n.want(1, "bucket not found", "bucket set absent --versioning enabled")
	for _, flags := range []string{"", "--versioning off", "--versioning=", "--object-lock=false", "--default-retention 30d", "--default-retention compliance:0d", "--default-retention compliance:12h"} {
		n.want(2, "usage", "bucket set plain "+flags)
	}
	n.want(0, "Nothing was done", "bucket set plain --versioning enabled --object-lock")
	n.want(0, "object lock yes default retention compliance:1y", "bucket set plain --versioning enabled --object-lock --default-retention compliance:1y --yes")
	n.want(0, `bucket="plain" versioning="enabled" object_lock="true" default_retention="compliance:1y"`, "events")
}

// mark returns a time between the writes before and after it. It asks the node, whose corrected
// clock may differ from that of the test: a new bucket's earliest exact time is the node's present.
func (n realNode) mark() string {
	present := func() (b admin.BucketVersioning) {
		n.must("bucket create clock --versioning")
		n.cluster.Must(json.Unmarshal([]byte(n.must("bucket set clock --versioning enabled -o json")), &b))
		n.must("bucket delete clock --yes")
		return b
	}
	mark := present().EarliestExact
	n.cluster.Eventually("the next millisecond", func() bool { return present().EarliestExact.After(mark) })
	return exactTime(mark)
}

// runPrinted runs the last command that an output suggests.
func (n realNode) runPrinted(output string) string {
	n.t.Helper()
	return n.must(output[strings.LastIndex(output, "partctl ")+len("partctl "):])
}

func testBucketRestore(n realNode) {
	n.must("bucket create docs --versioning")
	n.want(1, "never been restored", "bucket restore docs --status")
	n.want(1, "no restore of \"docs\" is running", "bucket restore docs --abort --yes")
	for _, flags := range []string{"", "--to=", "--to 1h --prefix=", "--to 1h --to 2h", "--to 1h --abort", "--abort --dry-run", "--status --abort", "--to 2030-01-31"} {
		n.want(2, "usage", "bucket restore docs "+flags)
	}
	n.want(1, "in the future", "bucket restore docs --to 2999-01-01T00:00:00Z --yes")
	n.want(1, "earliest exact restore time, which is 20", "bucket restore docs --to 1h")
	n.wantS3(200, rootKey, "PUT /docs/a/kept", "good")
	n.wantS3(200, rootKey, "PUT /docs/other", "good")
	to := n.mark()
	n.wantS3(204, rootKey, "DELETE /docs/a/kept", "")
	n.wantS3(204, rootKey, "DELETE /docs/other", "")
	n.wantS3(200, rootKey, "PUT /docs/a/%1B%5B2Jnote", "bad")

	n.want(0, `delete - $'a/\033[2Jnote' restore `, "bucket restore docs --dry-run --yes --to", to)
	var plan restorePreview
	if err := json.Unmarshal([]byte(n.must("bucket restore docs -o json --dry-run --to", to)), &plan); err != nil || len(plan.Keys) != 3 || plan.Restored != 2 || plan.EarliestExact.IsZero() {
		n.t.Errorf("%+v, %v", plan, err)
	}
	preview := n.must("bucket restore docs --prefix a/ --to", to)
	n.wantS3(404, rootKey, "GET /docs/a/kept", "")
	done := n.runPrinted(preview)
	n.want(0, ": done. Keys: 2 checked, 1 restored, 1 deleted.", "bucket restore docs --status")
	n.wantS3(200, rootKey, "GET /docs/a/kept", "")
	n.wantS3(404, rootKey, "GET /docs/a/%1B%5B2Jnote", "")
	n.wantS3(404, rootKey, "GET /docs/other", "")
	n.want(0, `restored bucket "docs" to`, "events")
	n.runPrinted(done)
	n.wantS3(404, rootKey, "GET /docs/a/kept", "")
	n.wantS3(200, rootKey, "GET /docs/a/%1B%5B2Jnote", "")
}

func testStalledRestore(n realNode, restart func(withOtherKeys bool)) {
	n.must("bucket create secret --versioning")
	n.wantS3(200, rootKey, "PUT /secret?encryption=", `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>`+
		`<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>`)
	n.wantS3(200, rootKey, "PUT /secret/k", "good")
	to := n.mark()
	n.wantS3(204, rootKey, "DELETE /secret/k", "")
	restart(true)
	n.want(3, `: stalled. Keys: 0 checked, 0 restored, 0 deleted. Cause: the leader cannot decrypt the data key of "k"`, "bucket restore secret --yes --to", to)
	n.want(3, admin.ReasonBucketRestoreStalled, "health")
	n.want(1, "is running", "bucket restore secret --yes --to", to)
	n.want(1, "is running", "bucket set secret --versioning suspended")
	n.want(1, "is running", "bucket delete secret --yes")
	n.wantS3(503, rootKey, "GET /secret/k", "")
	n.want(0, "Nothing was done", "bucket restore secret --abort")
	aborted := n.must("bucket restore secret --abort --yes")
	n.wantS3(404, rootKey, "GET /secret/k", "")

	status, _, _ := n.run(aborted[strings.LastIndex(aborted, "bucket restore"):])
	if status != 3 {
		n.t.Fatalf("the command after the abort did not stall: status %d\n%s", status, aborted)
	}
	restart(false)
	n.cluster.Eventually("the restore to resume", func() bool { return n.s3(rootKey, "GET /secret/k", "") == 200 })
}
