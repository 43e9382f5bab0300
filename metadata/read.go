package metadata

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// replica is the backend through which catalog.Catalog proposes commands and reads rows, the key-value pairs of
// the state machine. It is a separate type so that its methods are not part of the API of Raft.
type replica struct{ *Raft }

func (r replica) Propose(ctx context.Context, cmd txn.Command) ([]byte, error) {
	if err := failureOf(ctx); err != nil {
		return nil, err
	}
	r.wakeUp(ctx)
	if r.Knows(Version7) {
		clocked := txn.Envelope(ctx, cmd, r.cfg.Now())
		clocked.Trusted = r.cfg.TrustClock && r.Knows(Version8)
		cmd = clocked
	}
	return r.propose(ctx, cmd)
}

func (r replica) InService() error { return r.inService() }

// AwaitCopy waits until a second server has stored the log up to index. A follower need not wait: it received its
// entries from the leader, so two servers already have them.
func (r replica) AwaitCopy(ctx context.Context, index uint64) error {
	if !r.Leads() {
		return nil
	}
	return r.awaitSecondCopyAt(ctx, index)
}

func (r replica) Generations() *txn.Generations { return &r.fsm.generations }

func (r replica) Sync(ctx context.Context) error { return r.sync(ctx) }

func (r replica) Recent() bool {
	synced := r.synced.Load()
	return synced != 0 && r.cfg.elapsed()-time.Duration(synced-1) <= PermissionsAge
}

func (r replica) Acquire() (txn.Database, error) {
	g, ok := r.state.Acquire()
	if !ok {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, errClosed)
	}
	return g, nil
}

func (r replica) Release(db txn.Database) { r.state.Release(db.(*snapshot.Database)) }

func (r replica) ReadFailed(err error) error {
	err = snapshot.RowsError(err)
	switch {
	case errors.Is(err, ErrDamaged), disk.IsFault(err):
		r.fail(err)
	case !disk.IsOutOfFiles(err): // a lack of file descriptors is temporary, so the registry stays in service
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// view calls read with this node's local rows, which may lag behind the leader's.
func (r *Raft) view(read func(pebble.Reader) error) error { return txn.View(replica{r}, read) }

// inService returns an error that wraps ErrUnavailable if the registry is closed or out of service.
func (r *Raft) inService() error {
	if r.ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(r.ctx))
	}
	return nil
}

// PermissionsAge is the maximum age of the rows that authentication and permission checks may use. A disabled key or a
// revoked permission therefore stops working on every node within this time.
const PermissionsAge = time.Second

// noteSync records that the rows include every change that was acknowledged before the time `began`, which is a
// value of Config.elapsed. Recent uses that time to decide whether the rows are at most PermissionsAge old.
func (r *Raft) noteSync(began time.Duration) {
	for at := int64(began) + 1; ; { // add 1, because 0 means that no time has been recorded yet
		last := r.synced.Load()
		if last >= at || r.synced.CompareAndSwap(last, at) {
			return
		}
	}
}

// LocalTopology returns the nodes, drives and placement groups in this node's copy of the registry, and a version
// that increases with every change. The result may be out of date. The caller must not modify its slices.
func (r *Raft) LocalTopology() (Topology, uint64) { return r.fsm.topology.get() }

// TopologyChanged returns a channel that is closed once the version of the local topology differs from the given
// one.
func (r *Raft) TopologyChanged(version uint64) <-chan struct{} {
	return r.fsm.topology.changedSince(version)
}

// Topology returns the nodes, drives and placement groups. The read is linearizable.
func (r *Raft) Topology(ctx context.Context) (Topology, error) {
	if err := (replica{r}).Sync(ctx); err != nil {
		return Topology{}, err
	}
	t, _ := r.LocalTopology()
	return t, nil
}
