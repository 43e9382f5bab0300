package transfer

import (
	"errors"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file implements two operations of the WriteReplica command, which writes to a replica (a read-only copy of
// a source bucket in another cluster). Both reuse data that the replica already has. ReplicaAppend adds a part to
// an existing object. ReplicaLink creates a version that shares the parts of another version, to replicate a copy
// or a rename. If the data cannot be reused, both return ErrNotAppendable, and the source then sends the whole
// version.
//
// A data key encrypts the data of one version, and is stored encrypted with one of the cluster's key-encryption
// keys.

// LinkSource identifies the version in the replica whose data a ReplicaLink reuses.
type LinkSource struct {
	Key     string
	Version objects.VersionID
	// a hash of the version's metadata as the caller read it; the ReplicaLink fails if the metadata has changed
	Digest  [16]byte
	DataKey []byte // the version's data key, re-encrypted with the cluster's newest key-encryption key
	Remove  bool   // delete the reused version in the same command, as in a rename

	// Swap makes two objects exchange their object keys. The new version normally overwrites the object that has
	// its key. With Swap, that object is moved to LinkSource.Key instead. Swap requires Remove.
	Swap       bool
	SwappedKey []byte // the data key of the object that Swap moves, re-encrypted like DataKey
}

// NewLinkSource returns the LinkSource for a version.
func NewLinkSource(o objects.Object, dataKey []byte, remove bool) (LinkSource, error) {
	seen, err := objects.AsSeen(o)
	return LinkSource{Key: o.Key, Version: o.Version(), Digest: seen.Digest, DataKey: dataKey, Remove: remove}, err
}

func (s *LinkSource) Code(c *codec.Coder) {
	c.String(&s.Key, txn.MaxKeySize)
	s.Version.Code(c)
	c.Fixed(s.Digest[:])
	objects.CodeDataKey(c, &s.DataKey)
	c.Bool(&s.Remove)
	c.Bool(&s.Swap)
	objects.CodeDataKey(c, &s.SwappedKey)
}

// append adds the part in x.Content to the existing object, `old`, and replaces that object's metadata with the
// metadata in x.Version.
func (x *WriteReplica) append(b *objects.BucketState, old *objects.VersionRow) (txn.Result, error) {
	o, valid := x.version()
	part := &x.Content.Part
	switch {
	case b.Versioning != objects.Unversioned || x.Versioning != objects.Unversioned || old.Damaged:
		return txn.Refuse(txn.ErrNotAppendable), nil
	case !valid || x.Content.Parts != 0 || x.Content.ID != old.ID || o.Size != old.Size+part.Size || o.Lock != objects.Lock{}:
		return txn.Refuse(txn.ErrInvalid), nil
	case o.Size > txn.MaxObjectSize:
		return txn.Refuse(txn.ErrObjectTooLarge), nil
	case o.Appendable != old.Appendable:
		return txn.Refuse(txn.ErrNotAppendable), nil
	}
	if r, err := b.M.CheckNextPart(old.Object, part); access.Refused(r, err) {
		return r, err
	}
	if r, err := b.M.Admit(objects.UsageChange{Bucket: b, Delta: objects.Usage{Bytes: part.Size}}); access.Refused(r, err) {
		return r, err
	}
	o.ID, o.Parts, o.DataKey = old.ID, old.Parts+1, old.DataKey
	return txn.Result{}, errors.Join(b.AdoptContent(x.Content), b.RecordChange(objects.ChangePut, &o),
		b.Remove(old, true), b.Insert(&objects.VersionRow{Object: o, Current: true}), b.Save())
}

// link adds the version x.Version, which shares the parts of the existing version x.From. `old` is the version
// that x.Version replaces, or nil. If x.From.Remove is set, the bucket's change feed records a rename. If this
// replica is itself replicated to a further replica, that one can then also reuse the data that it already has.
func (x *WriteReplica) link(b *objects.BucketState, old *objects.VersionRow) (txn.Result, error) {
	o, valid := x.version()
	swappable := x.From.Remove && old != nil && b.Versioning == objects.Unversioned && x.Versioning == objects.Unversioned &&
		(len(old.DataKey) > 0) == (len(x.From.SwappedKey) > 0)
	if !valid || x.From.Key == o.Key && x.From.Remove || x.From.Swap && !swappable {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	from, r, err := x.linkSource(b, &o, old)
	if access.Refused(r, err) {
		return r, err
	}
	if r, err := x.checkPosition(b, &o, old); access.Refused(r, err) {
		return r, err
	}
	if r := b.ImportLock(&o.Lock); r.Code != txn.CodeOK {
		return r, nil
	}
	if r, err := b.M.CheckKMSKey(x.From.DataKey); access.Refused(r, err) {
		return r, err
	}
	o.ID, o.Parts, o.DataKey = from.ID, from.Parts, x.From.DataKey
	delta := (&objects.VersionRow{Object: o, Current: true}).Usage()
	if old != nil && !x.From.Swap {
		delta = delta.Minus(old.Usage())
	}
	if x.From.Remove {
		delta = delta.Minus(from.Usage())
	}
	if r, err := b.M.Admit(objects.UsageChange{Bucket: b, Delta: delta}); access.Refused(r, err) {
		return r, err
	}
	followVersioning(b, x.Versioning)
	b.Source, b.Seq, b.Imported = x.Source, max(b.Seq, o.Seq), b.Imported || o.Imported()
	if err = b.M.AddName(o.ID); x.From.Swap {
		err = errors.Join(err, b.M.AddName(old.ID))
	}
	if old != nil {
		err = errors.Join(err, b.Release(old), b.Remove(old, false))
	}
	if err = errors.Join(err, b.RecordChange(objects.ChangeCopy, &o), insertAtSeq(b, &o, x.Superseded)); x.From.Remove {
		err = errors.Join(err, b.Destroy(from))
	}
	if x.From.Swap {
		swapped := old.Object
		swapped.Key, swapped.DataKey = from.Key, x.From.SwappedKey
		err = errors.Join(err, b.RecordChange(objects.ChangeCopy, &swapped), insertAtSeq(b, &swapped, time.Time{}))
	}
	return txn.Result{}, errors.Join(err, b.SaveBucket())
}

// linkSource returns the version that x.From identifies, or a rejection if o cannot share its parts.
func (x *WriteReplica) linkSource(b *objects.BucketState, o *objects.Object, old *objects.VersionRow) (*objects.VersionRow, txn.Result, error) {
	from, err := objects.FindVersion(b.M.Batch, b.Name, x.From.Key, x.From.Version)
	if from == nil {
		return nil, txn.Refuse(txn.ErrObjectChanged), err
	}
	stays := !x.From.Remove && (old == nil || from.Key != old.Key || from.VersionID != old.VersionID)
	switch seen, err := objects.AsSeen(from.Object); {
	case err != nil || seen.Digest != x.From.Digest:
		return nil, txn.Refuse(txn.ErrObjectChanged), err
	case from.DeleteMarker || from.Size != o.Size || (len(from.DataKey) > 0) != (len(x.From.DataKey) > 0):
		return nil, txn.Refuse(txn.ErrInvalid), nil
	case from.Damaged || from.Stub != objects.NoStub:
		return nil, txn.Refuse(txn.ErrNotAppendable), nil
	case o.Appendable != from.Appendable || from.Appendable && stays: // an appendable object never shares its parts
		return nil, txn.Refuse(txn.ErrNotAppendable), nil
	case x.From.Remove:
		r, err := x.mayDestroy(b, from)
		return from, r, err
	}
	return from, txn.Result{}, nil
}
