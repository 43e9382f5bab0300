package metadata

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/link"
)

// slowVote is a file system on which the first write to the vote file takes a second.
type slowVote struct{ vfs.FS }

func (s slowVote) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := s.FS.OpenReadWrite(name, c, o...)
	if err == nil && filepath.Base(name) == journal.VoteName {
		f = &slowFile{File: f}
	}
	return f, err
}

type slowFile struct {
	vfs.File
	once sync.Once
}

func (f *slowFile) WriteAt(b []byte, at int64) (int, error) {
	f.once.Do(func() { time.Sleep(time.Second) })
	return f.File.WriteAt(b, at)
}

// A heartbeat makes a node store a new term. During that slow write, the leader of the previous term sends
// entries. The node must end up in the new term.
func TestAHeartbeatsTermIsNotTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.tune = func(c *Config) { c.fs = slowVote{c.fs} }
		n := w.add()
		leaders, header := w.outsider(n)
		to := codec.Server{Node: n.id, Generation: 1}
		var sent sync.WaitGroup
		for _, args := range []*raft.AppendEntriesRequest{
			{RPCHeader: header, Term: 2},
			{RPCHeader: header, Term: 1, PrevLogEntry: 1, PrevLogTerm: 1},
		} {
			sent.Go(func() {
				if err := leaders.AppendEntries(to.ID(), to.Address(), args, &raft.AppendEntriesResponse{}); err != nil {
					t.Errorf("AppendEntries of term %d: %v", args.Term, err)
				}
			})
			time.Sleep(100 * time.Millisecond)
		}
		sent.Wait()
		if term := n.up().raft.CurrentTerm(); term != 2 {
			t.Errorf("the term is %d after a heartbeat of term 2", term)
		}
		_ = leaders.Close()
		w.close()
	})
}

// A deposed leader can send entries that its successor wrote into its log, in a request of its own older term. A
// node that has not heard from the new leader must not store them.
func TestEntriesOfALaterTermAreNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		n := w.add()
		leader, header := w.outsider(n)
		to := codec.Server{Node: n.id, Generation: 1}
		send := func(term uint64, entries ...*raft.Log) error {
			return leader.AppendEntries(to.ID(), to.Address(), &raft.AppendEntriesRequest{RPCHeader: header, Term: term, Entries: entries}, &raft.AppendEntriesResponse{})
		}
		own := &raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}
		later := &raft.Log{Index: 2, Term: 2, Type: raft.LogNoop}
		putIntoEnvelopes(t, own, later)
		if err := send(1, own, later); err == nil || !strings.Contains(err.Error(), link.ErrLaterTerm.Error()) {
			t.Errorf("entries of terms 1 and 2 in term 1: %v, want %v", err, link.ErrLaterTerm)
		}
		if last := n.up().raft.LastIndex(); last != 0 {
			t.Errorf("the log goes to %d after they were refused", last)
		}
		if err := send(2, own, later); err != nil || n.up().raft.LastIndex() != 2 {
			t.Errorf("entries of terms 1 and 2 in term 2: %v, and the log goes to %d", err, n.up().raft.LastIndex())
		}
		_ = leader.Close()
		w.close()
	})
}

// putIntoEnvelopes adds the checksum envelopes that a leader's journal adds when it stores entries.
func putIntoEnvelopes(t *testing.T, entries ...*raft.Log) {
	t.Helper()
	d := newVirtualDisk(rand.New(rand.NewPCG(1, 1)))
	files := Config{Dir: "leader", fs: d.fs, openLog: d.openLog}.journal()
	files.Covered = func() uint64 { return 0 }
	if err := journal.Format(files); err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(files)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(j.Log.StoreLogs(entries), j.Close()); err != nil {
		t.Fatal(err)
	}
}

// outsider returns the transport of a host that is not a member, and the header for its requests. The node met
// accepts its messages without first asking it for marks.
func (w *world) outsider(met *virtualNode) (*link.Transport, raft.RPCHeader) {
	h := w.net.host(layout.NewNodeID())
	self := codec.Server{Node: h.node, Generation: 1}
	met.up().admission.verified.Store(self, nil)
	return link.New(w.t.Context(), link.Config{
		Servers: func() []raft.Server { return nil },
		Self:    codec.Owner{Cluster: w.id, Server: self}, Layer: virtualStreams{w.net, h}, Logger: newRaftLogger(testLogger()),
		Meet:         func(codec.Server) error { return nil },
		Committed:    func() uint64 { return 0 },
		ReplicatesTo: func(uint64, raft.ServerID) bool { return false },
		Stuck:        func() bool { return false },
		Tolerates:    func(raft.ServerID, uint64) bool { return false },
		Heard:        func(raft.ServerID, uint64) {},
		Stored:       func(raft.ServerID, uint64, uint64) {},
	}), raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("leader"), Addr: []byte("leader")}
}
