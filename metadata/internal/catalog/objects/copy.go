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

// CopyObject asks for another object of the same payload, which takes no room,
// or for other headers of the same object.
type CopyObject struct {
	Source   Object // as it was read; not appendable, unless it is moved
	Bucket   string
	Key      string
	Headers  Headers // of the copy
	Modified time.Time
	Move     bool // the source is deleted in the same instant; refused if it is locked

	// SourceByID lets Source be a noncurrent version. It needs Version7 and excludes Move.
	SourceByID bool

	// Optional has the tags, owner and lock of the copy. Checksum and data key are the
	// source's if they are not given: the payload is.
	Optional
	If Condition // on what the copy replaces
}

// CopyObjectCommand gives what another object's row names one more name, or another. It
// moves no byte: the copy is one more object that names the part rows of an upload.
// They become garbage with the last of the objects that name them.
type CopyObjectCommand struct {
	Request  layout.RequestID
	From     SeenObject
	SourceID VersionID // "": the current version
	Bucket   string
	Key      string
	Headers  Headers
	Modified time.Time
	Move     bool // the source goes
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
	if r, err := m.judge(x.If, x.Bucket, x.Key); access.Refused(r, err) {
		return r, err
	}
	source, err := m.seen(x.From, x.SourceID)
	if err != nil || source == nil {
		return txn.Refuse(txn.ErrObjectChanged), err
	}
	if source.Stub != NoStub { // it has no parts to share
		return txn.Refuse(txn.ErrStub), nil
	}
	if source.Appendable && !x.Move {
		return txn.Refuse(txn.ErrInvalid), nil // its parts would be more than the copy's by the next append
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
	o.Optional = x.over(o.Optional)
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
	// AddName comes first: the version that push destroys may be the only one with these parts.
	return ObjectResult(&o, m.AddName(o.ID), to.Push(plan, &o, x.Request, ChangeCopy), to.Save())
}

// inPlace is how tags and ACLs are changed without ChangeVersion. It must not add a version.
func (x *CopyObjectCommand) inPlace(b *BucketState, v *VersionRow) (txn.Result, error) {
	before := v.Optional
	if b.Versioning != Unversioned {
		v.Tags, v.PublicRead = x.Tags, x.PublicRead
	} else {
		v.Optional = x.over(before)
		if r := b.acceptLock(&v.Lock); r.Code != txn.CodeOK {
			return r, nil
		}
	}
	return ObjectResult(&v.Object, b.Rewrite(v, &before))
}

// move writes o and deletes its source, which has another key. from and to may be the same state.
func (x *CopyObjectCommand) move(from, to *BucketState, source *VersionRow, o *Object) (txn.Result, error) {
	if r, err := from.CheckLock(source.Lock, false); access.Refused(r, err) {
		return r, err
	}
	if r := to.acceptLock(&o.Lock); r.Code != txn.CodeOK {
		return r, nil
	}
	if from.Versioning != Unversioned {
		o.Appendable = false // the source may stay as a version, with the same parts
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

// over is what a copy of an object has that is said to have o.
func (o Optional) over(source Optional) Optional {
	if o.Checksum.Algorithm == 0 {
		o.Checksum = source.Checksum
	}
	if len(o.DataKey) == 0 {
		o.DataKey = source.DataKey
	}
	return o
}

func NamesKey(id layout.UploadID) []byte { return txn.RowKey(txn.RowNames, id[:]) }

// names is how many objects name the part rows of an upload that has become an
// object. One is the rule, and has no row.
func (m *Machine) names(id layout.UploadID) (n uint64, err error) {
	n = 1
	_, err = m.Get(NamesKey(id), func(c *codec.Coder) { c.Uint(&n) })
	return n, err
}

func (m *Machine) AddName(id layout.UploadID) error {
	n, err := m.names(id)
	n++
	return errors.Join(err, m.Put(NamesKey(id), func(c *codec.Coder) { c.Uint(&n) }))
}

// dropName is for an object that is about to go. With the last one the parts go
// too.
func (m *Machine) dropName(id layout.UploadID) error {
	n, err := m.names(id)
	if err != nil {
		return err
	}
	switch n--; n {
	case 0:
		return m.DiscardUpload(id)
	case 1:
		return m.Delete(NamesKey(id))
	}
	return m.Put(NamesKey(id), func(c *codec.Coder) { c.Uint(&n) })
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
		Bucket: c.Bucket, Key: c.Key, Headers: c.Headers, Modified: c.Modified, Move: c.Move, Optional: r.known(c.Optional), If: c.If,
	})
}
