package metadata

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// fsm feeds the log to the state machine and publishes how far it got. Raft
// calls it from one goroutine; the published values may be read by anybody.
type fsm struct {
	ctx       context.Context //nolint:containedctx // of the registry; ends snapshots that cannot
	state     *snapshot.State
	machine   *catalog.Machine
	fail      func(error) // takes the registry out of service; the first call counts
	failed    bool
	stopped   func() bool              // true once the registry is out of service; nil: never
	note      func(index, term uint64) // hears what was applied before anybody sees it; nil: nobody does
	displaced func(Displaced)          // see Config
	hub       *objects.Hub             // gets the changes for listeners; nil: nobody does
	archiver  *archiver                // nil: the registry keeps no archive

	changes   atomic.Uint64 // see Raft.Changes
	unflushed atomic.Int64  // bytes of rows that were written since they were last flushed, at most

	generations txn.Generations

	applied  progress
	time     atomic.Uint64 // registry time of the applied state
	version  atomic.Uint32 // Version of the cluster there
	expiring atomic.Bool   // see Machine.ExpiryBacklog
	topology topologyWatch
	digests  digests
	// membersChanged holds a token after wishes or Raft's configuration changed.
	membersChanged chan struct{}
	cluster        layout.ClusterID
}

var _ raft.BatchingFSM = (*fsm)(nil)

func openFSM(ctx context.Context, s *snapshot.State, cluster layout.ClusterID, fail func(error)) (*fsm, error) {
	f := &fsm{ctx: ctx, state: s, cluster: cluster, fail: fail, membersChanged: make(chan struct{}, 1)}
	f.digests.wake = make(chan struct{}, 1)
	return f, f.reload()
}

// reload takes over the rows the state now has.
func (f *fsm) reload() error {
	m, err := catalog.OpenMachine(f.state.DB())
	if err != nil {
		return err
	}
	if f.machine = m; f.hub != nil {
		f.hub.Attach(m.Machine)
	}
	f.publish()
	return nil
}

// publish lets readers see what was committed.
func (f *fsm) publish() {
	at := f.machine.Position()
	changed, membersChanged, displaced := f.machine.TakeChanges()
	f.topology.set(f.cluster, f.machine)
	f.time.Store(uint64(at.Time)) // after the topology: see internal/catalog/topology/DESIGN.md, "Reassigned slots"
	f.version.Store(uint32(at.Version))
	f.expiring.Store(f.machine.ExpiryBacklog())
	if f.note != nil {
		f.note(at.Index, at.Term)
	}
	if changed {
		f.changes.Add(1)
	}
	f.machine.Publish(&f.generations) // before the index: a read that waited for it must miss the caches
	f.applied.advance(at.Index)
	if f.displaced != nil {
		for _, d := range displaced {
			f.displaced(d)
		}
	}
	if membersChanged {
		tick.Wake(f.membersChanged)
	}
}

// Apply implements raft.FSM; Raft uses ApplyBatch instead.
func (f *fsm) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies committed entries in order, all or none of those between
// two digests. An entry that is already in the rows (the log is replayed after a restart) is skipped. The
// answer to an entry is its []result, or an error.
//
// An entry that cannot be decoded or a state that cannot be written stops this
// copy for good: going on would make it differ from the others.
func (f *fsm) ApplyBatch(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	if f.failed || f.stopped != nil && f.stopped() {
		for i := range answers {
			answers[i] = ErrUnavailable
		}
		return answers
	}
	before := f.machine.Position().Index
	if err := f.applyGuarded(logs, answers); err != nil {
		err = txn.NewerError(snapshot.RowsError(err))
		f.failed = true
		f.fail(err)
		for i := range answers {
			answers[i] = err
		}
		return answers
	}
	f.publish()
	f.archiver.add(before, logs)
	return answers
}

// applyGuarded is applyAll without the panics by which Pebble says that a file
// could not be written.
func (f *fsm) applyGuarded(logs []*raft.Log, answers []any) (err error) {
	defer func() {
		p := recover()
		cause, ok := p.(error)
		if _, bug := p.(runtime.Error); p != nil && (bug || !ok) {
			panic(p)
		}
		if p != nil {
			f.state.GiveUp()
			err = fmt.Errorf("%w: rows: %w", ErrDiskFault, cause)
		}
	}()
	return f.applyAll(logs, answers)
}

