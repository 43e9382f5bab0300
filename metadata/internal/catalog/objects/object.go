package objects

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Object is a completed upload, or a payload put in one piece.
type Object struct {
	Bucket   string
	Key      string
	ID       layout.UploadID // the upload it came from; names its part records
	Size     int64
	ETag     string // without quotes: hex MD5, "md5-n", or what the client gave to Complete
	Parts    int    // number of part records
	Modified time.Time
	Headers  Headers
	// Appendable objects grow at their end. Each append is a part record, and
	// no other object names them.
	Appendable bool
	Optional

	VersionID    VersionID // "" for the null version; see Version
	Seq          uint64    // the bucket's change number; 0 if written before the bucket was versioned
	DeleteMarker bool      // it has no payload, and hides the older versions of its key
	ObjectSync
}

// Headers are what a client gave to be kept with an object, as it gave them.
// Names are lower case.
type Headers map[string]string

func (o *Object) Code(c *codec.Coder) {
	c.String(&o.Bucket, txn.MaxNameSize)
	c.String(&o.Key, txn.MaxKeySize)
	c.Fixed(o.ID[:])
	c.Size(&o.Size)
	c.String(&o.ETag, txn.MaxNameSize)
	codec.Uint(c, &o.Parts, txn.MaxParts)
	c.Time(&o.Modified)
	CodeHeaders(c, &o.Headers)
	var flags uint16
	if o.HasVersion() {
		flags |= flagVersion
	}
	if o.ObjectSync != (ObjectSync{}) {
		flags |= flagSecondByte | flagSync
	}
	if o.Optional.Code(c, &o.Appendable, &flags); flags&flagVersion != 0 {
		o.codeVersion(c)
	}
	if flags&flagSync != 0 {
		o.ObjectSync.Code(c)
	}
}

func CodeHeaders(c *codec.Coder, v *Headers) {
	txn.CodeTexts(c, (*map[string]string)(v), txn.MaxHeaders, txn.MaxHeaderBytes)
	size := 0
	for name, value := range *v {
		size += len(name) + len(value)
	}
	if len(*v) > txn.OldHeaders || size > txn.OldHeaderBytes {
		txn.Needs(c, txn.Version8)
	}
}

func objectsPrefix(bucket string) []byte  { return append(txn.RowKey(txn.RowObject, []byte(bucket)), 0) }
func ObjectKey(bucket, key string) []byte { return append(objectsPrefix(bucket), key...) }

// SeenObject identifies an object as a caller has read it, by a digest of its row.
type SeenObject struct {
	Bucket string
	Key    string
	Digest [16]byte
}

func AsSeen(o Object) (v SeenObject, err error) {
	v = SeenObject{Bucket: o.Bucket, Key: o.Key}
	v.Digest, err = txn.Digest16(o.Code)
	return v, err
}

func (v *SeenObject) Code(c *codec.Coder) {
	c.String(&v.Bucket, txn.MaxNameSize)
	c.String(&v.Key, txn.MaxKeySize)
	c.Fixed(v.Digest[:])
}

// seen returns the version with an ID, or the current one for "", if it is as somebody has seen it:
// the same payload and headers, and nothing was appended. It returns nil for a delete marker.
func (m *Machine) seen(from SeenObject, id VersionID) (*VersionRow, error) {
	v, err := FindVersion(m.Batch, from.Bucket, from.Key, id)
	if v == nil || v.DeleteMarker {
		return nil, err
	}
	if now, err := AsSeen(v.Object); err != nil || now != from {
		return nil, err
	}
	return v, nil
}

// PutObject creates or replaces an object from one committed payload. ID is
// fresh for every call of the client, and names the command.
type PutObject struct {
	Bucket  string
	Key     string
	ID      layout.UploadID
	Part    Part // Number is ignored, and Checksum: the object has it
	Headers Headers
	Optional
	If Condition // on what it replaces
}

type PutObjectCommand struct{ PutObject }

func (*PutObjectCommand) CommandKind() txn.Kind { return txn.KindPutObject }
func (x *PutObjectCommand) Code(c *codec.Coder) {
	c.String(&x.Bucket, txn.MaxNameSize)
	c.String(&x.Key, txn.MaxKeySize)
	c.Fixed(x.ID[:])
	x.Part.codeBare(c)
	CodeHeaders(c, &x.Headers)
	x.If.codeEnd(c, &x.Optional)
}

func (x *PutObjectCommand) Apply(m *Machine) (txn.Result, error) {
	return m.Firmly(txn.RefusalKey(x.ID), func() (txn.Result, error) { return x.put(m) })
}

