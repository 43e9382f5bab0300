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

// fsm implements raft.FSM. It passes committed entries to the state machine, which stores its state as rows
// (key-value pairs) in Pebble. It then publishes the applied index, the registry time (the clock that log entries
// carry) and the topology (nodes, drives and placement groups). Raft calls fsm from one goroutine. The published
// values may be read from any goroutine.
type fsm struct {
	ctx     context.Context //nolint:containedctx // the registry's context; cancels a snapshot in progress
	state   *snapshot.State
	machine *catalog.Machine
	fail    func(error) // takes the registry out of service; only the first error is kept
	failed  bool
	stopped func() bool // if set, reports whether the registry is out of service
	// if set, is called with the index and term of the last applied entry, before reads that wait for that index
	// continue
	note      func(index, term uint64)
	displaced func(Displaced) // if set, is told about chunks of new parts whose slot moved during the upload; see Config.Displaced
	hub       *objects.Hub    // if set, passes object changes to the callers that listen for them
	archiver  *archiver       // copies the registry into one additional file (see Config.Archive); nil if that is disabled

	changes   atomic.Uint64 // increases whenever commands were applied; see Raft.Changes
	unflushed atomic.Int64  // an upper bound on the bytes of rows written since the last flush

	shortfall  func(Shortfall) // if set; see Config.Shortfall
	installed  func()          // if set; see Config.SnapshotInstalled
	shortfalls atomic.Uint64   // see Raft.Shortfalls

	generations txn.Generations

	applied  progress
	time     atomic.Uint64 // the registry time of the applied state
	version  atomic.Uint32 // the cluster version of the applied state
	expiring atomic.Bool   // true if the rows contain expired ones that are not deleted yet; see Machine.ExpiryBacklog
	topology topologyWatch
	digests  digests
	// membersChanged signals a change of the Raft configuration, or of the roles that operators want members to
	// have.
	membersChanged chan struct{}
	cluster        layout.ClusterID
}

var _ raft.BatchingFSM = (*fsm)(nil)

func openFSM(ctx context.Context, s *snapshot.State, cluster layout.ClusterID, fail func(error)) (*fsm, error) {
	f := &fsm{ctx: ctx, state: s, cluster: cluster, fail: fail, membersChanged: make(chan struct{}, 1)}
	f.digests.wake = make(chan struct{}, 1)
	return f, f.reload()
}

// reload opens the state machine on the current database, at startup and after a snapshot was restored.
func (f *fsm) reload() error {
	m, err := catalog.OpenMachine(f.state.DB())
	if err != nil {
		return err
	}
	if f.machine = m; f.hub != nil {
		f.hub.Attach(m.Machine)
	}
	f.shortfalls.Add(1)
	f.publish()
	if f.installed != nil {
		f.installed()
	}
	return nil
}

