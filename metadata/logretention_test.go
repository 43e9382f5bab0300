package metadata

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/catalog"
)

func TestTheLogIsKeptWhileASnapshotIsSent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 5, 2, time.Hour })
	n := c.nodes[0]
	setUpRegistry(t, n)
	trailing := func() uint64 { return n.raft.ReloadableConfig().TrailingLogs }
	compact := func(entries int) (length uint64) {
		for range entries {
			newUpload(t, n, "b", "k")
		}
		n.reloadTimeouts()
		if err := n.await(t.Context(), func() raft.Future { return n.raft.Snapshot() }); err != nil {
			t.Fatal(err)
		}
		return n.journal.Log.Last() - n.journal.Log.First() + 1
	}
	end := n.resyncs.begin()
	if length := compact(60); length < 60 {
		t.Errorf("the log has %d entries during a transfer, want all 60", length)
	}
	end(false)
	if length := compact(1); length < 30 || length > 55 {
		t.Errorf("the log has %d entries after one more snapshot, want about 20 fewer", length)
	}
	testwait.Until(t, "the usual log", func() bool { return compact(1) < 10 && trailing() == 2 })

	if err := n.AddMember(t.Context(), c.add().id, 1); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "time for a new member to catch up", func() bool {
		n.resyncs.mu.Lock()
		defer n.resyncs.mu.Unlock()
		return !n.resyncs.until.IsZero()
	})
}

func TestTheLeaderTicksAgainWhileExpiredRowsAreLeft(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) { cfg.TickInterval = time.Hour })
	n := c.nodes[0]
	setUpRegistry(t, n)
	for range 6 { // each command fails, and its result is kept in a row that expires after a day
		p := txn.CommandBatch{Time: n.clock()}
		for range txn.MaxBatchCommands {
			b, err := catalog.EncodeCommand(bucketCommand("b"))
			if err != nil {
				t.Fatal(err)
			}
			p.Commands = append(p.Commands, b.Command)
		}
		if _, err := n.proposeBatch(p); err != nil {
			t.Fatal(err)
		}
	}
	if n.advanceTime() != nil {
		t.Error("an early tick although no row has expired")
	}
	n.lead.mu.Lock()
	n.lead.base += 2 * txn.AttemptLifetime
	n.lead.mu.Unlock()
	for i, want := range []bool{true, true, false, false} { // 1,536 rows, of which each tick deletes 576
		if early := n.advanceTime() != nil; early != want {
			t.Errorf("tick %d asks for an early one: %t, want %t", i, early, want)
		}
	}
}
