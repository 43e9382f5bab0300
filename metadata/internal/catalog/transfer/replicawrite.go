package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ReplicaOp selects what a ReplicaWrite does to a replica, which is a read-only copy of a source bucket in another
// cluster. The values are stored and must not change.
type ReplicaOp uint8

// These are the operations on a replica. The null version of a key is the version that was written while
// versioning was not enabled. A change number (Seq) orders the versions of a key, and the newest has the highest.
const (
	ReplicaPut    ReplicaOp = iota + 1 // adds a version with the source's change number, or replaces the null version
	ReplicaUpdate                      // sets the tags, ACL and lock of a version
	ReplicaDelete                      // removes a version permanently

	// The following operations need cluster version 8.
	ReplicaRetain // marks a version as deleted at the source, but keeps it in the replica
	// applied to a source bucket, not a replica: adds back a version that the source has lost and a replica still
	// has
	ReplicaRecover

	// The following operations need cluster version 9.
	ReplicaAppend // adds one part to the null version
	ReplicaLink   // like ReplicaPut, but reuses the data of another version in the replica
)

// ReplicaWrite changes one object version in a replica.
type ReplicaWrite struct {
	Op     ReplicaOp
	Source objects.FeedID
	// Link must equal the random ID (Checkpoint.Link) of the checkpoint that the replica last accepted from its
	// source; see ReplicaState. This check rejects writes from a source that has lost changes. Link needs cluster
	// version 8.
	Link layout.RequestID
	// Version is the version as the source has it. ReplicaDelete and ReplicaRetain use only its bucket, key and ID.
	Version objects.Object
	// Seen is the version that the caller found in the replica under the same key and ID, or nil if it found none.
	// If the replica's version has changed since then, the write is rejected with ErrObjectChanged.
	Seen   *objects.Object
	Bypass bool // bypass object lock retention in governance mode

	// The remaining fields are used only by the operations that add a version or data.
	Content    *objects.Content        // nil for a delete marker and for ReplicaLink
	Superseded time.Time               // when the version became noncurrent at the source; zero if it is current
	Versioning objects.VersioningState // the source bucket's versioning state, which the replica adopts
	From       LinkSource              // only for ReplicaLink
}

type WriteReplica struct {
	Request layout.RequestID
	ReplicaWrite
	SeenDigest [16]byte // encoded in place of Seen; zero if Seen is nil
}

func (*WriteReplica) CommandKind() txn.Kind { return txn.KindWriteReplica }
func (x *WriteReplica) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	if codec.Uint(c, &x.Op, ReplicaLink); x.Op > ReplicaRecover {
		txn.Needs(c, txn.Version9)
	} else if x.Op > ReplicaDelete {
		txn.Needs(c, txn.Version8)
	}
	c.Uint((*uint64)(&x.Source))
	x.Version.Code(c)
	c.Fixed(x.SeenDigest[:])
	c.Bool(&x.Bypass)
	txn.CodePointer(c, &x.Content, (*objects.Content).Code)
	c.Time(&x.Superseded)
	codec.Uint(c, &x.Versioning, objects.VersioningSuspended)
	if x.Op == ReplicaLink {
		x.From.Code(c)
	}
	txn.CodeEnd(c, &x.Link, func(link *layout.RequestID, c *codec.Coder) {
		txn.Needs(c, txn.Version8)
		c.Fixed(link[:])
	})
}

func (x *WriteReplica) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) { return x.write(m) })
}

