package metadata

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/partstore/partstore/metadata/internal/catalog"
)

// abortOne creates and aborts an upload in bucket "b", which adds one entry to the bucket's change feed.
func abortOne(t *testing.T, r *Raft, origin Origin) {
	t.Helper()
	if err := r.AbortUpload(WithOrigin(t.Context(), origin), newUpload(t, r, "b", "k")); err != nil {
		t.Fatal(err)
	}
}

// raiseUnasked raises the cluster version without first raising the members' minimum versions.
func raiseUnasked(t *testing.T, r *Raft, v Version) {
	t.Helper()
	members, err := r.Members(t.Context())
	raise, err2 := catalog.EncodeCommand(&catalog.RaiseVersion{To: v, Members: members.Version})
	_, err3 := r.proposeBatch(txn.CommandBatch{Commands: [][]byte{raise.Command}})
	if err := errors.Join(err, err2, err3); err != nil {
		t.Fatal(err)
	}
}

// In a two-node cluster, a feed entry is not delivered until both nodes have it. An entry that only the voter has
// would be lost with its drive, and its sequence number would be used again. After such a loss, the recovered
// registry has paused its feed consumers.
func TestFeedEntriesWaitForTheOtherCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, voter, other := pair(t, 1)
		raiseUnasked(t, voter.Raft, Version7)
		w.within(time.Minute, "version", func() bool { return other.Knows(Version7) })
		ref := newUpload(t, voter, "b", "unacknowledged")
		if err := other.Subscribe(t.Context(), "b", ConsumerNotification, []byte{SubscriptionForm}, []Subscription{{Target: "hook"}}); err != nil {
			t.Fatal(err)
		}
		listener, origin := other.Listen("b"), Origin{User: "usr-1", Address: "192.0.2.1", RequestID: "1"}
		abortOne(t, other.Raft, origin)
		heard := <-listener.C
		consumers, err := voter.Consumers()
		if err != nil || len(consumers) != 1 {
			t.Fatalf("Consumers = %+v, %v", consumers, err)
		}
		id := consumers[0].ConsumerID
		if entries, err := voter.FeedEntries(t.Context(), id, 0, 10); err != nil || len(entries) != 1 || entries[0] != heard || heard.Origin != origin {
			t.Errorf("FeedEntries = %+v, %v; the listener got %+v", entries, err, heard)
		}

		w.crash(other, 0, 0, 0)
		if e, open := <-listener.C; open {
			t.Errorf("the listener of a stopped node got %+v", e)
		}
		if err := voter.AbortUpload(t.Context(), ref); !errors.Is(err, ErrOneCopy) {
			t.Errorf("AbortUpload = %v, want ErrOneCopy", err)
		}
		if entries, err := voter.FeedEntries(t.Context(), id, heard.Seq, 10); !errors.Is(err, ErrOneCopy) || len(entries) > 0 {
			t.Errorf("FeedEntries = %+v, %v; want ErrOneCopy", entries, err)
		}

		w.crash(voter, 0, 0, 0)
		next, restored := w.recoverFrom(other.node)
		if status, err := restored.FeedStatus(); err != nil || len(status) != 1 || !status[0].Paused || status[0].BacklogEntries != 1 {
			t.Errorf("FeedStatus after a recovery = %+v, %v", status, err)
		}
		next.close()
		w.close()
	})
}

// A node that installs a snapshot skips changes, so it closes its listeners. Listeners that are created afterwards
// must work.
func TestASnapshotClosesListeners(t *testing.T) {
	t.Parallel()
	var installed atomic.Bool
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.SnapshotInstalled = func() { installed.Store(true) }
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 10, 1, 10*time.Millisecond
	})
	leader := c.nodes[0]
	setUpRegistry(t, leader)
	testwait.Until(t, "a truncated log", func() bool {
		abortOne(t, leader.Raft, Origin{})
		return leader.journal.Log.First() > 10
	})
	behind := c.add()
	listener := behind.Listen("")
	if err := leader.AddMember(t.Context(), behind.id, 1); err != nil {
		t.Fatal(err)
	}
	if e, open := <-listener.C; open {
		t.Fatalf("got %+v, want the listener to be closed", e)
	}
	testwait.Until(t, "the member has caught up, which may take a second snapshot", func() bool {
		_, err := behind.Bucket(t.Context(), "b")
		return err == nil
	})
	testwait.Until(t, "SnapshotInstalled is called", installed.Load)
	listener = behind.Listen("b")
	defer listener.Close()
	abortOne(t, leader.Raft, Origin{})
	if e := <-listener.C; e.Type != ChangeAbort {
		t.Errorf("got %+v, want an abort", e)
	}
}
