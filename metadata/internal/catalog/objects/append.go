package objects

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// AppendObject extends an appendable object by one committed payload, or
// creates it.
type AppendObject struct {
	Bucket   string
	Key      string
	Create   bool            // there is none yet
	ID       layout.UploadID // of the object; fresh for one that is created
	Position int64           // the size of the object
	Part     Part            // Number is the number of part records the object has
	Headers  Headers         // of an object that is created
	Optional                 // likewise; a checksum does not outlive an append

	// AnyObject extends an existing object even if it is not Appendable. Part.Number comes from
	// NextPart, and the object gets the Checksum and PublicRead of this command. It needs Version8.
	AnyObject bool
}

type AppendObjectCommand struct {
	Request layout.RequestID
	AppendObject
}

func (*AppendObjectCommand) CommandKind() txn.Kind { return txn.KindAppendObject }
func (x *AppendObjectCommand) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	c.String(&x.Key, txn.MaxKeySize)
	c.Bool(&x.Create)
	c.Fixed(x.ID[:])
	c.Size(&x.Position)
	x.Part.codeBare(c)
	CodeHeaders(c, &x.Headers)
	if x.Optional.codeEnd(c, &x.AnyObject); x.AnyObject {
		txn.Needs(c, txn.Version8)
	}
}

func (x *AppendObjectCommand) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) { return x.append(m) })
}

func (x *AppendObjectCommand) append(m *Machine) (txn.Result, error) {
	if x.Key == "" || !m.PartIsValid(&x.Part) {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	b, r, err := m.writableBucket(x.Bucket)
	switch {
	case access.Refused(r, err):
		return r, err
	case b.Versioning != Unversioned:
		return txn.Refuse(txn.ErrVersioned), nil
	case x.Lock != Lock{}:
		return txn.Refuse(txn.ErrLockNotEnabled), nil
	}
	if !m.AttemptMayCommit(x.Part.Layout.Attempt) { // first: what is older than the memory of commands is never done again
		return txn.Refuse(txn.ErrAttemptFenced), nil
	}
	if !m.ForgetMoved(&x.Part.Layout) {
		return txn.Refuse(txn.ErrSlotsMoved), nil
	}
	o, refusal, err := x.target(m)
	if err != nil {
		return txn.Result{}, err
	}
	if refusal != nil {
		return txn.Refuse(refusal), nil
	}
	delta := Usage{Bytes: x.Part.Size}
	if o.ETag == "" {
		delta.Objects = 1
	}
	if r, err := m.Admit(UsageChange{b, delta}); access.Refused(r, err) {
		return r, err
	}
	if delta != (Usage{}) {
		if err := errors.Join(x.extend(m, &o), b.RecordChange(ChangePut, &o)); err != nil {
			return txn.Result{}, err
		}
	}
	b.use(delta)
	return ObjectResult(&o, m.Put(ObjectKey(o.Bucket, o.Key), o.Code), b.Save())
}

// target is the object as it is, without an ETag if it is yet to be created; or
// why nothing can be appended to it.
func (x *AppendObjectCommand) target(m *Machine) (o Object, refusal, err error) {
	found, err := m.Get(ObjectKey(x.Bucket, x.Key), o.Code)
	if err != nil {
		return o, nil, err
	}
	if !found && !x.Create {
		return o, txn.ErrPosition, nil // its ID may be garbage by now
	}
	if !found {
		o = Object{Bucket: x.Bucket, Key: x.Key, ID: x.ID, Headers: x.Headers, Appendable: true, Optional: x.Optional}
		if used, err := m.used(x.ID); used || err != nil {
			return o, txn.ErrInvalid, err
		}
	}
	next, grows := o.Parts, o.Appendable
	if x.AnyObject {
		if next, grows, err = nextPart(m.Batch, &o); err != nil {
			return o, nil, err
		}
	}
	switch {
	case !grows:
		return o, txn.ErrNotAppendable, nil
	case found && x.Create || o.ID != x.ID || o.Size != x.Position:
		return o, txn.ErrPosition, nil
	case next != int(x.Part.Number):
		return o, txn.ErrInvalid, nil
	case o.Size+x.Part.Size > txn.MaxObjectSize:
		return o, txn.ErrObjectTooLarge, nil
	}
	return o, nil, nil
}

// used reports whether an upload ID has part rows, or is an open upload's.
func (m *Machine) used(id layout.UploadID) (bool, error) {
	open, err := m.Has(UploadKey(id))
	if open || err != nil {
		return open, err
	}
	none, err := txn.Empty(m.Batch, PartsPrefix(id))
	return !none, err
}

// extend puts the part's row, if it has chunks, and makes the object longer.
// The ETag is one over all appends, each mixed into the one before.
func (x *AppendObjectCommand) extend(m *Machine, o *Object) error {
	if x.Part.Size > 0 {
		if err := m.putNewPart(o.ID, &x.Part); err != nil {
			return err
		}
		o.Parts++
	}
	o.Size += x.Part.Size
	o.Modified, o.Checksum = x.Part.Modified, Checksum{}
	o.PublicRead = false // the ACL was given to the earlier content
	if x.AnyObject {
		o.Checksum, o.PublicRead = x.Checksum, x.PublicRead
	}
	o.ETag = AppendedETag(o.ETag, x.Part.ETag, o.Parts)
	return nil
}

// AppendedETag returns the ETag of an object after an append that has brought it to a number of parts.
func AppendedETag(before string, part ETag, parts int) string {
	sum := md5.Sum(append([]byte(before), part[:]...))
	return fmt.Sprintf("%s-%d", hex.EncodeToString(sum[:]), parts)
}

// AppendObject adds a part to an object and returns it as it is afterwards.
func (r *Catalog) AppendObject(ctx context.Context, a AppendObject) (Object, error) {
	a.Optional = r.known(a.Optional)
	return ProposeObject(ctx, r.db, &AppendObjectCommand{Request: layout.NewRequestID(), AppendObject: a})
}
