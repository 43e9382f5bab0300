package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

func TestBucketCommandsAskOnATerminal(t *testing.T) {
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{})}
	n.must("bucket create photos --versioning")
	n.must("bucket create empty")
	n.wantS3(200, rootKey, "PUT /photos/a/old", "a")
	n.wantS3(204, rootKey, "DELETE /photos/a/old", "")
	before := n.mark()
	n.wantS3(200, rootKey, "PUT /photos/new", "a")
	n.want(1, `aws --endpoint-url "$AWS_ENDPOINT_URL" s3 rb --force s3://photos`, "bucket delete photos --yes")
	n.must("target add hook --type webhook --url http://" + n.cluster.Addrs(1).S3)
	n.must("bucket notification set empty --target hook")
	for _, tc := range []struct {
		line, will string
		get, shows string // the response has shows only after the change
	}{
		{"bucket restore photos --to " + before, "1 to delete", "/photos/new", "NoSuchKey"},
		{"object undelete photos --prefix a/", "Would undelete 1 object", "/photos", "a/old"},
		{"lifecycle set empty --expire-days 3", "all objects: delete permanently after 3 days", "/empty?lifecycle", "<Days>3<"},
		{"bucket public set photos", "Anyone", "/photos?policy", "Allow"},
		{"bucket notification remove empty --all", "discarded", "/empty?notification", `/"></NotificationConfiguration>`},
		{"bucket set photos --object-lock", "cannot be disabled", "/photos?object-lock", "<ObjectLockEnabled>"},
		{"bucket delete empty", "permanently deletes", "/empty", "NoSuchBucket"},
	} {
		n.wantQuestion(tc.line, tc.will, 0, func() bool { return strings.Contains(n.get(tc.get), tc.shows) })
	}
}

// A script that was started from a terminal has it as its standard input.
func TestFailoverCommandsDoNotAskInScripts(t *testing.T) {
	t.Parallel()
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{})}
	script := func(redirected bool, line string) {
		t.Helper()
		status, screen, _ := typeAhead(t, newFakeCluster(), "n", redirected, append(strings.Fields(line), "--admin", "http://"+n.cluster.Addrs(1).Admin)...)
		if status != 0 || strings.Contains(screen, "[y/N]") {
			t.Errorf("%s, redirected %t: status %d:\n%s", line, redirected, status, screen)
		}
	}
	for _, bucket := range []string{"asked", "json", "file", "source"} {
		n.must("bucket create " + bucket)
		if bucket != "source" {
			n.must("bucket replica " + bucket)
		}
	}
	n.wantQuestion("bucket promote asked", "refuse its source", 0, func() bool { return n.s3(rootKey, "PUT /asked/object", "a") == 200 })
	script(false, "bucket promote json -o json")
	script(true, "bucket promote file")
	n.wantS3(200, rootKey, "PUT /json/object", "a")
	n.wantS3(200, rootKey, "PUT /file/object", "a")

	// The command asks because the preview fails.
	n.must("target add down --type s3 --bucket down --url http://127.0.0.1:1 --access-key-id key --secret-file", n.file("secret"))
	n.must("bucket replication set source --target down")
	script(false, "feed resume source -o json")
	script(true, "feed resume source")
}

func TestReadingFromATerminalIsAnnounced(t *testing.T) {
	const endOfInput = "\x04"
	_, screen, _ := typeAhead(t, newFakeCluster(), endOfInput, true, "apply", "-f", "-")
	if !strings.Contains(screen, "Ctrl-D") {
		t.Errorf("the screen does not say what the command waits for:\n%s", screen)
	}
}

// wantQuestion runs a command on a terminal, and answers first no and then yes.
func (n realNode) wantQuestion(line, will string, statusAfterYes int, isChanged func() bool) {
	n.t.Helper()
	for _, answer := range []string{"n", "y"} {
		want := map[string]int{"n": 1, "y": statusAfterYes}[answer]
		status, screen, _ := typeAhead(n.t, newFakeCluster(), answer, false, append(strings.Fields(line), "--admin", "http://"+n.cluster.Addrs(1).Admin)...)
		question, _, asked := strings.Cut(screen, "[y/N]")
		if changed := isChanged(); !asked || !strings.Contains(question, will) || changed != (answer == "y") || status != want {
			n.t.Errorf("%s, answered %s: status %d, changed %t:\n%s", line, answer, status, changed, screen)
		}
	}
}

// The other side is another bucket of the same node.
func TestTransferCommandsAskOnATerminal(t *testing.T) {
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) { c.FeedInterval = 20 * time.Millisecond })}
	shows := func(line, text string) func() bool {
		return func() bool { _, out, _ := n.run(line); return strings.Contains(out, text) }
	}
	addTarget := func(bucket, flags string) {
		n.must(fmt.Sprintf("target add %s --type s3 --bucket %[1]s --url http://%s --access-key-id %s %s", bucket, n.cluster.Addrs(1).S3, rootKey.ID, flags),
			"--secret-file", n.file(rootKey.Secret))
	}
	for bucket, flags := range map[string]string{"slow": "--bandwidth 1B/s", "copy": ""} {
		n.must("bucket create " + bucket)
		n.wantS3(200, rootKey, "PUT /"+bucket+"/object", strings.Repeat("a", 1000))
		addTarget(bucket, flags)
	}

	n.must("migrate start --from copy --bucket first --wait 1m")
	n.wantQuestion("migrate finish --bucket first --skip-check", "does not compare", 3, shows("migrate status", "unchecked"))
	n.must("migrate start --from slow --bucket second --wait 1m --for indexed")
	n.wantQuestion("migrate cancel --bucket second", "legal hold from the source", 0, shows("migrate status", "canceled"))

	// Without DeleteReplication, the replica keeps a version that is deleted by its ID.
	n.must("bucket create source --versioning")
	n.wantS3(200, rootKey, "PUT /source/kept", "older")
	n.must("bucket set source --versioning suspended")
	n.wantS3(200, rootKey, "PUT /source/kept", "newer")
	n.must("bucket set source --versioning enabled")
	n.must("bucket create mirror --versioning")
	n.must("bucket replica mirror")
	addTarget("mirror", "")
	n.wantQuestion("lifecycle set mirror --id old --expire-days 3", "deletes them permanently", 0, func() bool { return strings.Contains(n.get("/mirror?lifecycle"), "<Days>3<") })
	n.wantS3(200, rootKey, "PUT /source?replication", `<ReplicationConfiguration><Rule><Status>Enabled</Status>
		<ExistingObjectReplication><Status>Enabled</Status></ExistingObjectReplication>
		<Destination><Bucket>arn:aws:s3:::mirror</Bucket></Destination></Rule></ReplicationConfiguration>`)
	n.cluster.Eventually("the copy", func() bool { return strings.HasSuffix(n.get("/mirror/kept"), "newer") })
	n.wantS3(204, rootKey, "DELETE /source/kept?versionId=null", "")
	n.cluster.Eventually("a version that only the replica has", shows("feed prune source", "Would delete 1"))
	n.wantQuestion("feed prune source", "delete 1", 0, func() bool { return !strings.HasSuffix(n.get("/mirror/kept"), "newer") })
	n.wantQuestion("target remove mirror --force", "remove target mirror", 0, func() bool { return !shows("target list", "mirror")() })

	n.must("bucket create former --versioning")
	n.wantQuestion("bucket replica former --reuse", "read-only", 0, func() bool { return n.s3(rootKey, "PUT /former/object", "a") != 200 })
}
