package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Catalog has the commands and queries of the registry. It runs them on a Replica, and is safe for
// concurrent use. Methods with a context are linearizable unless they say otherwise.
type Catalog struct {
	replica Replica

	keys, rootKeys, users cache[*Principal]
	expiries              cache[[]KeyExpiry]
	providers             cache[*ProviderRoles]
	rights                cache[*BucketRights]
	encrypts, limited     cache[bool]
	offsets               cache[partOffsets] // always of generation 0

	hub Hub
}

// New returns the Catalog of a replica.
func New(r Replica) *Catalog {
	return &Catalog{replica: r, hub: Hub{signal: make(chan struct{}, 1), listeners: map[string]map[*Listener]struct{}{}, watchers: map[string]map[*Watcher]struct{}{}}}
}

// Replica orders commands and holds the rows that result from them.
//
// No method takes a callback: a closure that is passed through an interface escapes, and every
// query would allocate it and the variables that it captures.
type Replica interface {
	// Propose has a command applied, and returns its payload or its refusal.
	Propose(context.Context, Command) ([]byte, error)
	// Sync waits until the local rows include every command that was acknowledged before the call.
	Sync(context.Context) error
	// Recent reports whether a Sync that began at most RightsAge ago has succeeded.
	Recent() bool
	// InService returns an error if the local rows must not be used.
	InService() error
	// Freeable returns nil once chunks that the local rows do not reference may be deleted.
	Freeable(context.Context) error

	// Generations returns the counters that Machine.Publish raises for the local rows.
	Generations() *Generations

	// Acquire returns the local rows and keeps them open until Release.
	Acquire() (Database, error)
	Release(Database)
	// ReadFailed inspects the error of a query, and returns the error for its caller.
	ReadFailed(error) error

	Knows(Version) bool
	Now() layout.RegistryTime
	Topology(context.Context) (Topology, error)
	LocalTopology() (Topology, uint64)
}

// Database holds the rows of a Replica.
type Database interface {
	pebble.Reader
	NewSnapshot() *pebble.Snapshot
	EstimateDiskUsage(start, end []byte) (uint64, error)
}

// observer is a Database that also sees what is read from its snapshots. Tests count rows with it.
type observer interface {
	Observe(pebble.Reader) pebble.Reader
}

// View calls look with a snapshot of the local rows, which may lag.
func View(r Replica, look func(pebble.Reader) error) error {
	db, err := r.Acquire()
	if err != nil {
		return err
	}
	defer r.Release(db)
	var rows pebble.Reader = db.NewSnapshot()
	if o, ok := db.(observer); ok {
		rows = o.Observe(rows)
	}
	if err := errors.Join(look(rows), rows.Close()); err != nil {
		return r.ReadFailed(err)
	}
	return nil
}

// localRow is getRow on the local rows, which may lag. One row needs no snapshot, which would take
// Pebble's global lock twice.
func localRow(r Replica, key []byte, code func(*codec.Coder)) (found bool, err error) {
	db, err := r.Acquire()
	if err != nil {
		return false, err
	}
	defer r.Release(db)
	if found, err = getRow(db, key, code); err != nil {
		return false, r.ReadFailed(err)
	}
	return found, nil
}

// read shows look the rows of one instant that lies between call and return.
func (r *Catalog) read(ctx context.Context, look func(pebble.Reader) error) error {
	if err := r.replica.Sync(ctx); err != nil {
		return err
	}
	return r.view(ctx, look)
}

// view shows look the local rows, unless a bucket that ctx has pinned is replaced in them.
func (r *Catalog) view(ctx context.Context, look func(pebble.Reader) error) error {
	return View(r.replica, func(rows pebble.Reader) error {
		if replaced, err := anyReplaced(rows, r.suspectPins(ctx)); replaced || err != nil {
			return cmp.Or(err, ErrBucketReplaced)
		}
		return look(rows)
	})
}

// query is read for a function that returns a value.
func query[T any](ctx context.Context, r *Catalog, look func(pebble.Reader) (T, error)) (v T, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		v, err = look(rows)
		return err
	})
	return v, err
}

// asTheyAre looks at this node's rows as they are.
func (r *Catalog) asTheyAre(look func(pebble.Reader) error) error {
	if err := r.replica.InService(); err != nil {
		return err
	}
	return View(r.replica, look)
}

// recent is read, but the instant of the rows may lie up to RightsAge before
// the call, unless look finds something absent: that only the cluster can say.
// A node that could not ask the others for longer answers nothing.
func (r *Catalog) recent(ctx context.Context, absent error, look func(pebble.Reader) error) error {
	if r.replica.Recent() {
		if err := r.replica.InService(); err != nil {
			return err
		}
		// The local rows may lack a bucket that the request has just created.
		if err := r.view(ctx, look); err == nil || !errors.Is(err, absent) && !errors.Is(err, ErrBucketReplaced) {
			return err
		}
	}
	return r.read(ctx, look)
}

// propose has a command applied, unless a bucket that ctx has pinned is replaced by then. Below
// Version8 the log cannot carry pins, so they are compared with rows as old as RightsAge.
func (r *Catalog) propose(ctx context.Context, cmd Command) ([]byte, error) {
	switch buckets, _ := pinsOf(ctx); {
	case len(buckets) == 0:
	case r.replica.Knows(Version8):
		cmd = &clocked{Command: cmd, pinned: true, buckets: buckets}
	default:
		if err := r.recent(ctx, nil, func(pebble.Reader) error { return nil }); err != nil {
			return nil, err
		}
	}
	return r.replica.Propose(ctx, cmd)
}

// do proposes a command that returns no value.
func (r *Catalog) do(ctx context.Context, cmd Command) error {
	_, err := r.propose(ctx, cmd)
	return err
}

// proposeFor proposes a command that returns a value.
func (r *Catalog) proposeFor(ctx context.Context, cmd Command, code func(*codec.Coder)) error {
	payload, err := r.propose(ctx, cmd)
	if err != nil {
		return err
	}
	if err := codec.Decode(payload, code); err != nil {
		return fmt.Errorf("result of command kind %d: %w", cmd.kind(), err)
	}
	return nil
}
