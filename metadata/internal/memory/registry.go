// Package memory runs the real state machine of the registry, the cluster's metadata store, in memory and without
// Raft. It is for tests and simulations.
package memory

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// Registry offers the same commands and queries as metadata.Raft, the replicated registry, and is safe for
// concurrent use. It starts without nodes, drives or placement groups. Before you commit a part that has chunks,
// call StartNode to register a node with its drives, and CreateGroups to create the groups.
type Registry struct {
	*catalog.Catalog

	mu      sync.Mutex
	db      *pebble.DB
	machine *catalog.Machine
	hook    func(write bool) error
	clock   func() time.Time
	closed  bool
	readers sync.WaitGroup

	generations txn.Generations
	reader      txn.Database // the database that queries read; it is the field db, unless ReadThrough has set another
}

// Open returns a registry at cluster version v, which selects the data formats that it may use. The caller must
// close it.
func Open(ctx context.Context, v txn.Version) (*Registry, error) {
	db, err := pebble.Open("", snapshot.Options(vfs.NewMem()))
	if err != nil {
		return nil, err
	}
	r := &Registry{db: db, reader: db, clock: time.Now}
	r.Catalog = catalog.New(replica{r})
	if r.machine, err = catalog.OpenMachine(db); err == nil && v > txn.Version1 {
		_, err = replica{r}.Propose(ctx, &catalog.RaiseVersion{To: v})
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	catalog.HubOf(r.Catalog).Attach(r.machine.Machine)
	return r, nil
}

// Close waits for the queries that are running, and frees the memory.
func (r *Registry) Close() error {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	catalog.HubOf(r.Catalog).Close()
	r.readers.Wait()
	return r.db.Close()
}

// Database returns the Pebble database of a registry.
func Database(r *Registry) *pebble.DB { return r.db }

// ReadThrough makes the queries of r read from reader, which must be a wrapper around Database(r). A test can use
// it to observe the reads.
func ReadThrough(r *Registry, reader txn.Database) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reader = reader
}

// SetHook installs a function that runs before each command and each query. The hook's argument is true for a
// command, and false for a query. If the hook returns an error, the operation fails with that error and changes
// nothing. Pass nil to remove the hook.
func (r *Registry) SetHook(hook func(write bool) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hook = hook
}

// SetClock replaces the source of wall-clock time, which is time.Now by default. From cluster version 7 on, each
// command carries the wall-clock time at which it was proposed.
func (r *Registry) SetClock(now func() time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clock = now
}

// SetTime advances registry time to the given value. Registry time is the monotonic clock that the state machine
// uses for expiry, and is separate from the wall clock. In this registry it starts at zero, and advances only
// through SetTime.
func (r *Registry) SetTime(now layout.RegistryTime) error {
	_, err := r.apply(txn.CommandBatch{Time: now})
	return err
}

// Now returns the registry time.
func (r *Registry) Now() layout.RegistryTime { return r.position().Time }

// Knows reports whether the cluster has reached version v.
func (r *Registry) Knows(v txn.Version) bool { return r.position().Version >= v }

// Require returns ErrNotYet unless the cluster has reached version v.
func (r *Registry) Require(v txn.Version) error { return txn.Require(r.position().Version, v) }

// Topology returns the nodes, drives and placement groups.
func (r *Registry) Topology(context.Context) (topology.Topology, error) {
	t, _ := r.LocalTopology()
	return t, r.callHook(false)
}

// LocalTopology returns the same as Topology, and a counter that increases whenever the topology changes.
func (r *Registry) LocalTopology() (topology.Topology, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.machine.Topology(layout.ClusterID{}), r.machine.TopologyVersion()
}

func (r *Registry) position() txn.Position {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.machine.Position()
}

// callHook calls the hook, if one is set. It holds no lock during the call, so the hook may use the registry.
func (r *Registry) callHook(write bool) error {
	r.mu.Lock()
	hook := r.hook
	r.mu.Unlock()
	if hook == nil {
		return nil
	}
	return hook(write)
}

func (r *Registry) apply(p txn.CommandBatch) ([]txn.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, txn.ErrUnavailable
	}
	r.machine.Begin()
	results, err := r.machine.ApplyBatch(txn.EncodeBatch(p))
	if err != nil {
		return nil, errors.Join(err, r.machine.Abandon())
	}
	r.generations.BeginChange()
	defer r.machine.Publish(&r.generations)
	return results, r.machine.Commit(r.machine.Position().Index+1, 1)
}

// replica implements txn.Replica, the interface through which a Catalog reaches the registry. There is only one
// copy of the data, so it never lags.
type replica struct{ *Registry }

func (replica) Sync(context.Context) error     { return nil }
func (replica) Recent() bool                   { return false }
func (replica) InService() error               { return nil }
func (replica) Freeable(context.Context) error { return nil }
func (replica) ReadFailed(err error) error     { return err }

func (replica) AwaitCopy(context.Context, uint64) error { return nil }

func (r replica) Release(txn.Database) { r.readers.Done() }

// Generations returns the counters of changes to the database. A cached query result is used only while these
// counters are unchanged. While a hook is set or the registry is closed, every call advances the counters. No
// query is then served from a cache, so every query reaches the hook or fails.
func (r replica) Generations() *txn.Generations {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hook != nil || r.closed {
		r.generations.Invalidate()
	}
	return &r.generations
}

func (r replica) Acquire() (txn.Database, error) {
	if err := r.callHook(false); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, txn.ErrUnavailable
	}
	r.readers.Add(1)
	return r.reader, nil
}

func (r replica) Propose(ctx context.Context, cmd txn.Command) ([]byte, error) {
	_, raises := cmd.(*catalog.RaiseVersion)
	if r.Knows(txn.Version7) {
		r.mu.Lock()
		clock := r.clock
		r.mu.Unlock()
		cmd = txn.Envelope(ctx, cmd, clock())
	}
	p, err := catalog.EncodeCommand(cmd)
	if err == nil && !raises {
		err = r.Require(p.Needs)
	}
	if err == nil {
		err = r.callHook(true)
	}
	if err != nil {
		return nil, err
	}
	results, err := r.apply(txn.CommandBatch{Commands: [][]byte{p.Command}})
	if err != nil {
		return nil, err
	}
	return results[0].Payload, results[0].Err()
}
