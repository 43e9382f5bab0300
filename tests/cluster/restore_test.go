package cluster

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// appoint sets the state of a node's drive and waits until no slot is moving.
func appoint(c *testcluster.Cluster, i int, state string) {
	c.T.Helper()
	s := nodeNamed(c, 1, i).Stores[0]
	_, err := c.Admin(1).DecideStore(c.T.Context(), admin.StoreDecision{Store: s.ID, Version: s.Version, Duty: state, Reason: "test", NoRoom: true})
	c.Must(err)
	c.Await(fmt.Sprintf("node %d is %s", i, state), func() error {
		s, moving := nodeNamed(c, 1, i).Stores[0], 0
		for j := 1; j <= c.Nodes; j++ {
			moving += nodeNamed(c, 1, j).Stores[0].Arriving
		}
		if moving > 0 || (s.Slots == 0) != (state == "draining") {
			return fmt.Errorf("%d slots are moving, it holds %d", moving, s.Slots)
		}
		return nil
	})
}

// succeed makes a successor of a cluster that does not run, with the registry of a
// backup, and starts it.
func succeed(c *testcluster.Cluster, backup []byte) {
	c.T.Helper()
	info, err := metadata.VerifyBackup(bytes.NewReader(backup), func(int) {})
	c.Must(err)
	var successor layout.ClusterID
	for i := 1; i <= c.Nodes; i++ {
		d, err := datadir.Open(c.Dir(i), "")
		c.Must(err)
		if i == 1 {
			s, err := d.Restore(info.BackupInfo, bytes.NewReader(backup), metadata.Credentials{}, func(int) {})
			c.Must(err)
			successor = s.Cluster
		} else {
			_, err := d.Adopt(info.Cluster, successor)
			c.Must(err)
		}
		c.Must(d.Close())
	}
	for i := 1; i <= c.Nodes; i++ {
		c.Must(c.Start(i))
	}
	c.WaitReady()
}

// A backup may be older than the last moves of most slots, whether they had moved
// before it or not: every chunk of it is found where it is and comes to the store
// that the restored registry has for it. What was deleted since is lost, and holds
// nothing up.
func TestBackupOlderThanMovesLosesNothing(t *testing.T) {
	testtier.Slow(t)
	rnd := testrand.New(t)
	c := startNodes(t, 6, smallScheme, func(cfg *node.Config) {
		cfg.OutGrace, cfg.HealInterval, cfg.GCGrace, cfg.GCInterval = time.Hour, 300*time.Millisecond, 100*time.Millisecond, 100*time.Millisecond
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	objects := map[string][]byte{}
	for i := range 30 {
		key := fmt.Sprint("object-", i)
		objects[key] = uploadWhole(t, c, others(6), key, uint64(i), 200_000)
	}
	uploadWhole(t, c, others(6), "deleted", 99, 200_000)
	appoint(c, 4, "draining") // some slots have moved before
	appoint(c, 4, "in")
	var backup bytes.Buffer
	c.Must(c.Admin(2).RegistryBackup(t.Context(), &backup))

	c.Must(c.Client(1).DeleteObject(t.Context(), bucket, "deleted"))
	c.Eventually("its chunks are gone", func() bool {
		waiting, err := c.Admin(1).Garbage(t.Context())
		return err == nil && waiting.Entries == 0
	})
	var named []layout.ChunkID // a former holder's copy of what was deleted is an orphan, and stays for longer
	for key := range objects {
		report, err := c.Admin(1).InspectVersion(t.Context(), bucket, key, "")
		c.Must(err)
		for _, chunk := range report.Parts[0].Chunks {
			named = append(named, layout.ChunkID{Attempt: report.Parts[0].Attempt, Index: uint8(chunk.Index)})
		}
	}
	drained := []int{5, 6}
	for _, i := range drained {
		appoint(c, i, "draining")
	}
	for _, i := range drained {
		c.Await("the drained store has let go of its chunks", func() error {
			c.Must(c.Stop(i))
			n := len(slices.DeleteFunc(chunksOn(c, i), func(id layout.ChunkID) bool { return !slices.Contains(named, id) }))
			if n == 0 {
				return nil
			}
			c.Must(c.Start(i))
			c.WaitReady()
			return fmt.Errorf("%d are left", n)
		})
	}
	for _, i := range others(6, drained...) {
		c.Must(c.Stop(i))
	}
	succeed(c, backup.Bytes())
	for key, want := range objects {
		awaitExact(t, c, rnd, 1+rnd.IntN(6), key, want)
	}
	waitUntilWhole(c, 1, objects)
	c.Eventually("no slot waits for what is lost", func() bool { s, err := c.Admin(1).Status(t.Context()); return err == nil && s.Groups.Moving == 0 })
	waitUntilWhole(c, 1, objects)
	for key, want := range objects {
		checkExact(t, c, rnd, 1+rnd.IntN(6), key, want)
	}
}

// A backup may be older than the re-encoding of some parts, so the chunks that it references are gone. Every such
// part is salvaged from the chunks that exist, although no record references them and every drive scans for
// orphans continuously.
func TestBackupOlderThanWideningLosesNothing(t *testing.T) {
	testtier.Slow(t)
	rnd := testrand.New(t)
	c := start(t, eagerly, func(cfg *node.Config) {
		cfg.HealInterval, cfg.OrphanInterval = 100*time.Millisecond, 100*time.Millisecond
	})
	away := rnd.Perm(6)[:2]
	s := &narrowParts{Cluster: c, here: others(6, away[0]+1, away[1]+1), objects: map[string][]byte{}, headers: map[string]http.Header{}, etags: map[string]string{}}
	for _, i := range away {
		c.Must(c.Kill(i + 1))
	}
	complete := s.fill()
	s.check(s.here[0])
	var backup bytes.Buffer
	c.Must(c.Admin(s.here[1]).RegistryBackup(t.Context(), &backup))
	for _, i := range away {
		c.Must(c.Start(i + 1))
	}
	c.WaitReady()
	c.Await("no part is narrow", func() error {
		for key := range s.objects {
			for _, p := range s.parts(key) {
				if isNarrow(p) {
					return fmt.Errorf("%s has scheme %s", key, p.Scheme)
				}
			}
		}
		if narrow, widened := s.heals(); narrow > 0 || widened == 0 {
			return fmt.Errorf("%d parts are narrow, %d widened", narrow, widened)
		}
		return nil
	})
	waitUntilFreed(c, 1)
	for i := 1; i <= c.Nodes; i++ {
		c.Must(c.Stop(i))
	}
	succeed(c, backup.Bytes())
	waitUntilWhole(c, 1, s.objects)
	s.check(1 + rnd.IntN(6))
	complete()
	waitUntilWhole(c, 1, s.objects)
	awaitCodes(c, c.Admin(1), "restore", admin.ReasonRestoreHold)
	c.Await("a release on all nodes", func() error { return c.Admin(2).ReleaseRegistry(t.Context()) })
	awaitCodes(c, c.Admin(1), "restore")
	waitUntilFreed(c, 1)
	s.check(1 + rnd.IntN(6))
}