func (f *fsm) applyAll(logs []*raft.Log, answers []any) error {
	f.machine.Begin()
	index, term := f.machine.Position().Index, f.machine.Position().Term
	for i, l := range logs {
		if l.Index <= index {
			continue
		}
		results, err := f.applyOne(l)
		if err != nil {
			return errors.Join(fmt.Errorf("log entry %d, term %d: %w", l.Index, l.Term, err), f.machine.Abandon())
		}
		answers[i], index, term = results, l.Index, l.Term
		if !f.machine.DigestDue() {
			continue
		}
		if err := f.commit(index, term); err != nil {
			return err
		}
		f.pin() // the rows of exactly this index, whatever the batches of the others
		f.machine.Begin()
	}
	if index == f.machine.Position().Index {
		return f.machine.Abandon() // nothing is left, or it was a replay of what the rows already have
	}
	return f.commit(index, term)
}

func (f *fsm) commit(index, term uint64) error {
	f.unflushed.Add(int64(f.machine.BatchSize()))
	f.generations.BeginChange()
	return f.machine.Commit(index, term)
}

// What is only in memory takes a process that was killed as long again as it took before: it is
// decided anew from the log. So rows go to disk flushInterval after they were written, unless
// they are few.
const (
	flushInterval = 10 * time.Second
	flushLeast    = 1 << 20
)

// flushRows begins at a time of its own. Copies have the same rows, and those that were started
// together would all compact them at once, so that no majority is spared.
func (r *Raft) flushRows() {
	for pause := rand.N(flushInterval); tick.Sleep(r.ctx, pause) == nil; pause = flushInterval {
		if r.fsm.unflushed.Load() >= flushLeast {
			r.fsm.unflushed.Store(0)
			r.state.Flush()
		}
	}
}

func (f *fsm) applyOne(l *raft.Log) ([]txn.Result, error) {
	switch l.Type {
	case raft.LogCommand:
		return f.machine.ApplyPack(l.Data)
	case raft.LogConfiguration:
		return nil, f.machine.SetServers(l.Data)
	}
	return nil, fmt.Errorf("%w: log entry type %d", codec.ErrMalformed, l.Type)
}

// Snapshot implements raft.FSM. Nothing is done before Persist: a snapshot may
// have later rows than those of this moment, for what is applied is committed,
// and whoever starts from it skips what it has.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if f.failed {
		return nil, ErrUnavailable
	}
	g, ok := f.state.Acquire()
	if !ok {
		return nil, errClosed
	}
	return &pinned{fsm: f, rows: g}, nil
}

// pinned are the rows of a snapshot that is yet to be made.
type pinned struct {
	fsm  *fsm
	rows *snapshot.Database
}

// Persist implements raft.FSMSnapshot. The sink is one of our store.
func (s *pinned) Persist(to raft.SnapshotSink) error {
	sink := to.(*snapshot.Sink)
	err := sink.Checkpoint(s.fsm.ctx, s.rows)
	if errors.Is(err, ErrDamaged) {
		s.fsm.fail(err) // the tables are those of the rows
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write snapshot: %w", err), sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (s *pinned) Release() { s.fsm.state.Release(s.rows) }

// Restore implements raft.FSM. A snapshot that is older than the rows is left
// alone: the rows already include it.
func (f *fsm) Restore(r io.ReadCloser) error {
	defer r.Close()
	for {
		outer, ok := r.(raft.ReadCloserWrapper)
		if !ok {
			break
		}
		r = outer.WrappedReadCloser()
	}
	return f.restore(r.(*snapshot.Reader))
}

func (f *fsm) restore(from *snapshot.Reader) error {
	if from.Index() <= f.machine.Position().Index {
		return nil
	}
	f.generations.BeginChange()
	if err := f.state.Restore(from); err != nil {
		err = txn.NewerError(err)
		if errors.Is(err, ErrNewer) {
			f.fail(err) // the leader has no other
		}
		if errors.Is(err, ErrOtherHistory) {
			from.Forget() // or the next start would begin with it
			f.failed = true
			f.fail(err)
		}
		return fmt.Errorf("restore snapshot: %w", err)
	}
	if err := f.reload(); err != nil {
		f.failed = true // the machine is still that of the old rows
		f.fail(err)
		return err
	}
	return nil
}

// checkEntry refuses damaged packs.
func checkEntry(l *raft.Log) error {
	if l.Type != raft.LogCommand {
		return nil
	}
	if err := txn.CheckPack(l.Data); err != nil {
		return fmt.Errorf("log entry %d, term %d: %w", l.Index, l.Term, err)
	}
	return nil
}
