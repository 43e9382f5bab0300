package catalog

import (
	"context"
	"crypto/md5" // the protocol's ETag; nothing rests on it being hard to collide
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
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
}

type appendObject struct {
	Request layout.RequestID
	AppendObject
}

func (*appendObject) kind() commandKind { return kindAppendObject }
func (x *appendObject) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	c.String(&x.Key, maxKeySize)
	c.Bool(&x.Create)
	c.Fixed(x.ID[:])
	c.Size(&x.Position)
	x.Part.codeBare(c)
	codeHeaders(c, &x.Headers)
	x.Optional.codeAlone(c)
}

func (x *appendObject) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) { return x.append(m) })
}

func (x *appendObject) append(m *Machine) (Result, error) {
	if x.Key == "" || !m.partIsValid(&x.Part) {
		return refuse(ErrInvalid), nil
	}
	b, r, err := m.writableBucket(x.Bucket)
	switch {
	case refused(r, err):
		return r, err
	case b.Versioning != Unversioned:
		return refuse(ErrVersioned), nil
	case x.Lock != Lock{}:
		return refuse(ErrLockNotEnabled), nil
	}
	if !m.attemptMayCommit(x.Part.Layout.Attempt) { // first: what is older than the memory of commands is never done again
		return refuse(ErrAttemptFenced), nil
	}
	if !m.forgetMoved(&x.Part.Layout) {
		return refuse(ErrSlotsMoved), nil
	}
	o, refusal, err := x.target(m)
	if err != nil {
		return Result{}, err
	}
	if refusal != nil {
		return refuse(refusal), nil
	}
	delta := Usage{Bytes: x.Part.Size}
	if o.ETag == "" {
		delta.Objects = 1
	}
	if r, err := m.admit(usageChange{b, delta}); refused(r, err) {
		return r, err
	}
	if delta != (Usage{}) {
		if err := errors.Join(x.extend(m, &o), b.recordChange(ChangePut, &o)); err != nil {
			return Result{}, err
		}
	}
	b.use(delta)
	return objectResult(&o, m.put(objectKey(o.Bucket, o.Key), o.code), b.save())
}

// target is the object as it is, without an ETag if it is yet to be created; or
// why nothing can be appended to it.
func (x *appendObject) target(m *Machine) (o Object, refusal, err error) {
	found, err := m.get(objectKey(x.Bucket, x.Key), o.code)
	if err != nil {
		return o, nil, err
	}
	if !found && !x.Create {
		return o, ErrPosition, nil // its ID may be garbage by now
	}
	if !found {
		o = Object{Bucket: x.Bucket, Key: x.Key, ID: x.ID, Headers: x.Headers, Appendable: true, Optional: x.Optional}
		if used, err := m.used(x.ID); used || err != nil {
			return o, ErrInvalid, err
		}
	}
	switch {
	case !o.Appendable:
		return o, ErrNotAppendable, nil
	case found && x.Create || o.ID != x.ID || o.Size != x.Position:
		return o, ErrPosition, nil
	case o.Parts != int(x.Part.Number):
		return o, ErrInvalid, nil
	case o.Size+x.Part.Size > MaxObjectSize:
		return o, ErrObjectTooLarge, nil
	}
	return o, nil, nil
}

// used reports whether an upload ID has part rows, or is an open upload's.
func (m *Machine) used(id layout.UploadID) (bool, error) {
	open, err := m.has(uploadKey(id))
	if open || err != nil {
		return open, err
	}
	none, err := empty(m.batch, partsPrefix(id))
	return !none, err
}

// extend puts the part's row, if it has chunks, and makes the object longer.
// The ETag is one over all appends, each mixed into the one before.
func (x *appendObject) extend(m *Machine, o *Object) error {
	sum := md5.Sum(append([]byte(o.ETag), x.Part.ETag[:]...))
	if x.Part.Size > 0 {
		if err := m.putNewPart(o.ID, &x.Part); err != nil {
			return err
		}
		o.Parts++
	}
	o.Size += x.Part.Size
	o.Modified, o.Checksum = x.Part.Modified, Checksum{}
	o.PublicRead = false // the ACL was given to the earlier content
	o.ETag = fmt.Sprintf("%s-%d", hex.EncodeToString(sum[:]), o.Parts)
	return nil
}

// AppendObject adds a part to an object and returns it as it is afterwards.
func (r *Catalog) AppendObject(ctx context.Context, a AppendObject) (Object, error) {
	a.Optional = r.known(a.Optional)
	return r.proposeObject(ctx, &appendObject{Request: layout.NewRequestID(), AppendObject: a})
}
