package node_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestLifecycleWaitsForReplication(t *testing.T) {
	t.Parallel()
	var accepting atomic.Bool
	backend := s3mem.New()
	store := gofakes3.New(backend).Server()
	destination := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if accepting.Load() {
			store.ServeHTTP(w, r)
		} else {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer destination.Close()
	ctx, c := t.Context(), testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.FeedInterval = 20 * time.Millisecond })
	c.Must(backend.CreateBucket("copies"))
	registry := c.Node(1).RegistryForClients()
	c.Must(c.Client(1).CreateBucket(ctx, "bucket"))
	c.Must(registry.ConfigureBucket(ctx, metadata.BucketChange{Bucket: "bucket", Versioning: metadata.VersioningEnabled}))
	operator := c.Admin(1)
	_, err := operator.AddTarget(ctx, admin.TargetRequest{Name: "copies", Type: "s3", URL: &destination.URL, Bucket: new("copies"), AccessKeyID: new("id"), Secret: new("secret")})
	c.Must(err)
	const rules = `{"rules":[{"filters":{"prefix":"gone/copied"},"destination":{"bucket":"copies"}}]}`
	resp, err := c.Client(1).Do(ctx, qsclient.Request{Method: "PUT", Bucket: "bucket", Query: url.Values{"replication": {""}}, Body: strings.NewReader(rules), Size: int64(len(rules))})
	c.Must(err)
	resp.Body.Close()
	c.Must(registry.ChangeSetting(ctx, "bucket", metadata.SettingLifecycle, []byte(expiringRules)))
	for _, key := range []string{"gone/copied", "gone/copied", "gone/local", "gone/local"} {
		c.Must(c.Client(1).PutObject(ctx, "bucket", key, strings.NewReader("x"), 1))
	}
	pass := func() (current, noncurrent int64) {
		status, err := c.Node(1).PassLifecycleAt(ctx, time.Now().Add(72*time.Hour))
		c.Must(err)
		return status.Expired, status.ExpiredVersions
	}
	if current, noncurrent := pass(); current != 1 || noncurrent != 1 {
		t.Errorf("during an outage, %d current and %d noncurrent versions expired, want 1 and 1", current, noncurrent)
	}
	accepting.Store(true)
	c.Eventually("replication is idle", func() bool {
		status, err := operator.FeedStatus(ctx)
		return err == nil && status.Consumers[0].State == admin.FeedIdle
	})
	if current, noncurrent := pass(); current != 1 || noncurrent != 2 { // the first pass expired the current version of gone/local, which made it noncurrent
		t.Errorf("after the outage, %d current and %d noncurrent versions expired, want 1 and 2", current, noncurrent)
	}
}
