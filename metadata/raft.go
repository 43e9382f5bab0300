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

// Raft is one node's copy of the registry. Its methods are safe for concurrent use.
//
// Methods that take a context are linearizable on every node, unless their comment says otherwise. If there is no
// leader, they wait until ctx ends or Config.Timeout passes, and then return an error that wraps ErrUnavailable. A
// write that fails in this way may still take effect.
//
// In this package, the rows are the key-value pairs of the state machine, and the journal is the Raft log together
// with the term and vote. A read index is the commit index that a linearizable read waits for. Registry time is a
// monotonic cluster-wide clock that the leader records in the log.
type Raft struct {
	*catalog.Catalog // commands and queries: buckets, objects, users, placement

	cfg  Config
	self codec.Server
	log  *slog.Logger

	raft      *raft.Raft
	started   chan struct{} // closed once the field raft is set
	transport *link.Transport
	journal   *journal.Journal
	entries   raft.LogStore // the Raft log, wrapped in the cache that Raft reads from
	state     *snapshot.State
	space     *space
	latency   appendLatency // the latency of log appends
	adaptive  *adaptiveTimeout
	fsm       *fsm
	snapshots *snapshot.Store
	mirroring mirroring
	resyncs   resyncs

	lead       leadership
	idle       idleness
	local      *batcher        // on the leader, appends the commands of all nodes to the log
	remote     *batcher        // on a follower, forwards this node's commands to the leader
	confirms   *rounds[uint64] // on the leader, confirms read indexes with the voters
	fetches    *rounds[uint64] // on a follower, requests read indexes from the leader
	contacts   contacts
	marks      *marks
	floor      floor
	admission  admission
	callNumber atomic.Uint64
	futures    futures
	// when the latest successful call of sync began, as the value of cfg.elapsed plus 1; 0 if no call has
	// succeeded yet
	synced atomic.Int64

	ctx     context.Context // ends when Close begins or the registry fails
	cancel  context.CancelCauseFunc
	workers sync.WaitGroup
	close   func() error
}

// Open opens the registry in cfg.Dir. If there is none, Open creates an empty registry, which waits to be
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
	r.adaptive = newAdaptiveTimeout(cfg.HeartbeatTimeout)
	r.lead.changing, r.lead.deposed = make(chan struct{}, 1), make(chan uint64)
	r.idle.wake = make(chan struct{}, 1)
	r.admission.open = make(chan struct{})
	r.mirroring.wake = make(chan struct{}, 1)
	r.ctx, r.cancel = context.WithCancelCause(context.Background())
	r.close = sync.OnceValue(r.shutdown)
	return r
}

// openCopy opens the rows, snapshots and journal, and makes them consistent with each other. It does not start
// Raft.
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
	r.fsm.shortfall, r.fsm.installed = cfg.Shortfall, cfg.SnapshotInstalled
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
	files.Covered, files.Fail = r.snapshots.HighestIndex, r.fail
	files.Storing = r.sendEarly
	if r.journal, err = journal.Open(files); err != nil {
		return err
	}
	if err := r.learnFromMirrors(); err != nil {
		return err
	}
	return r.reconcileCopy()
}

// start starts the transport and the Raft library.
func (r *Raft) start() error {
	if err := r.witnessRows(); err != nil {
		return err
	}
	r.admission.opened = r.fsm.applied.load()
	entries, err := raft.NewLogCache(256, guardedLog{r.journal.Log, r.space, &r.latency, r.fail, r.observe})
	if err != nil {
		return err
	}
	r.entries = entries
	r.transport = link.New(r.ctx, r.link())
	r.raft, err = raft.NewRaft(r.raftConfig(), r.fsm, entries, admittedVotes{r.journal.Votes, r}, r.snapshots, r.transport)
	if err != nil {
		return errors.Join(err, r.transport.Close())
	}
	err = r.failure() // Raft may have found damage while it started
	close(r.started)
	return err
}

