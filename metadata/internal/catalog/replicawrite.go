package catalog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ReplicaOp says what a ReplicaWrite does. The values are part of the formats.
type ReplicaOp uint8

// The operations on a replica.
const (
	ReplicaPut    ReplicaOp = iota + 1 // adds a version at its change number, or replaces the null version
	ReplicaUpdate                      // sets the tags, ACL and lock of a version
	ReplicaDelete                      // removes a version permanently

	// These need Version8.
	ReplicaRetain  // notes that the source no longer has a version
	ReplicaRecover // is a put in the source bucket, of a version that only its replica still has
)

// ReplicaWrite changes one version of a bucket in replica mode.
type ReplicaWrite struct {
	Op     ReplicaOp
	Source FeedID
	Link   layout.RequestID // must be that of the replica's checkpoint; needs Version8
	// Version is the version as the source has it. ReplicaDelete and ReplicaRetain use only its bucket, key and ID.
	Version Object
	// Seen is what the replica had under that ID when it was read, or nil. If that has changed
	// since, the write is refused with ErrObjectChanged.
	Seen   *Object
	Bypass bool // governance retention may be shortened or ignored

	// The rest is only for ReplicaPut and ReplicaRecover.
	Content    *Content        // nil for a delete marker
	Superseded time.Time       // when the version became noncurrent at the source; zero if it is current
	Versioning VersioningState // of the source bucket, which the replica takes over
}

type writeReplica struct {
	Request layout.RequestID
	ReplicaWrite
	seen [16]byte // the digest of Seen, which is not encoded; zero for nil
}

func (*writeReplica) kind() commandKind { return kindWriteReplica }
func (x *writeReplica) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	if codec.Uint(c, &x.Op, ReplicaRecover); x.Op > ReplicaDelete {
		needs(c, Version8)
	}
	c.Uint((*uint64)(&x.Source))
	x.Version.code(c)
	c.Fixed(x.seen[:])
	c.Bool(&x.Bypass)
	codePointer(c, &x.Content, (*Content).code)
	c.Time(&x.Superseded)
	codec.Uint(c, &x.Versioning, VersioningSuspended)
	codeEnd(c, &x.Link, func(link *layout.RequestID, c *codec.Coder) {
		needs(c, Version8)
		c.Fixed(link[:])
	})
}

func (x *writeReplica) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) { return x.write(m) })
}

func (x *writeReplica) write(m *Machine) (Result, error) {
	b, r, err := m.availableBucket(x.Version.Bucket)
	if refused(r, err) {
		return r, err
	}
	if x.Op == ReplicaRecover {
		return x.recover(b)
	}
	if why := b.AcceptsReplication(x.Source); why != nil {
		return refuse(why), nil
	}
	if b.FeedFull {
		return refuse(ErrFeedFull), nil
	}
	s, err := b.replicaState()
	if err != nil || x.Link != s.Link {
		return refuse(ErrHistoryDiverged), err
	}
	if r, err := x.change(b); refused(r, err) {
		return r, err
	}
	s.Writes, s.Heard = s.Writes+1, m.now
	return Result{}, b.saveReplicaState(s)
}

func (x *writeReplica) recover(b *bucketState) (Result, error) {
	switch {
	case b.ReadOnly() != nil:
		return refuse(b.ReadOnly()), nil
	case b.Migrating:
		return refuse(ErrMigrating), nil
	}
	return x.change(b)
}

func (x *writeReplica) change(b *bucketState) (Result, error) {
	old, err := findVersion(b.m.batch, b.Name, x.Version.Key, x.Version.Version())
	var digest [16]byte
	if old != nil {
		digest, err = digest16(old.Object.code)
	}
	switch {
	case err != nil || digest != x.seen:
		return refuse(ErrObjectChanged), err
	case x.Op == ReplicaPut && x.repairs(old):
		return x.repair(b, old)
	case x.Op == ReplicaPut, x.Op == ReplicaRecover:
		return x.put(b, old)
	case x.Op == ReplicaRetain && old != nil:
		old.Retained = later(b.m.now, time.Unix(0, 0).UTC())
		return Result{}, b.m.putVersion(old)
	case x.Op == ReplicaUpdate && old != nil && old.DeleteMarker && !old.Retained.IsZero(): // the source has it again
		old.Retained = time.Time{}
		return Result{}, b.m.putVersion(old)
	case x.Op == ReplicaUpdate && old != nil && !old.DeleteMarker:
		return x.update(b, old)
	case x.Op == ReplicaDelete && old != nil:
		if r, err := x.mayDestroy(b, old); refused(r, err) {
			return r, err
		}
		return Result{}, errors.Join(b.destroy(old), b.save())
	}
	return refuse(ErrInvalid), nil
}

// mayDestroy enforces the replica's retention. It ignores a legal hold, which the source must have
// turned off before the delete, and which the same caller could turn off here.
func (x *writeReplica) mayDestroy(b *bucketState, v *versionRow) (Result, error) {
	unheld := *v
	unheld.Lock.Hold = 0
	return b.mayDestroy(&unheld, x.Bypass)
}

func (x *writeReplica) update(b *bucketState, v *versionRow) (Result, error) {
	before, lock := v.Optional, x.Version.Lock
	if r := b.importLock(&lock); r.Code != codeOK {
		return r, nil
	}
	if lock.Mode == v.Lock.Mode && !lock.Until.Before(v.Lock.Until) {
		lock.NotBefore = max(lock.NotBefore, v.Lock.NotBefore)
	} else if r, err := b.checkLock(Lock{Retention: v.Lock.Retention, NotBefore: v.Lock.NotBefore}, x.Bypass); refused(r, err) {
		return r, err
	}
	v.Tags, v.PublicRead, v.Lock, v.Retained = x.Version.Tags, x.Version.PublicRead, lock, time.Time{}
	return Result{}, b.rewrite(v, &before)
}

