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

// A Replica is one node's copy of the registry. It puts commands in order, applies them, and holds the resulting
// rows.
//
// No method takes a callback. A closure that is passed through an interface escapes to the heap, so every query
// would allocate the closure and the variables that it captures.
type Replica interface {
	// Propose submits a command and waits until it is applied. It returns the payload of the result, or an error
	// if the command was refused.
	Propose(context.Context, Command) ([]byte, error)
	// AwaitCopy waits until a second node has stored the log up to index. It does not wait if the cluster has no
	// second node.
	AwaitCopy(ctx context.Context, index uint64) error
	// Sync waits until the local rows include every command that was acknowledged before the call.
	Sync(context.Context) error
	// Recent reports whether a Sync has succeeded that began at most metadata.RightsAge (one second) ago.
	Recent() bool
	// InService returns an error if the local rows must not be used.
	InService() error
	// Freeable returns nil once it is safe to delete chunks that the local rows do not reference.
	Freeable(context.Context) error

	// Generations returns the counters that invalidate cached queries when the local rows change.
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

// An observer is a Database that wraps each of its snapshots. Tests use it to count the rows that a query reads.
type observer interface {
	Observe(pebble.Reader) pebble.Reader
}

// View calls read with a snapshot of the local rows, which may lag.
func View(r Replica, read func(pebble.Reader) error) error {
	db, err := r.Acquire()
	if err != nil {
		return err
	}
	defer r.Release(db)
	var rows pebble.Reader = db.NewSnapshot()
	if o, ok := db.(observer); ok {
		rows = o.Observe(rows)
	}
	if err := errors.Join(read(rows), rows.Close()); err != nil {
		return r.ReadFailed(err)
	}
	return nil
}

// LocalRow is GetRow on the local rows, which may lag. Unlike View, it takes no snapshot: a single row needs none,
// and a snapshot takes Pebble's global lock twice.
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

// Read is a linearizable read. It calls read with a snapshot that includes every command that was acknowledged
// before the call.
func (r *Client) Read(ctx context.Context, read func(pebble.Reader) error) error {
	if err := r.Replica.Sync(ctx); err != nil {
		return err
	}
	return r.View(ctx, read)
}

// View calls read with a snapshot of the local rows, which may lag. It returns ErrBucketReplaced instead if a
// bucket that the request has pinned (see PinBuckets) was deleted and created again.
func (r *Client) View(ctx context.Context, read func(pebble.Reader) error) error {
	return View(r.Replica, func(rows pebble.Reader) error {
		if replaced, err := AnyReplaced(rows, r.SuspectPins(ctx)); replaced || err != nil {
			return cmp.Or(err, ErrBucketReplaced)
		}
		return read(rows)
	})
}

// Query is Read for a function that returns a value.
func Query[T any](ctx context.Context, r *Client, read func(pebble.Reader) (T, error)) (v T, err error) {
	err = r.Read(ctx, func(rows pebble.Reader) error {
		v, err = read(rows)
		return err
	})
	return v, err
}

// ReadLocal calls read with a snapshot of the local rows, without contacting the leader, so the rows may lag. It
// fails if this node's copy is out of service.
func (r *Client) ReadLocal(read func(pebble.Reader) error) error {
	if err := r.Replica.InService(); err != nil {
		return err
	}
	return View(r.Replica, read)
}

// Recent is like Read, but the snapshot may be as old as metadata.RightsAge (one second). If read returns the
// error absent, Recent calls it again through Read, because a lagging copy cannot prove that something does not
// exist. Recent also uses Read if the node has not synced within RightsAge, so it fails on a node that is cut off
// from the cluster.
func (r *Client) Recent(ctx context.Context, absent error, read func(pebble.Reader) error) error {
	if r.Replica.Recent() {
		if err := r.Replica.InService(); err != nil {
			return err
		}
		// The local rows may lack a bucket that the request has just created.
		if err := r.View(ctx, read); err == nil || !errors.Is(err, absent) && !errors.Is(err, ErrBucketReplaced) {
			return err
		}
	}
	return r.Read(ctx, read)
}

// Propose submits a command and waits until it is applied. It returns ErrBucketReplaced if a bucket that the
// request has pinned (see PinBuckets) was deleted and created again.
//
// From cluster version 8 on, the command carries the pins and the state machine checks them. Below that version
// the log cannot hold pins, so Propose checks them itself, against rows that may be one second old.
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

// ProposeFor proposes a command that returns a value, and decodes the value with code.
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
