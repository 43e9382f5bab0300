package objects

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A registry that was restored from a backup lacks the S3 Object Lock retention extensions and legal holds that
// were set after the backup. A restore therefore starts a cluster-wide hold, which is unrelated to S3 legal holds.
// During this hold, no object version in a bucket with object lock can be deleted permanently. This gives the
// operator time to set the lost locks again.
//
// holdKey returns the database key that exists, with an empty value, while the hold is in effect.

func holdKey() []byte { return []byte{txn.RowHold} }

// SeqGap is how far a restore advances each bucket's change number, the counter that numbers its versions and
// change feed entries. The gap ensures that numbers which were assigned after the backup are not used again.
const SeqGap = 1 << 32

// SkipLostVersions is called during a restore. It advances every nonzero change number by SeqGap, and starts the
// hold if any bucket has object lock. A registry below cluster version 7 has no change numbers and no object lock,
// so it is left unchanged.
func (m *Machine) SkipLostVersions() error {
	err := txn.Scan(m.DB, []byte{txn.RowUsage}, func(key, value []byte) error {
		var u UsageRow
		if err := codec.Decode(value, u.Code); err != nil || u.Seq == 0 {
			return err
		}
		u.Seq += SeqGap
		return m.Put(key, u.Code)
	})
	if err != nil {
		return err
	}
	if locks, err := anyLockBucket(m.DB); err != nil || !locks {
		return err
	}
	return m.Set(holdKey(), nil)
}

func anyLockBucket(rows pebble.Reader) (found bool, err error) {
	err = txn.Each(rows, txn.RowBucket, (*Bucket).Code, func(b Bucket) { found = found || b.ObjectLock })
	return found, err
}

// SetHold is the command that starts or ends the hold.
type SetHold struct {
	Request layout.RequestID
	Held    bool
}

func (*SetHold) CommandKind() txn.Kind { return txn.KindSetHold }
func (x *SetHold) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Bool(&x.Held)
}

func (x *SetHold) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if x.Held {
			return txn.Result{}, m.Set(holdKey(), nil)
		}
		return txn.Result{}, m.Delete(holdKey())
	})
}

// HoldVersions starts the hold, which lasts until ReleaseVersions is called. It does nothing if no bucket has
// object lock.
func (r *Catalog) HoldVersions(ctx context.Context) error {
	needed, err := txn.Query(ctx, r.db, func(rows pebble.Reader) (bool, error) {
		held, heldErr := txn.GetRow(rows, holdKey(), nil)
		locks, err := anyLockBucket(rows)
		return locks && !held, errors.Join(heldErr, err)
	})
	if err != nil || !needed {
		return err
	}
	return r.db.Do(ctx, &SetHold{Request: layout.NewRequestID(), Held: true})
}

// ReleaseVersions ends the hold that a restore or HoldVersions started. If there is no hold, it proposes no
// command. It therefore also succeeds at cluster versions that do not support SetHold.
func (r *Catalog) ReleaseVersions(ctx context.Context) error {
	held, err := txn.Query(ctx, r.db, func(rows pebble.Reader) (bool, error) { return txn.GetRow(rows, holdKey(), nil) })
	if err != nil || !held {
		return err
	}
	return r.db.Do(ctx, &SetHold{Request: layout.NewRequestID()})
}

// VersionsHeld reports whether the hold is in effect in this node's copy, which may lag.
func (r *Catalog) VersionsHeld() (bool, error) {
	if err := r.db.Replica.InService(); err != nil {
		return false, err
	}
	return txn.LocalRow(r.db.Replica, holdKey(), nil)
}