func (x *PutObjectCommand) put(m *Machine) (txn.Result, error) {
	wish, err := txn.Digest16(x.Code)
	if err != nil {
		return txn.Result{}, err
	}
	if r, repeat, err := m.repeated(x.ID, wish, x, txn.ErrInvalid); repeat || err != nil {
		return r, err
	}
	part := x.Part
	part.Number = layout.MinPartNumber
	if x.Key == "" || !m.PartIsValid(&part) {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if taken, err := m.Has(UploadKey(x.ID)); err != nil || taken {
		return txn.Refuse(txn.ErrInvalid), err
	}
	b, r, err := m.writableBucket(x.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	if r, err := m.judge(x.If, x.Bucket, x.Key); r.Code != txn.CodeOK || err != nil {
		return r, err
	}
	if !m.AttemptMayCommit(part.Layout.Attempt) {
		return txn.Refuse(txn.ErrAttemptFenced), nil
	}
	if !m.ForgetMoved(&part.Layout) {
		return txn.Refuse(txn.ErrSlotsMoved), nil
	}
	o := x.object()
	if r := b.acceptLock(&o.Lock); r.Code != txn.CodeOK {
		return r, nil
	}
	plan, r, err := b.planWrite(&o)
	if access.Refused(r, err) {
		return r, err
	}
	err = errors.Join(m.putNewPart(x.ID, &part), b.Push(plan, &o, x.ID, ChangePut), b.Save())
	done := m.donePut(wish, &o) // after Push, so that a repeat gets the version ID
	return ObjectResult(&o, err, m.PutFor(txn.AttemptLifetime, DoneKey(x.ID), done.Code))
}

// object returns the object as far as the command determines it.
func (x *PutObjectCommand) object() Object {
	return Object{
		Bucket: x.Bucket, Key: x.Key, ID: x.ID, Size: x.Part.Size, ETag: hex.EncodeToString(x.Part.ETag[:]),
		Parts: 1, Modified: x.Part.Modified, Headers: x.Headers, Optional: x.Optional,
	}
}

// repeated answers a command whose upload has already ended: with the object,
// if it is the command that made it, else with the refusal. put is the command, if it is a PUT.
func (m *Machine) repeated(id layout.UploadID, wish [16]byte, put *PutObjectCommand, refusal error) (r txn.Result, ended bool, err error) {
	var done DoneRow
	ended, err = m.Get(DoneKey(id), done.Code)
	if !ended || err != nil {
		return txn.Result{}, false, err
	}
	if done.put != nil && put != nil {
		done.Object = done.put.object(put)
	}
	if done.Object == nil || done.wish != wish {
		return txn.Refuse(refusal), true, nil
	}
	r.Payload, err = codec.Encode(done.Object.Code)
	return r, true, err
}

// ObjectResult returns the result of a command that wrote o, and the errors of its writes.
func ObjectResult(o *Object, errs ...error) (txn.Result, error) {
	payload, err := codec.Encode(o.Code)
	return txn.Result{Payload: payload}, errors.Join(err, errors.Join(errs...))
}

// PutObject creates or replaces an object from one payload.
func (r *Catalog) PutObject(ctx context.Context, p PutObject) (Object, error) {
	p.Optional = r.known(p.Optional)
	return ProposeObject(ctx, r.db, &PutObjectCommand{p})
}

func ProposeObject(ctx context.Context, db *txn.Client, cmd txn.Command) (o Object, err error) {
	err = db.ProposeFor(ctx, cmd, o.Code)
	return o, err
}

// Object returns the current version of an object. A delete marker is ErrObjectNotFound.
func (r *Catalog) Object(ctx context.Context, bucket, key string) (Object, error) {
	o, err := r.ObjectVersion(ctx, bucket, key, "")
	if err == nil && o.DeleteMarker {
		return Object{}, txn.ErrObjectNotFound
	}
	return o, err
}

// ObjectParts is Object with the part records in order, all of one instant. It is what a reader needs.
func (r *Catalog) ObjectParts(ctx context.Context, bucket, key string) (Object, []Part, error) {
	o, parts, err := r.VersionParts(ctx, bucket, key, "")
	if err == nil && o.DeleteMarker {
		return Object{}, nil, txn.ErrObjectNotFound
	}
	return o, parts, err
}

func ObjectParts(rows pebble.Reader, o *Object) ([]Part, error) {
	kept, err := keptParts(rows, o.ID)
	if err != nil {
		return nil, err
	}
	parts, err := AppendParts(make([]Part, 0, o.Parts), rows, o.ID, 0, kept, kept != nil, txn.MaxParts)
	if err == nil && len(parts) != o.Parts {
		err = fmt.Errorf("object %q has %d part records of %d", o.Key, len(parts), o.Parts)
	}
	return parts, err
}

// putOutcome is what applying a PUT added to its object. A repeat of the command brings all the
// rest, so the RowDone need not hold the key and the headers for a day.
type putOutcome struct {
	seq      uint64 // 0 in an unversioned bucket, and then modified and hasID are not set
	modified time.Time
	hasID    bool   // false for the null version
	changed  uint64 // 0 unless the bucket is replicated
}

func (p *putOutcome) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version7)
	if c.Uint(&p.seq); p.seq != 0 {
		c.Time(&p.modified)
		c.Bool(&p.hasID)
	}
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && p.changed == 0 {
		return
	}
	if c.Uint(&p.changed); p.changed == 0 {
		c.Fail("a change number is present but zero")
	}
}

// donePut returns the RowDone of a PUT that created o. A lock depends on the bucket's settings and
// on registry time, so a locked object is stored whole.
func (m *Machine) donePut(wish [16]byte, o *Object) DoneRow {
	if m.Meta.Version() < txn.Version7 || o.Lock != (Lock{}) {
		return DoneRow{wish: wish, Object: o}
	}
	return DoneRow{wish: wish, put: &putOutcome{seq: o.Seq, modified: o.Modified, hasID: o.VersionID != "", changed: o.Changed}}
}

// object returns the object that x created.
func (p *putOutcome) object(x *PutObjectCommand) *Object {
	o := x.object()
	o.Lock, o.Changed = Lock{}, p.changed
	if p.seq != 0 {
		o.Seq, o.Modified = p.seq, p.modified
	}
	if p.hasID {
		o.VersionID = NewVersionID(p.seq, x.ID)
	}
	return &o
}
