package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// CopyObject is a request to copy or move an object. The copy shares the source's data, so it uses no drive space.
// Copying an object onto itself changes its headers.
type CopyObject struct {
	Source   Object // the source as the caller read it; an object that accepts appends can be moved but not copied
	Bucket   string
	Key      string
	Headers  Headers // the headers of the copy
	Modified time.Time
	Move     bool // also delete the source, atomically with the copy; refused if object lock protects the source

	// SourceByID selects the source by its version ID, so Source may be a noncurrent version. It needs cluster
	// version 7 and cannot be combined with Move.
	SourceByID bool

	// Optional holds the tags, owner and object lock of the copy. If it has no checksum or no data key (the key
	// that encrypts the object's data), the copy gets the source's, because both objects have the same data.
	Optional
	If Condition // a condition on the object that the copy replaces
}

// CopyObjectCommand is the command for a CopyObject request. It copies no data. An object's part records are
// stored under the ID of the upload that created it, and the new object references the same upload as the source.
// The parts become garbage when the last object that references the upload is deleted.
type CopyObjectCommand struct {
	Request  layout.RequestID
	From     SeenObject
	SourceID VersionID // "" selects the current version
	Bucket   string
	Key      string
	Headers  Headers
	Modified time.Time
	Move     bool // also delete the source
	Optional
	If Condition
}

func (x *CopyObjectCommand) CommandKind() txn.Kind {
	if x.SourceID != "" {
		return txn.KindCopyVersion
	}
	return txn.KindCopyObject
}

func (x *CopyObjectCommand) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.From.Code(c)
	if x.SourceID != "" {
		if x.SourceID.Code(c); x.SourceID == "" {
			c.Fail("the source has no version ID")
		}
	}
	c.String(&x.Bucket, txn.MaxNameSize)
	c.String(&x.Key, txn.MaxKeySize)
	CodeHeaders(c, &x.Headers)
	c.Time(&x.Modified)
	c.Bool(&x.Move)
	x.If.codeEnd(c, &x.Optional)
}

func (x *CopyObjectCommand) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) { return x.copy(m) })
}

