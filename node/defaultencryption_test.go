package node_test

import (
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

func TestDefaultEncryptionCoversEveryWrite(t *testing.T) {
	t.Parallel()
	var on atomic.Bool
	ctx, c := t.Context(), testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.DefaultEncryption = on.Load() })
	s3 := func(method, key, body string, header ...string) http.Header {
		t.Helper()
		r, err := c.S3(1).OK(ctx, method, "/bucket/"+key, body, header...)
		c.Must(err)
		return r.Header
	}
	appendTo := func(key, position string) int {
		t.Helper()
		resp, err := c.Client(1).Do(ctx, qsclient.Request{
			Method: "POST", Bucket: "bucket", Key: key, Query: url.Values{"append": {""}, "position": {position}}, Body: strings.NewReader("a"), Size: 1,
		})
		c.Must(err)
		c.Must(resp.Body.Close())
		return resp.StatusCode
	}
	initiate := func(key string) string {
		t.Helper()
		id, err := c.Client(1).Initiate(ctx, "bucket", key)
		c.Must(err)
		return id
	}
	finish := func(key, id string) {
		t.Helper()
		etag, err := c.Client(1).PutPart(ctx, "bucket", key, id, 1, strings.NewReader("a"), 1)
		c.Must(err)
		c.Must(c.Client(1).Complete(ctx, "bucket", key, id, []qsclient.Part{{Number: 1, Size: 1, ETag: etag}}))
	}
	c.Must(c.Client(1).CreateBucket(ctx, "bucket"))
	s3("PUT", "plain", "a")
	appendTo("plain-log", "0")
	open := initiate("plain-upload")

	on.Store(true)
	c.Must(c.Stop(1))
	c.Must(c.Cluster.Start(1))
	c.WaitReady()
	finish("plain-upload", open)
	finish("multipart", initiate("multipart"))
	s3("PUT", "put", "a")
	s3("PUT", "empty", "")
	s3("PUT", "copy", "", "X-Amz-Copy-Source", "/bucket/plain")
	s3("PUT", "extended", "a", "X-Amz-Write-Offset-Bytes", "0")
	c.Must(c.Client(1).PutObject(ctx, "bucket", "qingstor", strings.NewReader("a"), 1))
	if fresh, plain := appendTo("log", "0"), appendTo("plain-log", "1"); fresh != http.StatusOK || plain != http.StatusBadRequest {
		t.Errorf("append to a new object: %d, to an unencrypted one: %d", fresh, plain)
	}
	for key := range strings.FieldsSeq("plain plain-upload multipart put empty copy extended qingstor log") {
		if got := s3("GET", key, "").Get("X-Amz-Server-Side-Encryption"); (got == "") != strings.HasPrefix(key, "plain") {
			t.Errorf("%s has the encryption %q", key, got)
		}
	}
}

func TestDoctorComparesSettings(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 3, layout.Scheme{}, func(cfg *node.Config) {
		cfg.DefaultEncryption, cfg.SettingSources = cfg.Name != "node3", map[string]string{"default_encryption": "flag"}
	})
	found, err := c.Admin(1).Doctor(t.Context())
	c.Must(err)
	passed := map[string]bool{}
	for _, check := range found.Checks {
		if check.Check == "settings" {
			passed[check.Node] = check.OK
		}
	}
	if !maps.Equal(passed, map[string]bool{"node1": true, "node2": true, "node3": false}) {
		t.Errorf("doctor found %+v", found.Checks)
	}
}
