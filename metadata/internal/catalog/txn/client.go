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

// The registry's state is a set of rows, which are key-value pairs in Pebble. The "local rows" are this node's
// copy of them.
//
// A request can pin a bucket, which records the bucket's identity in the request's context (see PinBuckets). If
// the bucket is then deleted and another is created with its name, the request's commands and queries fail with
// ErrBucketReplaced.

// Client runs commands and queries on a Replica. It is safe for concurrent use.
type Client struct{ Replica Replica }

// A Replica is one node's copy of the registry. It puts commands in order, applies them, and holds the resulting
// rows. It is a replica in Raft's sense, and is unrelated to replica buckets.
//
// The interface deliberately has no method that takes a callback, and offers Acquire and Release instead. A
// closure that is passed through an interface escapes to the heap, so every query would allocate the closure and
// the variables that it captures.
type Replica interface {
	// Propose submits a command and waits until it is applied. It returns the payload of the result, or an error
	// if the command was refused.
	Propose(context.Context, Command) ([]byte, error)
	// AwaitCopy waits until a second node has stored the log up to index. It does not wait if the cluster has no
	// second node.
	AwaitCopy(ctx context.Context, index uint64) error
	// Sync waits until the local rows include every command that was acknowledged before the call.
	Sync(context.Context) error
	// Recent reports whether the local rows are at most one second (metadata.PermissionsAge) out of date. That is the
	// case if a successful Sync began within the last second.
	Recent() bool
	// InService returns an error if the local rows must not be read, for example because they are damaged.
	InService() error
	// Freeable returns nil if the local rows can be trusted for deciding that a chunk is unreferenced and may be
	// deleted.
	Freeable(context.Context) error

	// Generations returns the counters that invalidate cached queries when the local rows change.
	Generations() *Generations

	// Acquire returns the local rows and keeps them open until Release.
	Acquire() (Database, error)
	Release(Database)
	// ReadFailed must be called with the error of a failed query, so that the Replica can react if the error
	// indicates damaged rows. It returns the error to pass to the query's caller.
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

// LocalRow reads one of the local rows, which may lag, and decodes it with code. Unlike View, it takes no
// snapshot: a single row needs none, and a snapshot takes Pebble's global lock twice.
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

// Read is a linearizable read. It runs the callback on a snapshot that includes every command that was
// acknowledged before Read was called.
func (r *Client) Read(ctx context.Context, read func(pebble.Reader) error) error {
	if err := r.Replica.Sync(ctx); err != nil {
		return err
	}
	return r.View(ctx, read)
}

// View calls read with a snapshot of the local rows, which may lag. If a pinned bucket has been replaced in that
// snapshot, View returns ErrBucketReplaced without calling read.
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
// fails if Replica.InService returns an error.
func (r *Client) ReadLocal(read func(pebble.Reader) error) error {
	if err := r.Replica.InService(); err != nil {
		return err
	}
	return View(r.Replica, read)
}

// Recent is like Read, but the snapshot may be out of date by up to one second (metadata.PermissionsAge). If the local
// rows may be older than that, Recent does a linearizable read instead, so it fails on a node that is cut off from
// the cluster.
//
// `absent` is the error that the callback returns for "not found". A lagging copy cannot prove that something does
// not exist, so if the callback returns that error, Recent runs it again in a linearizable read.
func (r *Client) Recent(ctx context.Context, absent error, read func(pebble.Reader) error) error {
	if r.Replica.Recent() {
		if err := r.Replica.InService(); err != nil {
			return err
		}
		// ErrBucketReplaced must also be confirmed with a linearizable read. The request may have just created and
		// pinned a bucket that the local rows do not have yet.
		if err := r.View(ctx, read); err == nil || !errors.Is(err, absent) && !errors.Is(err, ErrBucketReplaced) {
			return err
		}
	}
	return r.Read(ctx, read)
}

// Propose submits a command and waits until it is applied. It returns ErrBucketReplaced if a pinned bucket has
// been replaced.
//
// From cluster version 8 on, the command carries the identities of the pinned buckets, and the state machine
// checks them. Below that version the log format cannot hold them, so Propose checks them itself, against rows
// that may be up to one second out of date.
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
