package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestFeedCommands(t *testing.T) {
	t.Parallel()
	// It is an empty S3 bucket that refuses all writes.
	destination := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet && r.URL.Query().Has("list-type"):
			io.WriteString(w, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
		case r.Method == http.MethodGet, r.Method == http.MethodHead:
			w.WriteHeader(http.StatusNotFound)
		default:
			w.WriteHeader(http.StatusForbidden)
			io.WriteString(w, "<Error><Code>AccessDenied</Code><Message>first line\nsecond line</Message></Error>")
		}
	}))
	defer destination.Close()
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.FeedInterval = 20 * time.Millisecond })}
	client := n.cluster.Admin(1)
	n.want(0, "No bucket has", "feed status")
	n.want(0, `"consumers": []`, "feed status -o json")
	n.cluster.Await("a target", func() error {
		_, err := client.AddTarget(t.Context(), admin.TargetRequest{
			Name: "site2", Type: "s3", URL: &destination.URL, Bucket: new("copy"), AccessKeyID: new("id"), Secret: new("the secret"),
		})
		return err
	})
	n.must("bucket create photos")
	n.wantS3(200, rootKey, "PUT /photos?replication", `<ReplicationConfiguration><Rule><Status>Enabled</Status><Prefix></Prefix>
		<Destination><Bucket>arn:aws:s3:::site2</Bucket></Destination></Rule></ReplicationConfiguration>`)
	n.want(0, "No key has failed.", "feed failures photos")
	n.wantS3(200, rootKey, "PUT /photos/a%20cat", "1")
	n.wantS3(200, rootKey, "PUT /photos/dog", "2")

	n.cluster.Eventually("both keys have failed", func() bool {
		var s admin.FeedStatus
		n.cluster.Must(json.Unmarshal([]byte(n.must("feed status -o json")), &s))
		c := s.Consumers[0]
		return c.Failed == 2 && c.Backlog == 2 && c.LagSeconds > 0
	})
	out := n.must("feed status")
	if strings.Contains(out, "\nsecond line") {
		t.Error("the destination's message starts a line of its own")
	}
	n.want(0, "photos site2 replication failing", "feed status")
	n.want(0, "AccessDenied", "feed status")
	n.want(0, "site2 'a cat'", "feed failures photos")
	n.want(0, "More keys have failed", "feed failures photos --limit 1")
	n.want(2, "between 1 and 10000", "feed failures photos --limit 0")
	for _, verb := range []string{"failures", "resume", "acknowledge"} {
		n.want(1, `"absent"`, "feed "+verb+" absent")
		n.want(2, "expected BUCKET", "feed "+verb+" one two")
		n.must("feed " + verb + " photos")
	}
	n.must("feed resume")
	n.want(0, "resume change feeds", "events")
}
