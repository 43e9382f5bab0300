package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

const expiringRules = `{"rule":[{"status":"enabled","noncurrent_version_expiration":{"days":1}},
	{"status":"enabled","filter":{"prefix":"gone/"},"expiration":{"days":1}}]}`

// startVersioned starts a cluster with a versioned bucket that holds the given number of delete markers. Each
// marker is the only version of its key.
func startVersioned(t testing.TB, nodes, markers int) *testcluster.Cluster {
	c := testcluster.Start(t, nodes, layout.Scheme{}, func(cfg *node.Config) {
		cfg.GCGrace, cfg.GCInterval = 100*time.Millisecond, 100*time.Millisecond
	})
	registry := c.Node(1).RegistryForClients()
	c.Must(c.Client(1).CreateBucket(t.Context(), "bucket"))
	c.Must(registry.ConfigureBucket(t.Context(), metadata.BucketChange{Bucket: "bucket", Versioning: metadata.VersioningEnabled}))
	deletes := make([]metadata.VersionDelete, markers)
	for i := range deletes {
		deletes[i].Key = fmt.Sprint("gone/", i)
	}
	_, err := registry.DeleteVersions(t.Context(), "bucket", deletes, false)
	c.Must(err)
	return c
}

func TestExpiredVersionsAreFreed(t *testing.T) {
	t.Parallel()
	for nodes, markers := range map[int]int{1: 10_010, 6: 300} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			ctx, c := t.Context(), startVersioned(t, nodes, markers)
			registry := c.Node(1).RegistryForClients()
			operator := c.Admin(1)
			for _, body := range []string{"first", "second", "current"} {
				c.Must(c.Client(1).PutObject(ctx, "bucket", "key", strings.NewReader(body), int64(len(body))))
			}
			reported := func() bool {
				s, err := operator.Status(ctx)
				c.Must(err)
				return slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonVersionsUnexpired })
			}
			if reported() != (markers > 10_000) {
				t.Errorf("with %d markers and no rule, the finding is reported: %t", markers, reported())
			}
			c.Must(registry.ChangeSetting(ctx, "bucket", metadata.SettingLifecycle, []byte(expiringRules)))
			if reported() {
				t.Error("the finding is reported although a rule removes the markers")
			}

			_, err := c.Node(nodes).PassLifecycleAt(ctx, time.Now().Add(48*time.Hour))
			c.Must(err)
			if u, err := registry.Usage(ctx, "bucket"); err != nil || u != (metadata.Usage{Objects: 1, Bytes: int64(len("current"))}) {
				t.Errorf("usage after the pass: %+v, %v", u, err)
			}
			c.Await("the chunks of both versions are freed", func() error {
				c.Must(registry.ChangeSetting(ctx, "bucket", metadata.SettingLifecycle, nil)) // garbage ages by the registry's time, which advances only with a command
				g, err := operator.Garbage(ctx)
				freed := int64(0)
				for _, s := range g.Stores {
					if s.Freed != nil {
						freed += int64(s.Freed.Chunks)
					}
				}
				if err == nil && (g.Entries > 0 || freed < 2) {
					err = fmt.Errorf("%d entries are queued, %d chunks freed", g.Entries, freed)
				}
				return err
			})
		})
	}
}

// BenchmarkLifecycle removes b.N delete markers in a cluster of six nodes in one process.
func BenchmarkLifecycle(b *testing.B) {
	c := startVersioned(b, 6, b.N)
	c.Must(c.Node(1).RegistryForClients().ChangeSetting(b.Context(), "bucket", metadata.SettingLifecycle, []byte(expiringRules)))
	b.ResetTimer()
	status, err := c.Node(1).PassLifecycleAt(b.Context(), time.Now().Add(48*time.Hour))
	b.StopTimer()
	if err != nil || status.ExpiredMarkers != int64(b.N) {
		b.Fatalf("%+v, %v", status, err)
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "deletes/s")
}
