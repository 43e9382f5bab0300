package metadata

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/link"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// Raft is one node's copy of the registry. All methods may be called at any
// time from any goroutine.
//
// Those with a context are linearizable on every node unless they say otherwise:
// their effect or answer lies at one instant between call and return. They wait out
// elections until ctx ends or the configured deadline (default 5 s) passes, then
// return an error wrapping ErrUnavailable; a write that ends so may still take effect.
type Raft struct {
	*catalog.Catalog // commands and queries: buckets, objects, users, placement

	cfg  Config
	self codec.Server
	log  *slog.Logger

	raft      *raft.Raft
	started   chan struct{} // closed when raft is set
	transport *link.Transport
	journal   *journal.Journal
	entries   raft.LogStore // the log as Raft reads it
	state     *snapshot.State
	space     *space
	pace      pace // of the log
	patience  *patience
	fsm       *fsm
	snapshots *snapshot.Store
	mirroring mirroring
	resyncs   resyncs

	lead       leadership
	idle       idleness
	local      *packer         // leader: commands of this node and of followers, into the log
	remote     *packer         // follower: commands of this node, to the leader
	confirms   *rounds[uint64] // leader: read indexes
	fetches    *rounds[uint64] // follower: read indexes, from the leader
	contacts   contacts
	marks      *marks
	floor      floor
	admission  admission
	callNumber atomic.Uint64
	futures    futures
	synced     atomic.Int64 // 1 + cfg.elapsed of a time whose every change the rows have; 0: none

	ctx     context.Context // ends when Close begins or the registry fails
	cancel  context.CancelCauseFunc
	workers sync.WaitGroup
	close   func() error
}

// Open takes up the registry in cfg.Dir, or an empty one that waits to be
// bootstrapped or added to a cluster.
func Open(cfg Config) (_ *Raft, err error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("registry config: %w", err)
	}
	r := newRaft(cfg)
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("open registry: %w", disk.OpenFault(txn.NewerError(snapshot.RowsError(err)))), r.Close())
		}
	}()
	if err := r.openCopy(); err != nil {
		return nil, err
	}
	if err := r.checkLogEnd(); err != nil {
		return nil, err
	}
	r.openArchive()
	if err := r.start(); err != nil {
		return nil, err
	}
	r.work()
	return r, nil
}

func newRaft(cfg Config) *Raft {
	r := &Raft{cfg: cfg, self: cfg.owner().Server, log: cfg.Logger.With("component", "registry"), started: make(chan struct{})}
	r.Catalog = catalog.New(replica{r})
	r.patience = newPatience(cfg.HeartbeatTimeout)
	r.lead.changing, r.lead.deposed = make(chan struct{}, 1), make(chan uint64)
	r.idle.wake = make(chan struct{}, 1)
	r.admission.open = make(chan struct{})
	r.mirroring.look = make(chan struct{}, 1)
	r.ctx, r.cancel = context.WithCancelCause(context.Background())
	r.close = sync.OnceValue(r.shutdown)
	return r
}

// openCopy opens all files and makes sure that they fit each other.
func (r *Raft) openCopy() (err error) {
	cfg := r.cfg
	if err := journal.Format(cfg.journal()); err != nil {
		return err
	}
	r.space = openSpace(cfg)
	cfg.Logger = r.log
	if r.state, err = snapshot.OpenState(cfg.rows(r.space.wrap(cfg.fs), r.fail)); err != nil {
		return err
	}
	if r.fsm, err = openFSM(r.ctx, r.state, cfg.Cluster, r.fail); err != nil {
		return err
	}
	r.fsm.displaced, r.fsm.hub = cfg.Displaced, catalog.HubOf(r.Catalog)
	r.fsm.hub.Attach(r.fsm.machine.Machine)
	r.fsm.stopped = func() bool { return r.ctx.Err() != nil && r.failure() != nil }
	if r.marks, err = openMarks(cfg.fs, cfg.Dir, cfg.Cluster); err != nil {
		return err
	}
	taken := cfg.snapshots()
	taken.Stalled = func() { r.transport.HangUp() }
	if r.snapshots, err = snapshot.OpenStore(taken); err != nil {
		return err
	}
	files := cfg.journal()
	files.Covered, files.Fail = r.snapshots.Claim, r.fail
	if r.journal, err = journal.Open(files); err != nil {
		return err
	}
	if err := r.learnFromMirrors(); err != nil {
		return err
	}
	return r.settle()
}

