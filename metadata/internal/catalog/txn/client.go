package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Client runs commands and queries on a Replica. It is safe for concurrent use.
type Client struct{ Replica Replica }

// Replica orders commands and holds the rows that result from them.
//
// No method takes a callback: a closure that is passed through an interface escapes, and every
// query would allocate it and the variables that it captures.
type Replica interface {
	// Propose has a command applied, and returns its payload or its refusal.
	Propose(context.Context, Command) ([]byte, error)
	// AwaitCopy waits until a second node has the log up to an index, if there is such a node.
	AwaitCopy(ctx context.Context, index uint64) error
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

// LocalRow is GetRow on the local rows, which may lag. One row needs no snapshot, which would take
// Pebble's global lock twice.
func LocalRow(r Replica, key []byte, code func(*codec.Coder)) (found bool, err error) {
	db, err := r.Acquire()
	if err != nil {
		return false, err
	}
	defer r.Release(db)
	if found, err = GetRow(db, key, code); err != nil {
		return false, r.ReadFailed(err)
	}
	return found, nil
}

// Read shows look the rows of one instant that lies between call and return.
func (r *Client) Read(ctx context.Context, look func(pebble.Reader) error) error {
	if err := r.Replica.Sync(ctx); err != nil {
		return err
	}
	return r.View(ctx, look)
}

// View shows look the local rows, unless a bucket that ctx has pinned is replaced in them.
func (r *Client) View(ctx context.Context, look func(pebble.Reader) error) error {
	return View(r.Replica, func(rows pebble.Reader) error {
		if replaced, err := AnyReplaced(rows, r.SuspectPins(ctx)); replaced || err != nil {
			return cmp.Or(err, ErrBucketReplaced)
		}
		return look(rows)
	})
}

// Query is Read for a function that returns a value.
func Query[T any](ctx context.Context, r *Client, look func(pebble.Reader) (T, error)) (v T, err error) {
	err = r.Read(ctx, func(rows pebble.Reader) error {
		v, err = look(rows)
		return err
	})
	return v, err
}

// AsTheyAre looks at this node's rows as they are.
func (r *Client) AsTheyAre(look func(pebble.Reader) error) error {
	if err := r.Replica.InService(); err != nil {
		return err
	}
	return View(r.Replica, look)
}

// Recent is Read, but the instant of the rows may lie up to RightsAge before
// the call, unless look finds something absent: that only the cluster can say.
// A node that could not ask the others for longer answers nothing.
func (r *Client) Recent(ctx context.Context, absent error, look func(pebble.Reader) error) error {
	if r.Replica.Recent() {
		if err := r.Replica.InService(); err != nil {
			return err
		}
		// The local rows may lack a bucket that the request has just created.
		if err := r.View(ctx, look); err == nil || !errors.Is(err, absent) && !errors.Is(err, ErrBucketReplaced) {
			return err
		}
	}
	return r.Read(ctx, look)
}

// Propose has a command applied, unless a bucket that ctx has pinned is replaced by then. Below
// Version8 the log cannot carry pins, so they are compared with rows as old as RightsAge.
func (r *Client) Propose(ctx context.Context, cmd Command) ([]byte, error) {
	switch buckets, _ := pinsOf(ctx); {
	case len(buckets) == 0:
	case r.Replica.Knows(Version8):
		cmd = &ClockedCommand{Command: cmd, Pinned: true, Buckets: buckets}
	default:
		if err := r.Recent(ctx, nil, func(pebble.Reader) error { return nil }); err != nil {
			return nil, err
		}
	}
	return r.Replica.Propose(ctx, cmd)
}

// Do proposes a command that returns no value.
func (r *Client) Do(ctx context.Context, cmd Command) error {
	_, err := r.Propose(ctx, cmd)
	return err
}

// ProposeFor proposes a command that returns a value.
func (r *Client) ProposeFor(ctx context.Context, cmd Command, code func(*codec.Coder)) error {
	payload, err := r.Propose(ctx, cmd)
	if err != nil {
		return err
	}
	if err := codec.Decode(payload, code); err != nil {
		return fmt.Errorf("result of command kind %d: %w", cmd.CommandKind(), err)
	}
	return nil
}