func (x *CopyObjectCommand) copy(m *Machine) (txn.Result, error) {
	if x.Key == "" || x.Move && x.SourceID != "" {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	to, r, err := m.writableBucket(x.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	if r, err := m.checkCondition(x.If, x.Bucket, x.Key); access.Refused(r, err) {
		return r, err
	}
	source, err := m.seen(x.From, x.SourceID)
	if err != nil || source == nil {
		return txn.Refuse(txn.ErrObjectChanged), err
	}
	if source.Stub != NoStub { // a migration has not copied the source's data yet, so there are no parts to share
		return txn.Refuse(txn.ErrStub), nil
	}
	if source.Appendable && !x.Move {
		return txn.Refuse(txn.ErrInvalid), nil // a later append to the source would add parts to the copy too
	}
	from := to
	if source.Bucket != x.Bucket {
		open := m.AvailableBucket
		if x.Move {
			open = m.writableBucket
		}
		if from, r, err = open(source.Bucket); access.Refused(r, err) {
			return r, err
		}
	}
	sameKey := from == to && source.Key == x.Key
	if x.Move && sameKey && x.Modified.Equal(source.Modified) && maps.Equal(x.Headers, source.Headers) {
		return x.inPlace(to, source)
	}
	o := source.Object
	o.Bucket, o.Key, o.Headers, o.Modified = x.Bucket, x.Key, x.Headers, x.Modified
	o.Optional = x.inheritFrom(o.Optional)
	if x.Move && !sameKey {
		return x.move(from, to, source, &o)
	}
	if r := to.acceptLock(&o.Lock); r.Code != txn.CodeOK {
		return r, nil
	}
	plan, r, err := to.planWrite(&o)
	if access.Refused(r, err) {
		return r, err
	}
	// AddName increments the reference count of the source's parts, and must run before Push. Push stores the
	// copy, which may replace the only other version that references these parts. The count would then drop to
	// zero, and the parts would become garbage.
	return ObjectResult(&o, m.AddName(o.ID), to.Push(plan, &o, x.Request, ChangeCopy), to.Save())
}

// inPlace handles a move of an object to its own key that keeps its modification time and headers. Such a move is
// a request to change the object's tags or ACL. It comes from callers that cannot use the command ChangeVersion,
// such as older releases. inPlace therefore updates the existing version, and must not add a new one.
func (x *CopyObjectCommand) inPlace(b *BucketState, v *VersionRow) (txn.Result, error) {
	before := v.Optional
	if b.Versioning != Unversioned {
		v.Tags, v.PublicRead = x.Tags, x.PublicRead
	} else {
		v.Optional = x.inheritFrom(before)
		if r := b.acceptLock(&v.Lock); r.Code != txn.CodeOK {
			return r, nil
		}
	}
	return ObjectResult(&v.Object, b.Rewrite(v, &before))
}

// move writes o and deletes its source, which has another bucket or key. `from` is the source's bucket, and `to`
// is the destination's bucket. They are the same pointer for a move within a bucket.
func (x *CopyObjectCommand) move(from, to *BucketState, source *VersionRow, o *Object) (txn.Result, error) {
	if r, err := from.CheckLock(source.Lock, false); access.Refused(r, err) {
		return r, err
	}
	if r := to.acceptLock(&o.Lock); r.Code != txn.CodeOK {
		return r, nil
	}
	if r, err := to.M.CheckKMSKey(o.DataKey); access.Refused(r, err) {
		return r, err
	}
	if from.Versioning != Unversioned {
		o.Appendable = false // the source may remain as a noncurrent version that shares the parts, and an append would change both
	}
	write, r, err := to.PlanPush(o)
	if access.Refused(r, err) {
		return r, err
	}
	marker := from.marker(source.Key)
	hide, r, err := from.PlanPush(marker)
	if access.Refused(r, err) {
		return r, err
	}
	if r, err := to.M.Admit(UsageChange{to, write.delta}, UsageChange{from, hide.delta}); access.Refused(r, err) {
		return r, err
	}
	return ObjectResult(o, to.M.AddName(o.ID),
		to.Push(write, o, x.Request, ChangeCopy), from.Push(hide, marker, x.Request, ChangeMarker), to.Save(), from.Save())
}

// inheritFrom returns the optional fields of a copy. The result is o, except that a missing checksum or data key
// is taken from source.
func (o Optional) inheritFrom(source Optional) Optional {
	if o.Checksum.Algorithm == 0 {
		o.Checksum = source.Checksum
	}
	if len(o.DataKey) == 0 {
		o.DataKey = source.DataKey
	}
	return o
}

// RefCountKey returns the registry key that stores the number of references to an upload's parts.
func RefCountKey(id layout.UploadID) []byte { return txn.RowKey(txn.RowRefCount, id[:]) }

// refCount returns how many object versions reference the part records of a completed upload. The usual count of 1
// is not stored, so a missing key means 1.
func (m *Machine) refCount(id layout.UploadID) (n uint64, err error) {
	n = 1
	_, err = m.Get(RefCountKey(id), func(c *codec.Coder) { c.Uint(&n) })
	return n, err
}

// AddName increments the reference count of an upload, for a new object version that shares its parts.
func (m *Machine) AddName(id layout.UploadID) error {
	n, err := m.refCount(id)
	n++
	return errors.Join(err, m.Put(RefCountKey(id), func(c *codec.Coder) { c.Uint(&n) }))
}

// dropReference decrements the reference count of an upload when one of its objects is deleted. Dropping the last
// reference adds the parts to the garbage queue.
func (m *Machine) dropReference(id layout.UploadID) error {
	n, err := m.refCount(id)
	if err != nil {
		return err
	}
	switch n--; n {
	case 0:
		return m.DiscardUpload(id)
	case 1:
		return m.Delete(RefCountKey(id))
	}
	return m.Put(RefCountKey(id), func(c *codec.Coder) { c.Uint(&n) })
}

// CopyObject creates or replaces an object from another one.
func (r *Catalog) CopyObject(ctx context.Context, c CopyObject) (Object, error) {
	from, err := AsSeen(c.Source)
	if err != nil {
		return Object{}, fmt.Errorf("%w: %w", txn.ErrInvalid, err)
	}
	var id VersionID
	if c.SourceByID {
		id = c.Source.Version()
	}
	return ProposeObject(ctx, r.db, &CopyObjectCommand{
		Request: layout.NewRequestID(), From: from, SourceID: id,
		Bucket: c.Bucket, Key: c.Key, Headers: c.Headers, Modified: c.Modified, Move: c.Move, Optional: r.dropUnsupported(c.Optional), If: c.If,
	})
}
