package catalog

import (
	"errors"
	"fmt"
	"time"
)

// Every command that adds a version calls push, and every command that removes one calls destroy.
// A refusal does not roll back the batch, so each has a check that writes nothing and comes first:
// planPush and mayDestroy.

// maxClockStep is how far a command's clock may be behind the last stamp before that stamp counts
// as wrong. It is the skew that request signatures allow.
const maxClockStep = 15 * time.Minute

// firstSeq is the lowest change number. Lower ones are reserved for imported versions.
const firstSeq = 1 << 32

// now returns the proposer's wall clock, or the last stamp if the command has none.
func (b *bucketState) now() time.Time {
	if b.m.now.IsZero() {
		return b.Stamp
	}
	return b.m.now
}

// beginVersions starts the change numbers and stamps of a bucket that becomes versioned.
func (b *bucketState) beginVersions() {
	b.Stamp = later(b.m.now, time.Unix(0, 0).UTC())
	b.Seq = max(b.Seq, firstSeq, uint64(b.Stamp.UnixMicro()))
	b.Base, b.Horizon = b.Seq, b.Stamp
}

// tick takes the command's stamp, once. Stamps follow the order of the log, except after a wrong
// clock was corrected: otherwise one date in the future would stay for years.
func (b *bucketState) tick() error {
	if b.stamped {
		return nil
	}
	b.stamped = true
	now, last := b.now(), b.Stamp
	if !now.Before(last.Add(-maxClockStep)) {
		b.Stamp = later(last, now)
		return nil
	}
	b.Stamp, b.Base, b.Horizon = now, b.Seq, now
	return b.m.note(Event{Kind: EventBucketClock, At: now, Reason: fmt.Sprintf(
		"bucket %q: the clock moved back from %s to %s; earlier states of the bucket can no longer be restored exactly",
		b.Name, last.Format(time.RFC3339), now.Format(time.RFC3339))})
}

// current returns the current version of a key, or nil.
func (b *bucketState) current(key string) (*versionRow, error) {
	v := &versionRow{current: true}
	found, err := b.m.get(objectKey(b.Name, key), v.code)
	switch {
	case found && v.Bucket == b.Name:
		return v, nil
	case err != nil || b.Versioning == Unversioned: // it has no markers
		return nil, err
	}
	return getVersion(b.m.batch, b.Name, markerKey(b.Name, key))
}

// pushPlan is what a new version does to the others of its key.
type pushPlan struct {
	demoted   *versionRow // the current version, if it becomes noncurrent
	destroyed *versionRow // the null version, unless versioning is enabled
	delta     Usage       // the change of the counters, with the new version
}

// planPush checks that o may become the current version of its key.
func (b *bucketState) planPush(o *Object) (p pushPlan, r Result, err error) {
	if p.demoted, err = b.current(o.Key); err != nil {
		return p, r, err
	}
	switch {
	case p.demoted == nil || b.Versioning == VersioningEnabled:
	case p.demoted.VersionID == "":
		p.demoted, p.destroyed = nil, p.demoted
	default:
		if p.destroyed, err = noncurrentVersion(b.m.batch, b.Name, o.Key, NullVersion); err != nil {
			return p, r, err
		}
	}
	if b.keeps(o) {
		p.delta = (&versionRow{Object: *o, current: true}).usage()
	}
	if p.demoted != nil {
		p.delta = p.delta.minus(p.demoted.usage()).plus((&versionRow{Object: p.demoted.Object}).usage())
	}
	if p.destroyed != nil {
		p.delta = p.delta.minus(p.destroyed.usage())
		r, err = b.mayDestroy(p.destroyed, false)
	}
	return p, r, err
}

// keeps reports whether o gets a row. A delete in an unversioned bucket leaves no marker.
func (b *bucketState) keeps(o *Object) bool { return !o.DeleteMarker || b.Versioning != Unversioned }

// planWrite is planPush and the quota check, for a client's write.
func (b *bucketState) planWrite(o *Object) (p pushPlan, r Result, err error) {
	if p, r, err = b.planPush(o); !refused(r, err) {
		r, err = b.m.admit(usageChange{b, p.delta})
	}
	return p, r, err
}

