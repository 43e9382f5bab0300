package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

// The source is another bucket of the same node. Its listings omit two keys until the migration has finished.
func TestCatchUpReopensAnEndedMigration(t *testing.T) {
	t.Parallel()
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) { c.FeedInterval = 20 * time.Millisecond })}
	var complete atomic.Bool
	omitted := regexp.MustCompile(`<Contents><Key>(gap|tail)</Key>.*?</Contents>`)
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: n.cluster.Addrs(1).S3})
			r.Out.Host = r.In.Host
		},
		ModifyResponse: func(r *http.Response) error {
			if complete.Load() || !r.Request.URL.Query().Has("list-type") {
				return nil
			}
			defer r.Body.Close()
			body, err := io.ReadAll(r.Body)
			r.Header.Del("Content-Length")
			r.Body = io.NopCloser(strings.NewReader(omitted.ReplaceAllString(string(body), "")))
			return err
		},
	})
	defer proxy.Close()
	n.must("bucket create old")
	n.must("target add old --type s3 --bucket old --url "+proxy.URL+" --access-key-id "+rootKey.ID, "--secret-file", n.file(rootKey.Secret))
	for _, key := range []string{"deleted", "gap", "kept", "tail"} {
		n.wantS3(200, rootKey, "PUT /old/"+key, "data of "+key)
	}
	n.must("migrate start --from old --bucket new --wait 1m")
	n.must("migrate finish --bucket new")
	const catchUp, wait = "migrate catch-up --bucket new", "migrate status --bucket new --wait 1m"
	n.want(0, "found no difference. Nothing was done", catchUp+" --yes")
	complete.Store(true)
	n.wantS3(204, rootKey, "DELETE /new/deleted", "")
	n.wantS3(200, rootKey, "PUT /new/kept", "the client's")

	n.want(1, "migrate catch-up --bucket new", "migrate start --from old --bucket new")
	n.want(1, "without --delete first", catchUp+" --delete --yes")
	n.want(3, "unknown: deleted (version null) unknown: gap (version null) missing: tail", catchUp)
	n.want(3, `"state": "finished"`, catchUp+" -o json")
	n.wantQuestion(catchUp, "copies 1 version,", 3, func() bool { return n.s3(rootKey, "GET /new/tail", "") == 200 })
	n.wantS3(404, rootKey, "GET /new/deleted", "")
	n.run(wait)
	n.want(3, "unknown: gap", "migrate finish --bucket new")

	n.wantS3(204, rootKey, "DELETE /new/deleted", "") // the open migration records this
	n.want(0, "Differences resolved: 1. Differences left: 0.", catchUp+" --undelete")
	n.must(wait)
	n.must("migrate finish --bucket new")
	proxy.Close()
	n.wantS3(404, rootKey, "GET /new/deleted", "")
	for key, want := range map[string]string{"gap": "data of gap", "kept": "the client's", "tail": "data of tail"} {
		if got := n.get("/new/" + key); !strings.HasSuffix(got, want) {
			t.Errorf("%s has %q, want %q", key, got, want)
		}
	}
}
