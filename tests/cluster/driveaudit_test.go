package cluster

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
)

// The registry's index lists neither a lost segment nor an orphan. The drive audit finds both,
// and frees nothing else.
func TestDriveAuditFindsALostSegmentAndAnOrphan(t *testing.T) {
	testtier.Gate(t)
	const damaged = 2
	c := start(t, func(cfg *node.Config) {
		cfg.HealInterval, cfg.OrphanInterval = 100*time.Millisecond, 100*time.Millisecond
	})
	objects := map[string][]byte{}
	for i := range 3 {
		key := fmt.Sprint("object-", i)
		objects[key] = uploadWhole(t, c, []int{damaged}, key, uint64(i), 100_000)
	}
	ended := chunksOf(c, 1, "object-0")[0].Attempt.Incarnation()
	c.Must(c.Stop(damaged))
	for _, file := range segments(t, c, damaged) {
		c.Must(os.Remove(file))
	}
	orphan := layout.ChunkID{Attempt: layout.NewAttemptID(ended, 1, 1<<40)}
	onDisk(c, damaged, func(disk *chunkstore.Disk) {
		w, err := disk.Create(t.Context(), orphan, nil)
		c.Must(err)
		c.Must(errors.Join(w.WriteBlock([]byte("left behind")), w.Commit()))
	})
	c.Must(c.Start(damaged))
	c.WaitReady()
	c.Await("the chunks are rebuilt and the orphan is freed", func() error {
		nodes, err := c.Admin(damaged).Nodes(t.Context())
		c.Must(err)
		for _, n := range nodes.Nodes {
			if n.Name == fmt.Sprint("node", damaged) && n.Heal != nil && n.Heal.AuditAgeSeconds > 0 &&
				n.Heal.AllRebuilt >= len(objects) && n.Freed != nil && n.Freed.Chunks > 0 {
				return nil
			}
		}
		return fmt.Errorf("nodes %+v", nodes.Nodes)
	})
	waitUntilWhole(c, 1, objects)
	checkAll(t, c, testrand.New(t), 1, objects)
	var live []layout.ChunkID
	for key := range objects {
		live = append(live, chunksOf(c, 1, key)...)
	}
	left := stored(c)
	for _, id := range live {
		if !left[id] {
			t.Errorf("chunk %s is gone", id)
		}
	}
	if left[orphan] {
		t.Error("the orphan is still there")
	}
}