// push makes o the current version of its key. In a versioned bucket it sets the ID, number, time
// and default retention of o. The caller has counted o among the objects that share its parts.
// The feed gets one entry; change is its type, unless o is a delete marker.
func (b *bucketState) push(p pushPlan, o *Object, command [16]byte, change ChangeType) error {
	o.Seq, o.VersionID, o.ObjectSync = 0, "", ObjectSync{}
	if b.Versioning != Unversioned {
		if err := b.tick(); err != nil {
			return err
		}
		o.Seq, o.Modified, o.Appendable = b.takeSeq(), b.Stamp, false
		if b.Versioning == VersioningEnabled {
			o.VersionID = newVersionID(o.Seq, command)
		}
		b.applyDefaultRetention(o)
	}
	err := errors.Join(b.recordPush(p, o, change), b.tracePush(p, o.Key))
	next := &versionRow{Object: *o, current: true}
	if v := p.destroyed; v != nil {
		b.raiseHorizon(v)
		err = errors.Join(err, b.release(v), b.remove(v, v.current && !v.DeleteMarker && !o.DeleteMarker))
	}
	if v := p.demoted; v != nil {
		err = errors.Join(err, b.remove(v, v.DeleteMarker == o.DeleteMarker))
		// A noncurrent version may share its parts with a restored one, so they must not grow.
		v.current, v.Superseded, v.Appendable = false, b.Stamp, false
		err = errors.Join(err, b.insert(v))
	}
	if !b.keeps(o) {
		return err
	}
	return errors.Join(err, b.insert(next))
}

// recordPush reports a push, and sets o.Changed. Deleting an absent key changes nothing.
func (b *bucketState) recordPush(p pushPlan, o *Object, change ChangeType) error {
	switch {
	case !b.keeps(o) && p.destroyed == nil:
		return nil
	case !b.keeps(o):
		return b.record(entryOf(ChangeDelete, &p.destroyed.Object))
	case o.DeleteMarker:
		change = ChangeMarker
	}
	if b.Versioning == Unversioned {
		return b.recordChange(change, o)
	}
	if b.Replicated {
		o.Changed = o.Seq
	}
	e := entryOf(change, o)
	e.Seq = o.Seq
	return b.record(e)
}

// mayDestroy decides whether a version may be removed permanently.
func (b *bucketState) mayDestroy(v *versionRow, bypass bool) (Result, error) {
	if b.ObjectLock && !v.DeleteMarker { // see hold.go
		if held, err := b.m.has(holdKey()); held || err != nil {
			return refuse(ErrRegistryHold), err
		}
		if v.Stub == StubListed { // its lock is not known
			return refuse(ErrStub), nil
		}
	}
	return b.checkLock(v.Lock, bypass)
}

// destroy removes a version permanently. If it was current, the next older one takes its place.
func (b *bucketState) destroy(v *versionRow) error {
	e := entryOf(ChangeDelete, &v.Object)
	if b.Versioning != Unversioned {
		e.Seq = b.takeSeq()
	}
	if err := errors.Join(b.release(v), b.remove(v, false), b.record(e)); err != nil || b.Versioning == Unversioned {
		return err
	}
	if !v.current {
		b.raiseHorizon(v)
		return nil
	}
	below, err := versionBelow(b.m.batch, v)
	if err != nil || below == nil && v.DeleteMarker { // without a lone marker the key is just as absent
		return err
	}
	err = b.tick()
	if b.raiseHorizon(v); err != nil || below == nil {
		return err
	}
	err = b.remove(below, false)
	below.current, below.Superseded = true, time.Time{}
	return errors.Join(err, b.insert(below))
}

// raiseHorizon records that the times at which v was current can no longer be restored.
func (b *bucketState) raiseHorizon(v *versionRow) {
	if v.current {
		b.Horizon = b.Stamp
	} else {
		b.Horizon = later(b.Horizon, earlier(v.Superseded, b.Stamp))
	}
}

// release gives up a version's share of its parts.
func (b *bucketState) release(v *versionRow) error {
	if v.DeleteMarker {
		return nil
	}
	if v.Stub != NoStub {
		return b.m.releaseStub(&v.Object)
	}
	return b.m.dropName(v.ID)
}

// insert writes and counts the rows of a version.
func (b *bucketState) insert(v *versionRow) error {
	b.use(v.usage())
	err := b.m.putVersion(v)
	if v.needsIDRow() {
		err = errors.Join(err, b.m.put(versionIDKey(v.Bucket, v.Key, v.Version()), codeSeq(&v.Seq)))
	}
	return err
}

// remove undoes insert. It saves the tombstone for a current row that is about to be overwritten.
func (b *bucketState) remove(v *versionRow, overwritten bool) error {
	b.use(Usage{}.minus(v.usage()))
	if overwritten {
		return nil
	}
	err := b.m.delete(v.key())
	if v.needsIDRow() {
		err = errors.Join(err, b.m.delete(versionIDKey(v.Bucket, v.Key, v.Version())))
	}
	return err
}