// link returns the configuration of Raft's transport, which consists mostly of callbacks into this node.
func (r *Raft) link() link.Config {
	return link.Config{
		Self:         r.cfg.owner(),
		Layer:        r.cfg.Raft,
		Logger:       newRaftLogger(r.cfg.Logger),
		Meet:         r.verifyWithPeerTimeout,
		Admitted:     r.admission.open,
		Servers:      r.latestServers,
		Committed:    r.commitIndex,
		ReplicatesTo: r.replicatesTo,
		Stuck:        r.silenced,
		MayCampaign:  r.checkCampaign,
		Tolerates:    r.tolerates,
		AllowForLoad: r.allowForLoad,
		Interval:     r.cfg.HeartbeatTimeout / 5,
		InTerm:       r.journal.Votes.InTerm,
		Check:        r.checkConflictingEntries,
		Electable:    r.checkCandidate,
		Heard:        r.adaptive.hear,
		Sending:      r.resyncs.begin,
		Stored: func(member raft.ServerID, index, term uint64) {
			r.lead.secondCopy.note(index, term)
			r.marks.note(codec.ServerOf(member), min(index, r.commitIndex()), term)
		},
	}
}

// checkConflictingEntries takes the registry out of service if a leader sends an entry that differs from the local
// entry with the same index and term. That means that the metadata has diverged (see diverged.go).
func (r *Raft) checkConflictingEntries(entries []*raft.Log) error {
	err := r.journal.Log.CheckConflicts(entries)
	if err != nil {
		r.fail(err)
	}
	return err
}

// every calls the given function once per interval, until the registry closes or fails.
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
	// here this only sets how often the library retries replication and resumes it for a lagging follower;
	// spreadCommits tells followers about commits without waiting for it
	c.CommitTimeout = max(r.cfg.HeartbeatTimeout/4, time.Millisecond)
	c.MaxAppendEntries = link.MaxEntries
	c.SnapshotThreshold = r.cfg.SnapshotEntries
	c.SnapshotInterval = r.cfg.SnapshotInterval
	c.TrailingLogs = r.cfg.TrailingEntries
	c.NoSnapshotRestoreOnStart = true // the rows persist across restarts; reconcileCopy restores a snapshot if needed
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	c.Logger = newRaftLogger(r.cfg.Logger)
	return c
}

// work starts the background goroutines, which run until Close.
func (r *Raft) work() {
	// In a single-node cluster, r.local keeps only one batch in flight. With several nodes, a second batch is
	// useful, because it can be written while the first waits for the network. On a single node, a second batch
	// would only wait until the first has been written. Commands that arrive during that wait would be too late
	// for the second batch, and would have to wait for a third.
	r.local = newBatcher(r.ctx, &r.workers, r.isOnlyServer, &r.latency, r.flushToLog)
	r.remote = newBatcher(r.ctx, &r.workers, func() bool { return false }, &r.latency, r.flushToLeader)
	r.confirms = newRounds(r.ctx, &r.workers, r.confirmReadIndex)
	r.fetches = newRounds(r.ctx, &r.workers, r.fetchReadIndex)
	r.workers.Go(r.watchLeader)
	r.workers.Go(r.leadWhileElected)
	r.workers.Go(r.spreadCommits)
	r.workers.Go(r.watchElections)
	r.workers.Go(r.campaignWhenDeposed)
	r.workers.Go(r.reconcileMembers)
	r.workers.Go(r.watchConnectivity)
	r.workers.Go(r.watchLeaderDisk)
	r.workers.Go(r.watchLeaderNetwork)
	r.workers.Go(r.runAdmission)
	r.workers.Go(r.keepMarks)
	r.workers.Go(r.keepMirror)
	r.workers.Go(r.keepArchive)
	r.workers.Go(r.flushRows)
	r.workers.Go(r.keepIndex)
	r.workers.Go(r.runAudits)
	r.workers.Go(r.digestWhileOpen)
	r.workers.Go(r.watchSpace)
	r.workers.Go(r.leaveWhenFailed)
	r.workers.Go(r.closeListeners)
	r.workers.Go(r.replaceDamagedSnapshots)
}

// witnessRows reapplies the entries whose changes to the rows were lost in a crash. It then makes the state
// machine record each new applied index in the witness file, a small file next to the log. The recorded index lets
// the node notice if an applied entry later disappears from the log, or is overwritten by a leader with diverged
// metadata.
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

// Run blocks until ctx ends or the registry is closed, and then returns nil. If the registry goes out of service
// first, Run returns the reason:
//
//   - ErrDamaged, or ErrEarlierCopy if the directory was rolled back: replace the copy with an empty one that has
//     the next Generation.
//   - ErrDiskFault: a disk operation failed; see Renew.
//   - ErrOtherHistory: the metadata has diverged, and an operator must decide which side to keep.
//   - ErrNewer: the node needs a newer release.
func (r *Raft) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-r.ctx.Done():
		return r.failure()
	}
}

