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

// replica is what Raft does for its Catalog. It is a type of its own so that these methods are not
// part of Raft's API.
type replica struct{ *Raft }

func (r replica) Propose(ctx context.Context, cmd txn.Command) ([]byte, error) {
	r.wakeUp(ctx)
	if r.Knows(Version7) {
		clocked := txn.Envelope(ctx, cmd, r.cfg.Now())
		clocked.Trusted = r.cfg.TrustClock && r.Knows(Version8)
		cmd = clocked
	}
	return r.propose(ctx, cmd)
}
func (r replica) Freeable(ctx context.Context) error { return r.freeable(ctx) }
func (r replica) InService() error                   { return r.inService() }

// AwaitCopy has nothing to wait for on a follower, which got its entries from another node.
func (r replica) AwaitCopy(ctx context.Context, index uint64) error {
	if !r.Leads() {
		return nil
	}
	return r.awaitOtherAt(ctx, index)
}

func (r replica) Generations() *txn.Generations { return &r.fsm.generations }

func (r replica) Sync(ctx context.Context) error { return r.sync(ctx) }

func (r replica) Recent() bool {
	synced := r.synced.Load()
	return synced != 0 && r.cfg.elapsed()-time.Duration(synced-1) <= RightsAge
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
	if errors.Is(err, ErrDamaged) || disk.IsFault(err) {
		r.fail(err)
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return err
}

// view calls look with this node's rows, which may lag.
func (r *Raft) view(look func(pebble.Reader) error) error { return txn.View(replica{r}, look) }

// inService reports, as ErrUnavailable, a copy that must not be used.
func (r *Raft) inService() error {
	if r.ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(r.ctx))
	}
	return nil
}

// RightsAge bounds how long ago the rows may have been true by which somebody
// is let in: a key that was disabled, or a right that was taken, counts nowhere
// any more after this long.
const RightsAge = time.Second

// noteSync remembers that the rows include everything before began.
func (r *Raft) noteSync(began time.Duration) {
	for at := int64(began) + 1; ; { // 0 is never
		last := r.synced.Load()
		if last >= at || r.synced.CompareAndSwap(last, at) {
			return
		}
	}
}

// LocalTopology returns what this node's copy of the registry knows of nodes,
// stores and groups, and a version that grows with every change. It is a hint:
// it may lag. The slices must not be changed.
func (r *Raft) LocalTopology() (Topology, uint64) { return r.fsm.topology.get() }

// TopologyChanged returns a channel that is closed once the local topology has
// another version than the given one.
func (r *Raft) TopologyChanged(version uint64) <-chan struct{} {
	return r.fsm.topology.changedSince(version)
}

// Topology returns the nodes, stores and groups.
func (r *Raft) Topology(ctx context.Context) (Topology, error) {
	if err := (replica{r}).Sync(ctx); err != nil {
		return Topology{}, err
	}
	t, _ := r.LocalTopology()
	return t, nil
}