func (x *WriteReplica) write(m *objects.Machine) (txn.Result, error) {
	b, r, err := m.AvailableBucket(x.Version.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	if x.Op == ReplicaRecover {
		return x.recover(b)
	}
	if why := b.AcceptsReplication(x.Source); why != nil {
		return txn.Refuse(why), nil
	}
	if b.FeedFull {
		return txn.Refuse(txn.ErrFeedFull), nil
	}
	s, err := replicaState(b)
	if err != nil || x.Link != s.Link {
		return txn.Refuse(txn.ErrHistoryDiverged), err
	}
	if r, err := x.change(b); access.Refused(r, err) {
		return r, err
	}
	s.Writes, s.Heard = s.Writes+1, m.Now
	return txn.Result{}, saveReplicaState(b, s)
}

func (x *WriteReplica) recover(b *objects.BucketState) (txn.Result, error) {
	switch {
	case b.ReadOnly() != nil:
		return txn.Refuse(b.ReadOnly()), nil
	case b.Migrating:
		return txn.Refuse(txn.ErrMigrating), nil
	}
	return x.change(b)
}

func (x *WriteReplica) change(b *objects.BucketState) (txn.Result, error) {
	old, err := objects.FindVersion(b.M.Batch, b.Name, x.Version.Key, x.Version.Version())
	var digest [16]byte
	if old != nil {
		digest, err = txn.Digest16(old.Object.Code)
	}
	switch {
	case err != nil || digest != x.SeenDigest:
		return txn.Refuse(txn.ErrObjectChanged), err
	case x.Op == ReplicaPut && x.repairs(old):
		return replaceContent(b, old, x.Content)
	case x.Op == ReplicaPut, x.Op == ReplicaRecover:
		return x.put(b, old)
	case x.Op == ReplicaAppend && old != nil && x.Content != nil:
		return x.append(b, old)
	case x.Op == ReplicaLink && x.Content == nil:
		return x.link(b, old)
	case x.Op == ReplicaRetain && old != nil:
		old.Retained = txn.Later(b.M.Now, time.Unix(0, 0).UTC())
		return txn.Result{}, b.M.PutVersion(old)
	case x.Op == ReplicaUpdate && old != nil && old.DeleteMarker && !old.Retained.IsZero(): // the source had deleted this delete marker, and now has it again
		old.Retained = time.Time{}
		return txn.Result{}, b.M.PutVersion(old)
	case x.Op == ReplicaUpdate && old != nil && !old.DeleteMarker:
		return x.update(b, old)
	case x.Op == ReplicaDelete && old != nil:
		if r, err := x.mayDestroy(b, old); access.Refused(r, err) {
			return r, err
		}
		return txn.Result{}, errors.Join(b.Destroy(old), b.Save())
	}
	return txn.Refuse(txn.ErrInvalid), nil
}

// mayDestroy returns a rejection if an object lock retention forbids deleting v. It ignores a legal hold on v, for
// two reasons. First, the source cannot delete a version that has a hold, so the hold must already have been
// removed at the source. Second, enforcing the hold would protect nothing, because the source could remove it from
// the replica with ReplicaUpdate.
func (x *WriteReplica) mayDestroy(b *objects.BucketState, v *objects.VersionRow) (txn.Result, error) {
	unheld := *v
	unheld.Lock.Hold = 0
	return b.MayDestroy(&unheld, x.Bypass)
}

func (x *WriteReplica) update(b *objects.BucketState, v *objects.VersionRow) (txn.Result, error) {
	before, lock := v.Optional, x.Version.Lock
	if r := b.ImportLock(&lock); r.Code != txn.CodeOK {
		return r, nil
	}
	if lock.Mode == v.Lock.Mode && !lock.Until.Before(v.Lock.Until) {
		lock.NotBefore = max(lock.NotBefore, v.Lock.NotBefore)
	} else if r, err := b.CheckLock(objects.Lock{Retention: v.Lock.Retention, NotBefore: v.Lock.NotBefore}, x.Bypass); access.Refused(r, err) {
		return r, err
	}
	v.Tags, v.PublicRead, v.Lock, v.Retained = x.Version.Tags, x.Version.PublicRead, lock, time.Time{}
	return txn.Result{}, b.Rewrite(v, &before)
}

// version returns the object version that x adds, without the fields that reference its data. valid is false if
// the version is malformed. Such a version must not be stored, because the registry's consistency check would
// report it as corrupt.
func (x *WriteReplica) version() (o objects.Object, valid bool) {
	o = x.Version
	o.ID, o.Parts, o.Owner, o.DataKey, o.UploadACL, o.UploadIf = layout.UploadID{}, 0, "", nil, "", objects.Condition{}
	o.ObjectSync = objects.ObjectSync{Replica: x.Op != ReplicaRecover}
	o.Appendable = o.Appendable && x.Versioning == objects.Unversioned
	seq, inID := o.VersionID.Seq()
	switch {
	case o.Key == "" || o.DeleteMarker != (x.Content == nil && x.Op != ReplicaLink) || o.VersionID == objects.NullVersion:
		return o, false
	case o.DeleteMarker && (o.Size != 0 || o.Lock != objects.Lock{}), o.HasVersion() && x.Versioning == objects.Unversioned:
		return o, false
	}
	return o, o.VersionID == "" || inID && seq == o.Seq && seq > 0 || o.Imported() && o.VersionID.Importable()
}

func (x *WriteReplica) put(b *objects.BucketState, old *objects.VersionRow) (txn.Result, error) {
	o, valid := x.version()
	if !valid {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if r, err := x.checkPosition(b, &o, old); access.Refused(r, err) {
		return r, err
	}
	if r, err := x.checkData(b, &o, old); access.Refused(r, err) {
		return r, err
	}
	if x.Op == ReplicaPut {
		followVersioning(b, x.Versioning)
		b.Source = x.Source
	} else if b.Versioning == objects.Unversioned && o.HasVersion() {
		followVersioning(b, x.Versioning)
	}
	b.Seq, b.Imported = max(b.Seq, o.Seq), b.Imported || o.Imported()
	change, err := objects.ChangeMarker, error(nil)
	if x.Content != nil {
		change, err = objects.ChangePut, b.AdoptContent(x.Content)
	}
	if old != nil {
		err = errors.Join(err, b.Release(old), b.Remove(old, false))
	}
	return txn.Result{}, errors.Join(err, b.RecordChange(change, &o), insertAtSeq(b, &o, x.Superseded), b.SaveBucket())
}

// checkPosition rejects the new version o if it does not fit in the order of its key's versions. `old` is the
// existing version with the same ID, which o would replace, or nil. Only a null version may be replaced, and not
// by one with a lower change number. Also, no other version may have the change number of o. A violation of these
// rules indicates that the source has lost changes, for example by restoring a backup.
//
// checkPosition also rejects o if a retention protects `old`. For ReplicaRecover, it further rejects o if `old`
// has a legal hold, if o was not modified later than `old`, or if o would become current in place of a version
// with a later modification time.
func (x *WriteReplica) checkPosition(b *objects.BucketState, o *objects.Object, old *objects.VersionRow) (txn.Result, error) {
	recovers := x.Op == ReplicaRecover
	if old != nil {
		if old.VersionID != "" || o.Seq < old.Seq || recovers && !o.Modified.After(old.Modified) {
			return txn.Refuse(txn.ErrReplicaDiverged), nil
		}
		if recovers {
			if r, err := b.MayDestroy(old, false); access.Refused(r, err) {
				return r, err
			}
		}
		if r, err := x.mayDestroy(b, old); access.Refused(r, err) || o.Seq == old.Seq {
			return r, err
		}
	}
	current, err := b.Current(o.Key)
	if err != nil {
		return txn.Result{}, err
	}
	taken, err := b.M.Has(objects.VersionKey(b.Name, o.Key, o.Seq))
	hides := recovers && current != nil && current.Seq < o.Seq && current.Modified.After(o.Modified)
	if taken || hides || current != nil && current.Seq == o.Seq {
		return txn.Refuse(txn.ErrReplicaDiverged), err
	}
	return txn.Result{}, err
}

// checkData checks the lock, the content and the quota, and fills in the fields of o that describe its data.
func (x *WriteReplica) checkData(b *objects.BucketState, o *objects.Object, old *objects.VersionRow) (txn.Result, error) {
	if r := b.ImportLock(&o.Lock); r.Code != txn.CodeOK || x.Content == nil && old != nil {
		return r, nil
	}
	if x.Content == nil {
		hidden, err := b.Current(o.Key)
		if err != nil {
			return txn.Result{}, err
		}
		if hidden != nil && hidden.Seq > o.Seq {
			hidden = nil
		}
		return b.AdmitMarker(hidden, objects.Usage{DeleteMarkers: 1})
	}
	if r, err := b.M.CheckContent(x.Content, o); access.Refused(r, err) {
		return r, err
	}
	if o.Checksum = x.Version.Checksum; o.Size != x.Version.Size {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	count, err := b.M.UploadCount(x.Content.ID)
	if err != nil {
		return txn.Result{}, err
	}
	delta := (&objects.VersionRow{Object: *o, Current: true}).Usage().Minus(count.Usage())
	if old != nil {
		delta = delta.Minus(old.Usage())
	}
	return b.M.Admit(objects.UsageChange{Bucket: b, Delta: delta})
}

// insertAtSeq inserts o among the versions of its key according to its change number. It becomes the current
// version only if that number is the highest.
func insertAtSeq(b *objects.BucketState, o *objects.Object, superseded time.Time) error {
	current, err := b.Current(o.Key)
	v := &objects.VersionRow{Object: *o, Current: current == nil || current.Seq < o.Seq}
	switch {
	case err != nil:
		return err
	case !v.Current:
		v.Superseded, v.Appendable = superseded, false
		if superseded.IsZero() {
			v.Superseded = current.Modified
		}
	case current != nil:
		err = b.Remove(current, false)
		current.Current, current.Superseded, current.Appendable = false, o.Modified, false
		err = errors.Join(err, b.Insert(current))
	}
	return errors.Join(err, b.Insert(v))
}

// WriteReplica changes one version in a replica. If the replica has no source yet, the first write that adds a
// version makes w.Source its source.
func (r *Catalog) WriteReplica(ctx context.Context, w ReplicaWrite) (err error) {
	x := &WriteReplica{Request: layout.NewRequestID(), ReplicaWrite: w}
	if x.Seen = nil; w.Seen != nil {
		if x.SeenDigest, err = txn.Digest16(w.Seen.Code); err != nil {
			return fmt.Errorf("%w: %w", txn.ErrInvalid, err)
		}
	}
	return objects.ProposeAdoption(ctx, r.db, x, x.Request, x.Content)
}