// errClosed is the reason that operations report when they fail because Close was called.
var errClosed = errors.New("registry closed")

// fail takes this node's registry out of service. The registry then serves no requests and stops taking part in
// Raft. Its files are left unchanged for inspection.
func (r *Raft) fail(err error) {
	err = disk.Fault(err)
	if r.ctx.Err() == nil {
		r.log.Error("the registry on this node is out of service", "err", err)
	}
	r.cancel(fmt.Errorf("registry out of service: %w", err))
}

// leaveWhenFailed shuts Raft down when the registry goes out of service, so that the node neither leads nor votes.
func (r *Raft) leaveWhenFailed() {
	<-r.ctx.Done()
	if r.failure() != nil {
		r.drainFutures()
		r.raft.Shutdown() // Close waits for the shutdown to finish
	}
}

// closeListeners ends all subscriptions to object changes when the registry closes or fails.
func (r *Raft) closeListeners() {
	<-r.ctx.Done()
	r.fsm.hub.Close()
}

// drainFutures waits for pending Raft requests. It must be called before Raft's Shutdown, after which they may
// never complete. Its timeout is long enough for a partitioned leader to step down, which ends that leader's
// pending requests with an error.
func (r *Raft) drainFutures() { r.futures.drain(r.cfg.HeartbeatTimeout + r.adaptive.now()) }

// failure returns the reason why this node's registry is out of service, or nil.
func (r *Raft) failure() error {
	if err := context.Cause(r.ctx); err != nil && !errors.Is(err, errClosed) {
		return err
	}
	return nil
}

// Close stops the registry and releases its directory. Pending operations return ErrUnavailable. Close may be
// called more than once.
func (r *Raft) Close() error { return r.close() }

func (r *Raft) shutdown() error {
	if r.hasStarted() {
		// An idle single node stops writing registry time to the log. Write the current registry time now, so that
		// the idle period counts towards object lock retention, which is measured in registry time.
		r.recordIdleTime(r.ctx, min(maxIdleLag, layout.RegistryTime(r.cfg.TickInterval.Milliseconds())))
	}
	r.cancel(errClosed)
	r.workers.Wait()
	var errs []error
	if r.raft != nil {
		r.drainFutures()
		// Close the transport first. That ends the calls in flight, which Shutdown would otherwise wait for.
		errs = append(errs, r.transport.Close(), r.endRaft())
	} else if r.cfg.Raft != nil {
		errs = append(errs, r.cfg.Raft.Close())
	}
	if m := r.mirroring.now; m != nil {
		r.closeOrAbandon(m)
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
		// Close the spare file descriptors. Delete the ballast, a file that reserves disk space, only if the
		// registry has failed.
		r.space.releaseSpares()
		if r.failure() != nil {
			r.space.releaseBallast()
		}
	}
	return errors.Join(errs...)
}

// shutdownTimeout limits the wait for Raft's goroutines after Pebble has failed.
const shutdownTimeout = 3 * time.Second

// endRaft shuts Raft down and waits for its goroutines. If Pebble fails fatally while a write is waiting for a
// flush, the goroutine that applies entries blocks forever. In that case, endRaft stops waiting after
// shutdownTimeout. Leaving the goroutine behind is safe, because it can no longer write anything.
func (r *Raft) endRaft() error {
	ended := make(chan error, 1)
	go func() { ended <- r.raft.Shutdown().Error() }()
	var timeout <-chan time.Time // stays nil, and so never fires, unless Pebble has failed
	if r.state.HasFailed() {
		timeout = time.After(shutdownTimeout)
	}
	select {
	case err := <-ended:
		return err
	case <-timeout:
		r.log.Error("closed the registry while a write to its database is still blocked")
		return nil
	}
}

// Now returns the registry time of the last applied entry. The clock of the current leader, and of any future
// leader, is at least this value. An upload attempt that uses the value as its start time therefore never appears
// to start in the future.
//
// The value may be up to Config.TickInterval behind the leader's clock. It can be further behind on a node that is
// partitioned, or that has stopped writing to the log because it is Idle; see AttemptTime and RunningTime.
func (r *Raft) Now() layout.RegistryTime { return layout.RegistryTime(r.fsm.time.Load()) }