// start makes Raft itself.
func (r *Raft) start() error {
	if err := r.witnessRows(); err != nil {
		return err
	}
	r.admission.opened = r.fsm.applied.load()
	entries, err := raft.NewLogCache(256, dutyLog{r.journal.Log, r.space, &r.pace, r.fail, r.observe})
	if err != nil {
		return err
	}
	r.entries = entries
	r.transport = link.New(r.ctx, r.link())
	r.raft, err = raft.NewRaft(r.raftConfig(), r.fsm, entries, admittedVotes{r.journal.Votes, r}, r.snapshots, r.transport)
	if err != nil {
		return errors.Join(err, r.transport.Close())
	}
	err = r.failure() // damage Raft met while it started
	close(r.started)
	return err
}

// link is what Raft's transport asks of this node and tells it.
func (r *Raft) link() link.Config {
	return link.Config{
		Self:      r.cfg.owner(),
		Layer:     r.cfg.Raft,
		Logger:    newRaftLogger(r.cfg.Logger),
		Meet:      r.meetSoon,
		Admitted:  r.admission.open,
		Servers:   r.latestServers,
		Committed: r.commitIndex,
		BringsUp:  r.bringsUp,
		Stuck:     r.stuck,
		Tolerates: r.patience.tolerates,
		Interval:  r.cfg.HeartbeatTimeout / 5,
		InTerm:    r.journal.Votes.InTerm,
		Check:     r.checkTwins,
		Electable: r.checkCandidate,
		Heard:     r.patience.hear,
		Sending:   r.resyncs.begin,
		Stored: func(member raft.ServerID, index, term uint64) {
			r.lead.elsewhere.note(index, term)
			r.marks.note(codec.ServerOf(member), min(index, r.commitIndex()), term)
		},
	}
}

// checkTwins takes this node out of service if a leader sends other entries of the same
// index and term than it has.
func (r *Raft) checkTwins(entries []*raft.Log) error {
	err := r.journal.Log.CheckTwins(entries)
	if err != nil {
		r.fail(err)
	}
	return err
}

// every calls do at intervals until the registry ends.
func (r *Raft) every(interval time.Duration, do func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-tick.C:
			do()
		}
	}
}

func (r *Raft) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = r.self.ID()
	c.HeartbeatTimeout = r.libraryTimeout(r.cfg.HeartbeatTimeout)
	c.ElectionTimeout = c.HeartbeatTimeout
	c.LeaderLeaseTimeout = c.HeartbeatTimeout
	c.CommitTimeout = max(r.cfg.HeartbeatTimeout/4, time.Millisecond) // retries and catch-up; spreadCommits announces commits sooner
	c.MaxAppendEntries = link.MaxEntries
	c.SnapshotThreshold = r.cfg.SnapshotEntries
	c.SnapshotInterval = r.cfg.SnapshotInterval
	c.TrailingLogs = r.cfg.TrailingEntries
	c.NoSnapshotRestoreOnStart = true // the rows outlive the process; see settle
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	c.Logger = newRaftLogger(r.cfg.Logger)
	return c
}

// work starts everything that runs until Close.
func (r *Raft) work() {
	// A single server has no round trip for a second pack to overlap. That pack would only wait
	// for the log, and make the commands behind it wait for one more append.
	r.local = newPacker(r.ctx, &r.workers, r.isOnlyServer, &r.pace, r.flushToLog)
	r.remote = newPacker(r.ctx, &r.workers, func() bool { return false }, &r.pace, r.flushToLeader)
	r.confirms = newRounds(r.ctx, &r.workers, r.confirmReadIndex)
	r.fetches = newRounds(r.ctx, &r.workers, r.fetchReadIndex)
	r.workers.Go(r.watchLeader)
	r.workers.Go(r.leadWhileElected)
	r.workers.Go(r.spreadCommits)
	r.workers.Go(r.tendElections)
	r.workers.Go(r.standWhenDeposed)
	r.workers.Go(r.tendMembers)
	r.workers.Go(r.watchConnectivity)
	r.workers.Go(r.callRoll)
	r.workers.Go(r.keepMarks)
	r.workers.Go(r.keepMirror)
	r.workers.Go(r.keepArchive)
	r.workers.Go(r.flushRows)
	r.workers.Go(r.keepIndex)
	r.workers.Go(r.tendAudits)
	r.workers.Go(r.digestWhileOpen)
	r.workers.Go(r.watchSpace)
	r.workers.Go(r.leaveWhenFailed)
	r.workers.Go(r.closeListeners)
	r.workers.Go(r.replaceDamagedSnapshots)
}