// publish makes the applied state visible to readers.
func (f *fsm) publish() {
	at := f.machine.Position()
	changed, membersChanged, displaced := f.machine.TakeChanges()
	f.topology.set(f.cluster, f.machine)
	// Publish the time after the topology. An upload attempt reads this time as its start time, and then reads the
	// topology. With this order, that topology includes every slot move from before the start time. See
	// internal/catalog/topology/DESIGN.md, "Reassigned slots".
	f.time.Store(uint64(at.Time))
	f.version.Store(uint32(at.Version))
	f.expiring.Store(f.machine.ExpiryBacklog())
	if f.note != nil {
		f.note(at.Index, at.Term)
	}
	if changed {
		f.changes.Add(1)
	}
	for _, s := range objects.TakeShortfalls(f.machine.Machine) {
		f.shortfalls.Add(1)
		if f.shortfall != nil {
			f.shortfall(s)
		}
	}
	// Invalidate cached query results before advancing the applied index. Otherwise a read that has waited for
	// that index could get a stale result from the cache.
	f.machine.Publish(&f.generations)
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

// ApplyBatch applies committed entries in order, and normally writes all their changes to the rows in one atomic
// write. After an entry with a TakeDigest command, it writes the changes so far, and starts a new write for the
// remaining entries, because every copy must hash its rows at exactly that entry (see digest.go). ApplyBatch skips
// entries that the rows already include, because Raft replays the log after a restart. The response for each entry
// is a []txn.Result or an error.
//
// If an entry cannot be decoded or the rows cannot be written, the registry goes out of service. Continuing would
// make this copy differ from the others.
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

// applyGuarded calls applyAll. Pebble panics if it cannot write a file, and applyGuarded converts that panic into
// ErrDiskFault.
func (f *fsm) applyGuarded(logs []*raft.Log, answers []any) (err error) {
	defer func() {
		p := recover()
		cause, ok := p.(error)
		if _, bug := p.(runtime.Error); p != nil && (bug || !ok) {
			panic(p)
		}
		if p != nil {
			f.state.MarkFailed()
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
		f.pin() // keep a view of the rows at exactly this index, for the digest
		f.machine.Begin()
	}
	if index == f.machine.Position().Index {
		// nothing is left to write: the last entry was committed above for a digest, or all entries were skipped
		return f.machine.Abandon()
	}
	return f.commit(index, term)
}

func (f *fsm) commit(index, term uint64) error {
	f.unflushed.Add(int64(f.machine.BatchSize()))
	f.generations.BeginChange()
	return f.machine.Commit(index, term)
}

// Rows that were only in memory at a crash must be computed again by replaying their log entries, which takes as
// long as applying those entries originally did. To keep restarts short, rows are flushed to disk once per
// flushInterval, if at least flushLeast bytes were written since the last flush.
const (
	flushInterval = 10 * time.Second
	flushLeast    = 1 << 20
)

// flushRows flushes the rows periodically, starting after a random delay. All nodes write the same rows, so
// without the delay, nodes that were started together would flush and compact at the same time. Every commit would
// then have to wait for a busy node, because no majority could be formed without one.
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
		return f.machine.ApplyBatch(l.Data)
	case raft.LogConfiguration:
		return nil, f.machine.SetServers(l.Data)
	}
	return nil, fmt.Errorf("%w: log entry type %d", codec.ErrMalformed, l.Type)
}

// Snapshot implements raft.FSM. It copies nothing, and only keeps the database open so that Persist can copy the
// rows later. The snapshot may therefore include entries that are applied after this call. That is safe, because
// applied entries are committed, and a node that starts from the snapshot skips the entries that its rows include.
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

// pinned implements raft.FSMSnapshot. It keeps the database open until Raft releases it.
type pinned struct {
	fsm  *fsm
	rows *snapshot.Database
}

// Persist implements raft.FSMSnapshot. The sink always comes from snapshot.Store.
func (s *pinned) Persist(to raft.SnapshotSink) error {
	sink := to.(*snapshot.Sink)
	err := sink.Checkpoint(s.fsm.ctx, s.rows)
	if errors.Is(err, ErrDamaged) || errors.Is(err, ErrDiskFault) {
		s.fsm.fail(err) // a snapshot shares Pebble's table files with the live rows, so the live rows are damaged too
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write snapshot: %w", err), sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (s *pinned) Release() { s.fsm.state.Release(s.rows) }

// Restore implements raft.FSM. It ignores a snapshot that is not newer than the rows, because the rows already
// include all its entries.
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
			f.fail(err) // only a newer release can read the snapshot, so it is useless to let the leader send it again
		}
		if errors.Is(err, ErrOtherHistory) {
			from.Forget() // the snapshot comes from a diverged log; remove it, so that it is not restored at the next start
			f.failed = true
			f.fail(err)
		}
		return fmt.Errorf("restore snapshot: %w", err)
	}
	if err := f.reload(); err != nil {
		f.failed = true // apply no more entries, because f.machine still refers to the database that was replaced
		f.fail(err)
		return err
	}
	return nil
}

// checkEntry returns an error if a command entry is not an intact batch of commands.
func checkEntry(l *raft.Log) error {
	if l.Type != raft.LogCommand {
		return nil
	}
	if err := txn.CheckBatch(l.Data); err != nil {
		return fmt.Errorf("log entry %d, term %d: %w", l.Index, l.Term, err)
	}
	return nil
}
