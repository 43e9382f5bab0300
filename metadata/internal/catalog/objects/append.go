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

// AppendObject is a request to add one part, whose chunks are already stored, to the end of an object. It can also
// create the object, which then has Appendable set. Only such objects can be extended, unless AnyObject is set.
type AppendObject struct {
	Bucket   string
	Key      string
	Create   bool            // the caller expects that the object does not exist yet
	ID       layout.UploadID // the upload ID under which the object's parts are stored; a new ID if Create is set
	Position int64           // the size that the object must have before the append
	Part     Part            // its Number must equal the object's current number of parts
	Headers  Headers         // used only if the object is created
	Optional                 // tags and other optional attributes; used only if the object is created, and Checksum is ignored

	// AnyObject allows appending to an existing object that is not Appendable. Part.Number must then be the number
	// that Catalog.NextPart returns for the object. The object's Checksum and its ACL flag PublicRead are replaced
	// with the values in this request's Optional. AnyObject needs cluster version 8.
	AnyObject bool
}

// AppendObjectCommand is the command for an AppendObject request.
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
	// Once detects a duplicate of this command only until the stored result expires. By then the part's attempt
	// has expired too, so this check rejects any later duplicate.
	if !m.AttemptMayCommit(x.Part.Layout.Attempt) {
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
	if r, err := m.CheckKMSKey(o.DataKey); access.Refused(r, err) {
		return r, err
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
	return ObjectResult(&o, m.noteKMSKeyUse(&o.Optional), m.Put(ObjectKey(o.Bucket, o.Key), o.Code), b.Save())
}

// target returns the object to append to, or the reason to refuse the append. If the object has to be created, the
// returned object has an empty ETag.
func (x *AppendObjectCommand) target(m *Machine) (o Object, refusal, err error) {
	found, err := m.Get(ObjectKey(x.Bucket, x.Key), o.Code)
	if err != nil {
		return o, nil, err
	}
	if !found && !x.Create {
		// the object was deleted; do not create it again with its old upload ID, whose parts may be queued for
		// deletion
		return o, txn.ErrPosition, nil
	}
	if !found {
		o = Object{Bucket: x.Bucket, Key: x.Key, ID: x.ID, Headers: x.Headers, Appendable: true, Optional: x.Optional}
		if used, err := m.uploadIDInUse(x.ID); used || err != nil {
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

// uploadIDInUse reports whether an upload ID belongs to an open upload or has part records.
func (m *Machine) uploadIDInUse(id layout.UploadID) (bool, error) {
	open, err := m.Has(UploadKey(id))
	if open || err != nil {
		return open, err
	}
	none, err := txn.Empty(m.Batch, PartsPrefix(id))
	return !none, err
}

// extend writes the part's record, unless the part is empty, and updates the size, time and ETag of o. The new
// ETag is a hash of the previous ETag and the part's ETag.
func (x *AppendObjectCommand) extend(m *Machine, o *Object) error {
	if x.Part.Size > 0 {
		if err := m.PutNewPart(o.ID, &x.Part); err != nil {
			return err
		}
		o.Parts++
	}
	o.Size += x.Part.Size
	o.Modified, o.Checksum = x.Part.Modified, Checksum{}
	o.PublicRead = false // public read access was granted for the old content, and must not extend to the appended data
	if x.AnyObject {
		o.Checksum, o.PublicRead = x.Checksum, x.PublicRead
	}
	o.ETag = AppendedETag(o.ETag, x.Part.ETag, o.Parts)
	return nil
}

// AppendedETag returns the ETag of an object after an append. Its arguments are the object's previous ETag, the
// ETag of the appended part, and the number of parts after the append.
func AppendedETag(before string, part ETag, parts int) string {
	sum := md5.Sum(append([]byte(before), part[:]...))
	return fmt.Sprintf("%s-%d", hex.EncodeToString(sum[:]), parts)
}

// AppendObject adds a part to an object and returns the updated object.
func (r *Catalog) AppendObject(ctx context.Context, a AppendObject) (Object, error) {
	a.Optional = r.dropUnsupported(a.Optional)
	request := layout.NewRequestID()
	o, err := ProposeObject(ctx, r.db, &AppendObjectCommand{Request: request, AppendObject: a})
	proposed := ProposedPart{PartRef: PartRef{a.ID, a.Part.Number, a.Part.Layout.Attempt}, ResultKey: txn.RequestKey(request)}
	return o, proposed.WithOutcome(ctx, r.db, err)
}
