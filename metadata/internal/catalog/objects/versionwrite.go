package objects

import (
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Commands add a client's new object version with Push, and remove a version permanently with Destroy. Refusing a
// command does not roll back its writes, so a command must make all checks before its first write. PlanPush and
// MayDestroy are the checks for Push and Destroy, and they write nothing.
//
// Each change in a versioned bucket gets an increasing change number, and a timestamp that is called its stamp. A
// point-in-time restore uses the stamps to return the bucket to an earlier state. The bucket's horizon is the
// earliest time to which it can still be restored exactly. See UsageRow, and "Versions" in DESIGN.md.
//
// The null version of a key is the version that was written while versioning was not enabled.

// MaxClockStep is how far a command's wall clock may be behind the bucket's last stamp. If it is further behind,
// the stamp is assumed to have come from a wrong clock. The value is the clock skew that request signatures allow.
const MaxClockStep = 15 * time.Minute

// FirstSeq is the lowest change number that a versioned bucket assigns to its own changes. Lower numbers are
// reserved for versions that a migration imports.
const FirstSeq = 1 << 32

// Now returns the wall clock of the node that proposed the command, or the bucket's last stamp if the command
// carries no clock.
func (b *BucketState) Now() time.Time {
	if b.M.Now.IsZero() {
		return b.Stamp
	}
	return b.M.Now
}

// BeginVersions initializes the change number, stamp and horizon of a bucket that becomes versioned.
func (b *BucketState) BeginVersions() {
	b.Stamp = txn.Later(b.M.Now, time.Unix(0, 0).UTC())
	b.Seq = max(b.Seq, FirstSeq, uint64(b.Stamp.UnixMicro()))
	b.Base, b.Horizon = b.Seq, b.Stamp
}

// Tick sets b.Stamp to the stamp of the current command. Further calls for the same command do nothing.
//
// The new stamp is normally the later of the last stamp and the command's clock, so stamps follow the order of the
// log. With only that rule, a single command from a clock that is years ahead would keep the stamp at that future
// time for years. So if the command's clock is more than MaxClockStep behind the last stamp, Tick moves the stamp
// back to that clock. It then also resets the horizon and records a cluster event.
func (b *BucketState) Tick() error {
	if b.Stamped {
		return nil
	}
	b.Stamped = true
	now, last := b.Now(), b.Stamp
	if !now.Before(last.Add(-MaxClockStep)) {
		b.Stamp = txn.Later(last, now)
		return nil
	}
	b.Stamp, b.Base, b.Horizon = now, b.Seq, now
	return b.M.Note(topology.Event{Kind: topology.EventBucketClock, At: now, Reason: fmt.Sprintf(
		"bucket %q: the clock moved back from %s to %s; earlier states of the bucket can no longer be restored exactly",
		b.Name, last.Format(time.RFC3339), now.Format(time.RFC3339))})
}

// Current returns the current version of a key, or nil.
func (b *BucketState) Current(key string) (*VersionRow, error) {
	v := &VersionRow{Current: true}
	found, err := b.M.Get(ObjectKey(b.Name, key), v.Code)
	switch {
	case found && v.Bucket == b.Name:
		return v, nil
	case err != nil || b.Versioning == Unversioned: // an unversioned bucket has no delete markers
		return nil, err
	}
	return GetVersion(b.M.Batch, b.Name, MarkerKey(b.Name, key))
}

// pushPlan describes the effect of a new version on the existing versions of its key.
type pushPlan struct {
	demoted *VersionRow // the current version, if it becomes noncurrent
	// destroyed is the key's existing null version, if the new version replaces it. It is always nil while
	// versioning is enabled.
	destroyed *VersionRow
	delta     Usage // the net change in the bucket's usage, including the new version
}

// PlanPush checks that o may become the current version of its key, and returns the plan to pass to Push.
func (b *BucketState) PlanPush(o *Object) (p pushPlan, r txn.Result, err error) {
	if p.demoted, err = b.Current(o.Key); err != nil {
		return p, r, err
	}
	switch {
	case p.demoted == nil || b.Versioning == VersioningEnabled:
	case p.demoted.VersionID == "":
		p.demoted, p.destroyed = nil, p.demoted
	default:
		if p.destroyed, err = noncurrentVersion(b.M.Batch, b.Name, o.Key, NullVersion); err != nil {
			return p, r, err
		}
	}
	if b.keeps(o) {
		p.delta = (&VersionRow{Object: *o, Current: true}).Usage()
	}
	if p.demoted != nil {
		p.delta = p.delta.Minus(p.demoted.Usage()).Plus((&VersionRow{Object: p.demoted.Object}).Usage())
	}
	if p.destroyed != nil {
		p.delta = p.delta.Minus(p.destroyed.Usage())
		r, err = b.MayDestroy(p.destroyed, false)
	}
	return p, r, err
}

// keeps reports whether Push stores a row for o. It is false only for a delete marker in an unversioned bucket.
func (b *BucketState) keeps(o *Object) bool { return !o.DeleteMarker || b.Versioning != Unversioned }

// planWrite is like PlanPush, but also checks the KMS key and the quotas.
func (b *BucketState) planWrite(o *Object) (p pushPlan, r txn.Result, err error) {
	if r, err = b.M.CheckKMSKey(o.DataKey); access.Refused(r, err) {
		return p, r, err
	}
	if p, r, err = b.PlanPush(o); !access.Refused(r, err) {
		r, err = b.M.Admit(UsageChange{b, p.delta})
	}
	return p, r, err
}

// Push makes o the current version of its key. In a versioned bucket, it sets the version ID, change number,
// modification time and default retention of o. `command` is the ID of the calling command, from which the version
// ID is derived. If o shares its parts with another version, the caller must already have called AddName, which
// increments the reference count of the parts.
//
// Push records the write in the bucket's change feed. `change` is the type of that feed entry, and is ignored if o
// is a delete marker.
func (b *BucketState) Push(p pushPlan, o *Object, command [16]byte, change ChangeType) error {
	o.Seq, o.VersionID, o.ObjectSync = 0, "", ObjectSync{}
	if b.Versioning != Unversioned {
		if err := b.Tick(); err != nil {
			return err
		}
		o.Seq, o.Modified, o.Appendable = b.takeSeq(), b.Stamp, false
		if b.Versioning == VersioningEnabled {
			o.VersionID = NewVersionID(o.Seq, command)
		}
		b.applyDefaultRetention(o)
	}
	err := errors.Join(b.recordPush(p, o, change), b.tracePush(p, o.Key))
	next := &VersionRow{Object: *o, Current: true}
	if v := p.destroyed; v != nil {
		b.raiseHorizon(v)
		err = errors.Join(err, b.Release(v), b.Remove(v, v.Current && !v.DeleteMarker && !o.DeleteMarker))
	}
	if v := p.demoted; v != nil {
		err = errors.Join(err, b.Remove(v, v.DeleteMarker == o.DeleteMarker))
		// An appendable object must not share its parts. A point-in-time restore may create a copy that shares the
		// parts of a noncurrent version, so this version stops being appendable.
		v.Current, v.Superseded, v.Appendable = false, b.Stamp, false
		err = errors.Join(err, b.Insert(v))
	}
	if !b.keeps(o) {
		return err
	}
	return errors.Join(err, b.Insert(next))
}

// recordPush records the feed entry for Push. In a replicated bucket, it also stores the entry's change number in
// o.Changed. It records nothing for the delete of a missing key in an unversioned bucket.
func (b *BucketState) recordPush(p pushPlan, o *Object, change ChangeType) error {
	switch {
	case !b.keeps(o) && p.destroyed == nil:
		return nil
	case !b.keeps(o):
		return b.record(entryOf(ChangeDelete, &p.destroyed.Object))
	case o.DeleteMarker:
		change = ChangeMarker
	}
	if b.Versioning == Unversioned {
		return b.RecordChange(change, o)
	}
	if b.Replicated {
		o.Changed = o.Seq
	}
	e := entryOf(change, o)
	e.Seq = o.Seq
	return b.record(e)
}

// MayDestroy returns a refusal if a version must not be removed permanently. bypass overrides an S3 Object Lock
// retention in governance mode.
func (b *BucketState) MayDestroy(v *VersionRow, bypass bool) (txn.Result, error) {
	// After the registry is restored from a backup, objects in buckets with object lock cannot be deleted
	// permanently until an operator releases the hold; see restorehold.go.
	if b.ObjectLock && !v.DeleteMarker {
		if held, err := b.M.Has(holdKey()); held || err != nil {
			return txn.Refuse(txn.ErrRegistryHold), err
		}
		if v.Stub == StubListed { // a migration has not fetched this version's lock yet
			return txn.Refuse(txn.ErrStub), nil
		}
	}
	return b.CheckLock(v.Lock, bypass)
}

// Destroy removes a version permanently. If it was current, the next older one takes its place.
func (b *BucketState) Destroy(v *VersionRow) error {
	e := entryOf(ChangeDelete, &v.Object)
	if b.Versioning != Unversioned {
		e.Seq = b.takeSeq()
	}
	if err := errors.Join(b.Release(v), b.Remove(v, false), b.record(e)); err != nil || b.Versioning == Unversioned {
		return err
	}
	if !v.Current {
		b.raiseHorizon(v)
		return nil
	}
	below, err := VersionBelow(b.M.Batch, v)
	// If v is a delete marker with no older version, the horizon need not change. With or without v, the key
	// appears absent at all past times.
	if err != nil || below == nil && v.DeleteMarker {
		return err
	}
	err = b.Tick()
	if b.raiseHorizon(v); err != nil || below == nil {
		return err
	}
	err = b.Remove(below, false)
	below.Current, below.Superseded = true, time.Time{}
	return errors.Join(err, b.Insert(below))
}

// raiseHorizon advances the horizon because v is being removed. Without v, the bucket can no longer be restored
// exactly to a time at which v was current.
func (b *BucketState) raiseHorizon(v *VersionRow) {
	if v.Current {
		b.Horizon = b.Stamp
	} else {
		b.Horizon = txn.Later(b.Horizon, txn.Earlier(v.Superseded, b.Stamp))
	}
}

// Release drops the reference from a version to its parts. For a version that a migration has not copied yet, it
// updates the migration's counters instead.
func (b *BucketState) Release(v *VersionRow) error {
	if v.DeleteMarker {
		return nil
	}
	if v.Stub != NoStub {
		return b.M.releaseStub(&v.Object)
	}
	return b.M.dropReference(v.ID)
}

// Insert writes the rows of a version and adds it to the bucket's usage.
func (b *BucketState) Insert(v *VersionRow) error {
	b.use(v.Usage())
	err := b.M.PutVersion(v)
	if v.NeedsIDRow() {
		err = errors.Join(err, b.M.Put(VersionIDKey(v.Bucket, v.Key, v.Version()), CodeSeq(&v.Seq)))
	}
	return err
}

// Remove is the inverse of Insert. Pass true for `overwritten` if a new current version is about to be written
// under the same database key. Remove then only updates the usage, and skips the delete that would leave a
// tombstone in Pebble.
func (b *BucketState) Remove(v *VersionRow, overwritten bool) error {
	b.use(Usage{}.Minus(v.Usage()))
	if overwritten {
		return nil
	}
	err := b.M.Delete(v.RowKey())
	if v.NeedsIDRow() {
		err = errors.Join(err, b.M.Delete(VersionIDKey(v.Bucket, v.Key, v.Version())))
	}
	return err
}
