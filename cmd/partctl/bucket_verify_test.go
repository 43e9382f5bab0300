package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/hostile"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node/admin"
)

// The target is another bucket of the same node.
func TestBucketVerifyCommand(t *testing.T) {
	t.Parallel()
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{})}
	n.must("bucket create old --versioning")
	n.must("target add old --type s3 --access-key-id test-key --bucket old --url http://"+n.cluster.Addrs(1).S3, "--secret-file", n.file(rootKey.Secret))
	n.must("target add hook --type webhook --url http://127.0.0.1:1")
	n.wantS3(200, rootKey, "PUT /old/kept", "data")
	n.must("migrate start --from old --bucket new --wait 1m")
	n.want(0, "Bucket new has not been verified against old. Run: partctl bucket verify new --target old", "migrate finish --bucket new")

	const verify = "bucket verify new --target old"
	for _, flags := range []string{"--prefix=", "--compare all", "--compare=", "--target other", "--prefix \xff"} {
		n.want(2, "usage", verify+" "+flags)
	}
	n.want(2, "--target is required", "bucket verify new")
	n.want(1, "at most 1024 bytes", verify+" --prefix "+strings.Repeat("x", 1025))
	n.want(1, "target not found", "bucket verify new --target typo")
	n.want(1, "needs an s3 target", "bucket verify new --target hook")
	n.want(1, "bucket not found", "bucket verify typo --target old")

	n.want(0, "compared all versions and delete markers, by their bytes reason the target is the source of this bucket also compared metadata, tags and locks data read 4 B result equal (1 equal,", verify+" --bytes")
	n.want(0, `"findings": [], "report": { "bucket": "new"`, verify+" -o json")
	n.want(3, "inconclusive (0 equal, 0 different, 0 not compared) Nothing was compared", verify+" --prefix typo")
	n.wantS3(200, rootKey, "PUT /old/kept?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
	n.want(3, `attributes_differ kept (version`, verify)
	n.wantS3(204, rootKey, "DELETE /old/kept?tagging", "")
	n.wantS3(200, rootKey, "PUT /old/late%1B%0A", "")
	n.wantS3(200, rootKey, "PUT /new/own", "")
	n.want(3, `missing_at_target own missing_here $'late\033\012' bucket new`, verify+" --compare current")
	status, stdout, _ := n.run(verify + " -o json")
	var document struct {
		Findings []admin.VerifyFinding
		Report   admin.VerifyReport
	}
	n.cluster.Must(json.Unmarshal([]byte(stdout), &document))
	n.cluster.Must(hostile.Harm(stdout))
	if status != 3 || len(document.Findings) != 2 || document.Findings[1].Key != "late\x1b\n" || !document.Report.Stored {
		t.Errorf("status %d:\n%s", status, stdout)
	}
	n.want(0, "not stored: only a prefix was compared", verify+" --prefix kept")
	for _, line := range []string{"bucket show new", "migrate status", "migrate status --bucket new"} {
		n.want(0, "different (1 equal, 2 different, 0 not compared); all versions and delete markers, by size and ETag.", line)
		n.want(0, `"result": "different"`, line+" -o json")
	}

	// Replication gives the copies new version IDs.
	n.wantS3(200, rootKey, "PUT /new?replication", "<ReplicationConfiguration><Rule><Status>Enabled</Status><Destination><Bucket>arn:aws:s3:::old</Bucket></Destination></Rule></ReplicationConfiguration>")
	n.want(3, "compared current objects", verify)
	n.want(0, "Last comparison of new with old", "feed status")
}

func TestBucketVerifySucceedsOnlyIfEverythingWasCompared(t *testing.T) {
	for report, want := range map[string]int{
		`"result": "equal", "equal": 1, "attributes": true`:                           0,
		`"result": "inconclusive", "equal": 1, "not_compared": 1, "attributes": true`: 3,
		`"result": "equal", "equal": 1`:                                               3, // a node of release 0.4
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"report": {%s}}`, report) }))
		env := map[string]string{addressEnv: server.URL, tokenEnv: "sesame"}
		if status := run(t.Context(), strings.Fields("bucket verify b --target t"), io.Discard, t.Output(), func(name string) string { return env[name] }); status != want {
			t.Errorf("%s: status %d, want %d", report, status, want)
		}
		server.Close()
	}
}
