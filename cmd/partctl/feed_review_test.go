package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

func TestReplicaCommands(t *testing.T) {
	t.Parallel()
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.FeedInterval = 20 * time.Millisecond })}
	await := func(text, line string) {
		t.Helper()
		n.cluster.Await(line+" shows "+text, func() error {
			if _, out, problem := n.run(line); !strings.Contains(out, text) {
				return fmt.Errorf("%s%s", out, problem)
			}
			return nil
		})
	}
	n.cluster.WaitReady()
	for _, bucket := range []string{"source", "former"} {
		n.must("bucket create --versioning " + bucket)
	}
	n.wantS3(200, rootKey, "PUT /former/only%20here", "1")
	n.want(1, "--reuse", "bucket replica former")
	await("replica", "bucket replica former --reuse")
	n.want(0, "never", "bucket promote former --dry-run")
	n.must("target add site2 --type s3 --bucket former --url http://"+n.cluster.Addrs(1).S3+" --access-key-id "+rootKey.ID+" --secret-file", n.file(rootKey.Secret))
	n.want(1, "no bucket", "feed copy-back source")
	n.wantS3(200, rootKey, "PUT /source?replication", `<ReplicationConfiguration><Rule><Status>Enabled</Status><DeleteReplication><Status>Enabled</Status></DeleteReplication>
		<Destination><Bucket>arn:aws:s3:::site2</Bucket></Destination></Rule></ReplicationConfiguration>`)
	await("replica_diverged", "health")
	n.want(0, "has refused its source", "bucket promote former --dry-run")
	n.want(0, "would delete 1 version,", "feed resume --dry-run")
	var preview resumePreview
	n.cluster.Must(json.Unmarshal([]byte(n.must("feed resume source --dry-run -o json")), &preview))
	if r := preview.Replications; len(r) != 1 || r[0].Delete != 1 || r[0].Effects[0].Key != "only here" {
		t.Errorf("the preview is %+v", preview)
	}
	resp, err := http.Post("http://"+n.cluster.Addrs(1).Admin+"/v1/feed/resume?bucket=source&dry_run=true", "", nil)
	n.cluster.Must(err)
	if resp.Body.Close(); resp.StatusCode != http.StatusBadRequest {
		t.Errorf("a resume with an unknown parameter has the status %d", resp.StatusCode)
	}
	n.want(1, `"absent"`, "feed resume absent --dry-run")
	n.want(1, "no replication rule", "feed copy-back source --target other")
	n.want(1, "feed resume", "feed prune source --yes")
	n.want(0, "Copied back 0 versions", "feed copy-back source --prefix other")
	n.want(0, "Would copy back 1 version,", "feed copy-back source --dry-run")
	n.wantS3(404, rootKey, "GET /source/only%20here", "")
	n.want(0, "'only here'", "feed copy-back source --prefix only")
	n.must("feed resume source")
	await("idle", "feed status")
	n.want(0, "Would delete 0", "feed prune source")
	n.want(0, "First copy: complete", "bucket promote former")
	n.wantS3(200, rootKey, "GET /former/only%20here", "")
}

func TestTheResumePreviewContinuesPastAFailingBucket(t *testing.T) {
	t.Parallel()
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.FeedInterval = 20 * time.Millisecond })}
	n.must("wait --for upgraded")
	buckets := []string{"first", "second"}
	var down atomic.Value // the bucket whose preview fails
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.cluster.Addrs(1).Admin})
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if request, _ := httputil.DumpRequest(r, true); strings.Contains(string(request), down.Load().(string)) {
			http.Error(w, "no preview", http.StatusConflict)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	defer front.Close()
	for _, bucket := range buckets {
		n.must("bucket create --versioning " + bucket)
		n.must("bucket create --versioning " + bucket + "-copy")
		n.wantS3(204, rootKey, "DELETE /"+bucket+"-copy/gone", "")
		n.must("bucket replica --reuse " + bucket + "-copy")
		n.must(fmt.Sprintf("target add %s --type s3 --bucket %[1]s-copy --url http://%s --access-key-id %s --secret-file", bucket, n.cluster.Addrs(1).S3, rootKey.ID), n.file(rootKey.Secret))
		n.must("bucket replication set --deletes --target", bucket, bucket)
	}
	n.cluster.Eventually("both have diverged", func() bool {
		_, out, _ := n.run("feed resume --dry-run")
		return strings.Count(out, "gone: a delete marker") == len(buckets)
	})
	n.want(0, "gone: a delete marker", "feed copy-back first --dry-run")
	for i, bucket := range buckets {
		down.Store(bucket)
		if status, out, _ := n.run("feed resume --dry-run --admin", front.URL); status == 0 || !strings.Contains(out, buckets[1-i]+": would delete 1 version") {
			t.Errorf("the preview of %s fails, and the command exits with %d:\n%s", bucket, status, out)
		}
	}
}

func TestOnlyYesConfirms(t *testing.T) {
	for answer, confirmed := range map[string]bool{"y\n": true, " YES\r\n": true, "\n": false, "no\n": false, "": false} {
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		cmd.SetIn(strings.NewReader(answer))
		if err := (&env{err: t.Output()}).confirm(cmd, "Sure?"); (err == nil) != confirmed {
			t.Errorf("the answer %q gives %v", answer, err)
		}
	}
	for path, want := range map[string]bool{os.DevNull: false, "/dev/ptmx": true} {
		in, err := os.Open(path)
		if err != nil {
			t.Skip("SKIPPED:", err)
		}
		cmd := &cobra.Command{}
		if cmd.SetIn(in); interactive(cmd) != want {
			t.Errorf("%s is a terminal: %t", path, !want)
		}
		in.Close()
	}
}
