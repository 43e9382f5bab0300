package metadata

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/verify"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// plantIndexRow adds a row to the lookup index (key prefix "j") of every copy. The row refers to an object that
// does not exist, as if the state machine had a bug.
func plantIndexRow(c *cluster) { plantRow(c, "j0123456789abcdefob\x00ghost", nil) }

func plantRow(c *cluster, key string, value []byte) {
	c.t.Helper()
	c.eventually("version 7", func() bool { return c.leader().RaiseVersion(c.t.Context(), Version7) == nil })
	for _, n := range c.nodes {
		c.eventually("an index", func() bool {
			s, err := n.IndexStatus()
			return err == nil && s.Complete
		})
		g, ok := n.state.Acquire()
		if !ok {
			c.t.Fatal("state is closed")
		}
		err := g.DB.Set([]byte(key), value, pebble.NoSync)
		err = errors.Join(err, g.DB.Flush())
		if n.state.Release(g); err != nil {
			c.t.Fatal(err)
		}
	}
}

func mayFree(n *testNode) error {
	_, err := n.StillNamed(n.ctx, nil)
	return err
}

func TestFailedAuditStopsFreeingUntilReindex(t *testing.T) {
	t.Parallel()
	for name, nodes := range map[string]int{"one node": 1, "three nodes": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, nodes, func(cfg *Config) { cfg.MinimumVersions = acceptAllVersions{} })
			setUpRegistry(t, c.nodes[0])
			plantIndexRow(c)
			c.takeDigest()
			c.eventually("a recorded failure", func() bool {
				recorded, _ := c.leader().RecordedAudit()
				return recorded.Unsafe
			})
			for _, n := range slices.Clone(c.nodes) { // restart every node, which also changes the leader
				c.stop(n)
				c.start(n)
			}
			for _, n := range c.nodes {
				c.eventually("a refusal", func() bool {
					err := mayFree(n)
					if err == nil {
						t.Fatal("chunks may be freed after a restart")
					}
					return errors.Is(err, errAuditFailed)
				})
				c.eventually("the row's name in the status", func() bool {
					return strings.Contains(strings.Join(n.Status().Audit.IndexProblems, ""), `ghost") should not exist`)
				})
			}
			if err := c.leader().Reindex(t.Context()); err != nil {
				t.Fatal(err)
			}
			for _, n := range c.nodes { // the reindex triggers an audit long before DigestInterval has passed
				c.eventually("a clean audit", func() bool {
					recorded, err := n.RecordedAudit()
					return err == nil && !recorded.Failed() && !n.Status().Audit.Failed() && mayFree(n) == nil
				})
			}
		})
	}
}

func TestReindexCorrectsAReferenceCount(t *testing.T) {
	t.Parallel()
	for name, nodes := range map[string]int{"one node": 1, "three nodes": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, nodes, func(cfg *Config) { cfg.MinimumVersions = acceptAllVersions{} })
			setUpRegistry(t, c.nodes[0])
			plantRow(c, "N0123456789abcdef", []byte{2})
			c.takeDigest()
			for _, n := range c.nodes {
				c.eventually("a refusal", func() bool { return errors.Is(mayFree(n), errAuditFailed) })
			}
			if err := c.nodes[nodes-1].Reindex(t.Context()); err != nil {
				t.Fatal(err)
			}
			for _, n := range c.nodes {
				c.eventually("a clean audit", func() bool { return !n.Status().Audit.Failed() && mayFree(n) == nil })
			}
		})
	}
}

func TestBackupWithADamagedIndexIsRestored(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) { cfg.MinimumVersions = acceptAllVersions{} })
	setUpRegistry(t, c.nodes[0])
	plantIndexRow(c)
	var backup bytes.Buffer
	if err := c.nodes[0].Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	cfg := Config{Dir: filepath.Join(t.TempDir(), "registry"), Node: testNodeID(1), Cluster: layout.ClusterID{77}}
	report, err := RestoreBackup(&backup, cfg, Credentials{}, func(int) {})
	if err != nil || len(report.IndexProblems) != 1 {
		t.Fatalf("RestoreBackup = %+v, %v", report, err)
	}
	cfg = cfg.withDefaults()
	state, err := snapshot.OpenState(cfg.rows(cfg.fs, func(error) {}))
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	if _, found, err := verify.Audit(state.DB(), func(time.Duration) error { return nil }); err != nil || found.Failed() {
		t.Errorf("audit of the restored rows = %+v, %v", found, err)
	}
}

func TestAuditsAreSpacedByTheirWork(t *testing.T) {
	const interval = 10 * time.Minute
	for _, tc := range []struct {
		since, work time.Duration
		due         bool
	}{
		{interval - 1, 0, false},
		{interval, time.Second, true},
		{199 * time.Minute, time.Minute, false},
		{200 * time.Minute, time.Minute, true},
	} {
		if got := auditDue(tc.since, interval, tc.work); got != tc.due {
			t.Errorf("%s after an audit that worked for %s: due is %t", tc.since, tc.work, got)
		}
	}
}