// witnessRows has the log remember what this copy has applied, once the rows
// have that again.
func (r *Raft) witnessRows() error {
	if err := r.fsm.catchUp(r.journal.Log); err != nil {
		return err
	}
	r.fsm.note = func(index, term uint64) {
		if err := r.journal.Log.NoteApplied(index, term); err != nil {
			r.fail(err)
		}
	}
	r.fsm.publish()
	return nil
}

// Run returns nil once ctx ends, or the reason once this node's registry is
// out of service: its copy of the log or of the state is damaged (ErrDamaged)
// or the disk failed (ErrDiskFault). A damaged copy must be replaced by an empty
// one of the next generation; after a fault of the disk, see Renew.
func (r *Raft) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-r.ctx.Done():
		return r.failure()
	}
}

// errClosed is why operations end after Close.
var errClosed = errors.New("registry closed")

// fail takes this node's registry out of service. It keeps the process from
// answering anything and from leading; the data stays as it is for a look.
func (r *Raft) fail(err error) {
	err = disk.Fault(err)
	if r.ctx.Err() == nil {
		r.log.Error("the registry on this node is out of service", "err", err)
	}
	r.cancel(fmt.Errorf("registry out of service: %w", err))
}

// leaveWhenFailed keeps a node that is out of service from leading or voting.
func (r *Raft) leaveWhenFailed() {
	<-r.ctx.Done()
	if r.failure() != nil {
		r.drainFutures()
		r.raft.Shutdown() // Close waits for it
	}
}

// closeListeners ends all listeners when the registry closes or fails.
func (r *Raft) closeListeners() {
	<-r.ctx.Done()
	r.fsm.hub.Close()
}

// drainFutures lets Raft answer what it was asked, for it does not once it is
// told to shut down. A leader that is cut off steps down by then.
func (r *Raft) drainFutures() { r.futures.drain(r.cfg.HeartbeatTimeout + r.patience.now()) }

// failure is why this node's registry is out of service, or nil.
func (r *Raft) failure() error {
	if err := context.Cause(r.ctx); err != nil && !errors.Is(err, errClosed) {
		return err
	}
	return nil
}

// Close ends all operations, which return ErrUnavailable, and releases the
// directory. It may be called twice.
func (r *Raft) Close() error { return r.close() }

func (r *Raft) shutdown() error {
	if r.hasStarted() {
		r.recordIdleTime(r.ctx, min(maxIdleLag, layout.RegistryTime(r.cfg.TickInterval.Milliseconds()))) // idle time counts towards compliance retention
	}
	r.cancel(errClosed)
	r.workers.Wait()
	var errs []error
	if r.raft != nil {
		r.drainFutures()
		// Closing the transport first ends calls in flight, which Shutdown
		// would wait for.
		errs = append(errs, r.transport.Close(), r.endRaft())
	} else if r.cfg.Raft != nil {
		errs = append(errs, r.cfg.Raft.Close())
	}
	if m := r.mirroring.now; m != nil {
		r.closeSoon(m)
	}
	if r.fsm != nil {
		r.fsm.archiver.close()
	}
	if r.journal != nil {
		errs = append(errs, r.journal.Close())
	}
	if r.marks != nil {
		r.saveMarks(nil)
		errs = append(errs, r.marks.close())
	}
	if r.state != nil {
		errs = append(errs, r.state.Close())
	}
	if r.space != nil {
		r.space.giveUpSpares() // the ballast stays for the next start, if there is one
		if r.failure() != nil {
			r.space.giveUpBallast()
		}
	}
	return errors.Join(errs...)
}

// endPatience bounds the wait for a goroutine that may never end.
const endPatience = 3 * time.Second

// endRaft waits for Raft's goroutines. That of the rows waits for ever if Pebble
// gave up while it made room for what it was to apply; it is left behind, for it
// does no more.
func (r *Raft) endRaft() error {
	ended := make(chan error, 1)
	go func() { ended <- r.raft.Shutdown().Error() }()
	var patience <-chan time.Time // none while rows can be written
	if r.state.GaveUp() {
		patience = time.After(endPatience)
	}
	select {
	case err := <-ended:
		return err
	case <-patience:
		r.log.Error("closed the registry while a write to its database is still blocked")
		return nil
	}
}

// Now returns a registry time that has passed on every node that could decide
// about it: an attempt that begins with it is never ahead of the registry. It
// may lag by TickInterval, and more on a node that is cut off or Idle; see
// AttemptTime and RunningTime.
func (r *Raft) Now() layout.RegistryTime { return layout.RegistryTime(r.fsm.time.Load()) }
