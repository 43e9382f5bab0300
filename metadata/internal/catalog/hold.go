package catalog

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A restored registry lacks the retention extensions and legal holds that came after its backup.
// So while row H exists, no version in a bucket with object lock is destroyed, and the operator
// has time to apply them again. The row has no value.

func holdKey() []byte { return []byte{rowHold} }

// seqGap is how far a restore advances the change number of each bucket that has one, so that
// no number of a lost version or feed entry is used again.
const seqGap = 1 << 32

// skipLostVersions advances the change numbers by seqGap, and starts the hold if any bucket has
// object lock. It writes nothing to rows from before Version7.
func (m *Machine) skipLostVersions() error {
	err := scan(m.db, []byte{rowUsage}, func(key, value []byte) error {
		var u usageRow
		if err := codec.Decode(value, u.code); err != nil || u.Seq == 0 {
			return err
		}
		u.Seq += seqGap
		return m.put(key, u.code)
	})
	if err != nil {
		return err
	}
	if locks, err := anyLockBucket(m.db); err != nil || !locks {
		return err
	}
	return m.set(holdKey(), nil)
}

func anyLockBucket(rows pebble.Reader) (found bool, err error) {
	err = each(rows, rowBucket, (*Bucket).code, func(b Bucket) { found = found || b.ObjectLock })
	return found, err
}

// setHold starts or ends the hold.
type setHold struct {
	Request layout.RequestID
	Held    bool
}

func (*setHold) kind() commandKind { return kindSetHold }
func (x *setHold) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Bool(&x.Held)
}

func (x *setHold) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		if x.Held {
			return Result{}, m.set(holdKey(), nil)
		}
		return Result{}, m.delete(holdKey())
	})
}

// HoldVersions keeps every version in buckets with object lock until ReleaseVersions. It does
// nothing if there is no such bucket.
func (r *Catalog) HoldVersions(ctx context.Context) error {
	needed, err := query(ctx, r, func(rows pebble.Reader) (bool, error) {
		held, heldErr := getRow(rows, holdKey(), nil)
		locks, err := anyLockBucket(rows)
		return locks && !held, errors.Join(heldErr, err)
	})
	if err != nil || !needed {
		return err
	}
	return r.do(ctx, &setHold{Request: layout.NewRequestID(), Held: true})
}

// ReleaseVersions ends the hold that a restore or HoldVersions started. Without a hold it proposes
// nothing, so it works at every cluster version.
func (r *Catalog) ReleaseVersions(ctx context.Context) error {
	held, err := query(ctx, r, func(rows pebble.Reader) (bool, error) { return getRow(rows, holdKey(), nil) })
	if err != nil || !held {
		return err
	}
	return r.do(ctx, &setHold{Request: layout.NewRequestID()})
}

// VersionsHeld reports whether the hold is in effect in this node's copy, which may lag.
func (r *Catalog) VersionsHeld() (bool, error) {
	if err := r.replica.InService(); err != nil {
		return false, err
	}
	return localRow(r.replica, holdKey(), nil)
}
