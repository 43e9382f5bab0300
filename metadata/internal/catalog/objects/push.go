package objects

import (
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Every command that adds a version calls Push, and every command that removes one calls Destroy.
// A refusal does not roll back the batch, so each has a check that writes nothing and comes first:
// PlanPush and MayDestroy.

// MaxClockStep is how far a command's clock may be behind the last stamp before that stamp counts
// as wrong. It is the skew that request signatures allow.
const MaxClockStep = 15 * time.Minute

// FirstSeq is the lowest change number. Lower ones are reserved for imported versions.
const FirstSeq = 1 << 32

// Now returns the proposer's wall clock, or the last stamp if the command has none.
func (b *BucketState) Now() time.Time {
	if b.M.Now.IsZero() {
		return b.Stamp
	}
	return b.M.Now
}

// BeginVersions starts the change numbers and stamps of a bucket that becomes versioned.
func (b *BucketState) BeginVersions() {
	b.Stamp = txn.Later(b.M.Now, time.Unix(0, 0).UTC())
	b.Seq = max(b.Seq, FirstSeq, uint64(b.Stamp.UnixMicro()))
	b.Base, b.Horizon = b.Seq, b.Stamp
}

// Tick takes the command's stamp, once. Stamps follow the order of the log, except after a wrong
// clock was corrected: otherwise one date in the future would stay for years.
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
	case err != nil || b.Versioning == Unversioned: // it has no markers
		return nil, err
	}
	return GetVersion(b.M.Batch, b.Name, MarkerKey(b.Name, key))
}

// pushPlan is what a new version does to the others of its key.
type pushPlan struct {
	demoted   *VersionRow // the current version, if it becomes noncurrent
	destroyed *VersionRow // the null version, unless versioning is enabled
	delta     Usage       // the change of the counters, with the new version
}

// PlanPush checks that o may become the current version of its key.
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

// keeps reports whether o gets a row. A delete in an unversioned bucket leaves no marker.
func (b *BucketState) keeps(o *Object) bool { return !o.DeleteMarker || b.Versioning != Unversioned }

// planWrite is PlanPush and the quota check, for a client's write.
func (b *BucketState) planWrite(o *Object) (p pushPlan, r txn.Result, err error) {
	if p, r, err = b.PlanPush(o); !access.Refused(r, err) {
		r, err = b.M.Admit(UsageChange{b, p.delta})
	}
	return p, r, err
}

// Push makes o the current version of its key. In a versioned bucket it sets the ID, number, time
// and default retention of o. The caller has counted o among the objects that share its parts.
// The feed gets one entry; change is its type, unless o is a delete marker.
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
		// A noncurrent version may share its parts with a restored one, so they must not grow.
		v.Current, v.Superseded, v.Appendable = false, b.Stamp, false
		err = errors.Join(err, b.Insert(v))
	}
	if !b.keeps(o) {
		return err
	}
	return errors.Join(err, b.Insert(next))
}

// recordPush reports a push, and sets o.Changed. Deleting an absent key changes nothing.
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

// MayDestroy decides whether a version may be removed permanently.
func (b *BucketState) MayDestroy(v *VersionRow, bypass bool) (txn.Result, error) {
	if b.ObjectLock && !v.DeleteMarker { // see restorehold.go
		if held, err := b.M.Has(holdKey()); held || err != nil {
			return txn.Refuse(txn.ErrRegistryHold), err
		}
		if v.Stub == StubListed { // its lock is not known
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
	if err != nil || below == nil && v.DeleteMarker { // without a lone marker the key is just as absent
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

// raiseHorizon records that the times at which v was current can no longer be restored.
func (b *BucketState) raiseHorizon(v *VersionRow) {
	if v.Current {
		b.Horizon = b.Stamp
	} else {
		b.Horizon = txn.Later(b.Horizon, txn.Earlier(v.Superseded, b.Stamp))
	}
}

// Release gives up a version's share of its parts.
func (b *BucketState) Release(v *VersionRow) error {
	if v.DeleteMarker {
		return nil
	}
	if v.Stub != NoStub {
		return b.M.releaseStub(&v.Object)
	}
	return b.M.dropName(v.ID)
}

// Insert writes and counts the rows of a version.
func (b *BucketState) Insert(v *VersionRow) error {
	b.use(v.Usage())
	err := b.M.PutVersion(v)
	if v.NeedsIDRow() {
		err = errors.Join(err, b.M.Put(VersionIDKey(v.Bucket, v.Key, v.Version()), CodeSeq(&v.Seq)))
	}
	return err
}

// Remove undoes insert. It saves the tombstone for a current row that is about to be overwritten.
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