// version returns the row that a put adds, without its content. It reports false if the row
// check would not accept it.
func (x *writeReplica) version() (o Object, valid bool) {
	o = x.Version
	o.ID, o.Parts, o.Owner, o.DataKey, o.UploadACL = layout.UploadID{}, 0, "", nil, ""
	o.ObjectSync = ObjectSync{Replica: x.Op == ReplicaPut}
	o.Appendable = o.Appendable && x.Versioning == Unversioned
	seq, inID := o.VersionID.seq()
	switch {
	case o.Key == "" || o.DeleteMarker != (x.Content == nil) || o.VersionID == NullVersion:
		return o, false
	case o.DeleteMarker && (o.Size != 0 || o.Lock != Lock{}), o.hasVersion() && x.Versioning == Unversioned:
		return o, false
	}
	return o, o.VersionID == "" || inID && seq == o.Seq && seq > 0 || o.imported() && o.VersionID.Importable()
}

func (x *writeReplica) put(b *bucketState, old *versionRow) (Result, error) {
	o, valid := x.version()
	if !valid {
		return refuse(ErrInvalid), nil
	}
	if r, err := x.checkPosition(b, &o, old); refused(r, err) {
		return r, err
	}
	if r, err := x.checkData(b, &o, old); refused(r, err) {
		return r, err
	}
	if x.Op == ReplicaPut {
		b.followVersioning(x.Versioning)
		b.Source = x.Source
	} else if b.Versioning == Unversioned && o.hasVersion() {
		b.followVersioning(x.Versioning)
	}
	b.Seq, b.Imported = max(b.Seq, o.Seq), b.Imported || o.imported()
	change, err := ChangeMarker, error(nil)
	if x.Content != nil {
		change, err = ChangePut, b.adoptContent(x.Content)
	}
	if old != nil {
		err = errors.Join(err, b.release(old), b.remove(old, false))
	}
	return Result{}, errors.Join(err, b.recordChange(change, &o), b.insertAtSeq(&o, x.Superseded), b.saveBucket())
}

// checkPosition refuses a version that does not fit among the others of its key. That happens only
// if the source has lost changes, as in a registry restore. A recovered version must not replace or
// hide one that was written later, nor replace a locked one.
func (x *writeReplica) checkPosition(b *bucketState, o *Object, old *versionRow) (Result, error) {
	recovers := x.Op == ReplicaRecover
	if old != nil {
		if old.VersionID != "" || o.Seq < old.Seq || recovers && !o.Modified.After(old.Modified) {
			return refuse(ErrReplicaDiverged), nil
		}
		if recovers {
			if r, err := b.mayDestroy(old, false); refused(r, err) {
				return r, err
			}
		}
		if r, err := x.mayDestroy(b, old); refused(r, err) || o.Seq == old.Seq {
			return r, err
		}
	}
	current, err := b.current(o.Key)
	if err != nil {
		return Result{}, err
	}
	taken, err := b.m.has(versionKey(b.Name, o.Key, o.Seq))
	hides := recovers && current != nil && current.Seq < o.Seq && current.Modified.After(o.Modified)
	if taken || hides || current != nil && current.Seq == o.Seq {
		return refuse(ErrReplicaDiverged), err
	}
	return Result{}, err
}

// checkData checks the lock, the content and the quota, and completes o.
func (x *writeReplica) checkData(b *bucketState, o *Object, old *versionRow) (Result, error) {
	if r := b.importLock(&o.Lock); r.Code != codeOK || x.Content == nil && old != nil {
		return r, nil
	}
	if x.Content == nil {
		hidden, err := b.current(o.Key)
		if err != nil {
			return Result{}, err
		}
		if hidden != nil && hidden.Seq > o.Seq {
			hidden = nil
		}
		return b.admitMarker(hidden, Usage{DeleteMarkers: 1})
	}
	if r, err := b.m.checkContent(x.Content, o); refused(r, err) {
		return r, err
	}
	if o.Checksum = x.Version.Checksum; o.Size != x.Version.Size {
		return refuse(ErrInvalid), nil
	}
	count, err := b.m.uploadCount(x.Content.ID)
	if err != nil {
		return Result{}, err
	}
	delta := (&versionRow{Object: *o, current: true}).usage().minus(count.usage())
	if old != nil {
		delta = delta.minus(old.usage())
	}
	return b.m.admit(usageChange{b, delta})
}

// insertAtSeq adds a version where its change number puts it, above or below the current one.
func (b *bucketState) insertAtSeq(o *Object, superseded time.Time) error {
	current, err := b.current(o.Key)
	v := &versionRow{Object: *o, current: current == nil || current.Seq < o.Seq}
	switch {
	case err != nil:
		return err
	case !v.current:
		v.Superseded, v.Appendable = superseded, false
		if superseded.IsZero() {
			v.Superseded = current.Modified
		}
	case current != nil:
		err = b.remove(current, false)
		current.current, current.Superseded, current.Appendable = false, o.Modified, false
		err = errors.Join(err, b.insert(current))
	}
	return errors.Join(err, b.insert(v))
}

// WriteReplica changes one version of a replica, and binds the replica to the source if it is its first.
func (r *Catalog) WriteReplica(ctx context.Context, w ReplicaWrite) (err error) {
	x := &writeReplica{Request: layout.NewRequestID(), ReplicaWrite: w}
	if x.Seen = nil; w.Seen != nil {
		if x.seen, err = digest16(w.Seen.code); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
	}
	return r.do(ctx, x)
}
