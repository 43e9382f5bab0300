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

// A row is a key-value pair in the registry's Pebble database. The part records of an object are stored under the
// ID of the upload that created the object, one row for each part.
//
// A node proposes a command again if the outcome is unknown, so the log may contain duplicates of a command. When
// a PUT succeeds or an upload ends, the state machine stores a DoneRow under the upload ID for a day. It answers
// duplicates from that row.

// Object is one version of an object. It results from a PUT, a completed multipart upload, a copy or an append.
type Object struct {
	Bucket string
	Key    string
	ID     layout.UploadID // the upload under whose ID the part records are stored; a plain PUT gets an upload ID too
	Size   int64
	// without quotes; the MD5 in hex, "<MD5>-<n>" for an upload of n parts, or the value passed to CompleteUpload
	ETag     string
	Parts    int // number of part records
	Modified time.Time
	Headers  Headers
	// Appendable is true if AppendObject can extend the object. Each append adds a part. No other object may
	// reference the parts of an appendable object.
	Appendable bool
	Optional

	VersionID    VersionID // "" if written while versioning was not enabled; the method Version then returns "null"
	Seq          uint64    // orders the versions of a key (higher is newer); 0 if written before the bucket was versioned
	DeleteMarker bool      // the version has no data, and hides the older versions of its key
	ObjectSync
}

// Headers are the HTTP headers that a client asked to store with an object. Names are in lower case, and values
// are stored unchanged.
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

// SeenObject identifies an object in the exact state in which a caller read it, by a digest of its row. Commands
// use it to act only on an object that has not changed since.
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

// seen returns the version with the given ID, or the current version if id is "". It returns nil if that version
// does not exist, is a delete marker, or no longer matches from.Digest.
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

// PutObject is a request to create or replace an object that consists of one part, whose chunks are already
// stored. ID must be new for every client request, because the state machine also uses it to recognize duplicates
// of the command.
type PutObject struct {
	Bucket  string
	Key     string
	ID      layout.UploadID
	Part    Part // its Number and Checksum are ignored; the object's checksum is in Optional
	Headers Headers
	Optional
	If Condition // a condition on the object that is replaced
}

// PutObjectCommand is the command for a PutObject request.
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
	digest, err := txn.Digest16(x.Code)
	if err != nil {
		return txn.Result{}, err
	}
	if r, repeat, err := m.repeated(x.ID, digest, x, txn.ErrInvalid); repeat || err != nil {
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
	if r, err := m.checkCondition(x.If, x.Bucket, x.Key); r.Code != txn.CodeOK || err != nil {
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
	err = errors.Join(m.PutNewPart(x.ID, &part), b.Push(plan, &o, x.ID, ChangePut), b.Save())
	done := m.donePut(digest, &o) // must follow Push, which assigns the version ID that the DoneRow stores
	return ObjectResult(&o, err, m.PutFor(txn.AttemptLifetime, DoneKey(x.ID), done.Code))
}

// object returns the new object, without the fields that are assigned when the command is applied.
func (x *PutObjectCommand) object() Object {
	return Object{
		Bucket: x.Bucket, Key: x.Key, ID: x.ID, Size: x.Part.Size, ETag: hex.EncodeToString(x.Part.ETag[:]),
		Parts: 1, Modified: x.Part.Modified, Headers: x.Headers, Optional: x.Optional,
	}
}

// repeated looks for the DoneRow of the given upload. If there is none, `ended` is false and the caller must apply
// its command. If there is one, r is the result that the caller must return.
//
// `digest` is the digest of the caller's command. If it matches the digest in the DoneRow, the command is a
// duplicate, and r holds the object that the original command created. If the digests differ or the upload was
// aborted, r holds the error that was passed as `refusal`. `put` is the caller's command if that is a PUT, and nil
// for other commands.
func (m *Machine) repeated(id layout.UploadID, digest [16]byte, put *PutObjectCommand, refusal error) (r txn.Result, ended bool, err error) {
	var done DoneRow
	ended, err = m.Get(DoneKey(id), done.Code)
	if !ended || err != nil {
		return txn.Result{}, false, err
	}
	if done.put != nil && put != nil {
		done.Object = done.put.object(put)
	}
	if done.Object == nil || done.digest != digest {
		return txn.Refuse(refusal), true, nil
	}
	r.Payload, err = codec.Encode(done.Object.Code)
	return r, true, err
}

// ObjectResult returns a command result that contains o. The returned error joins errs, which are the errors from
// the command's writes.
func ObjectResult(o *Object, errs ...error) (txn.Result, error) {
	payload, err := codec.Encode(o.Code)
	return txn.Result{Payload: payload}, errors.Join(err, errors.Join(errs...))
}

// PutObject creates or replaces an object that has a single part.
func (r *Catalog) PutObject(ctx context.Context, p PutObject) (Object, error) {
	p.Optional = r.dropUnsupported(p.Optional)
	o, err := ProposeObject(ctx, r.db, &PutObjectCommand{p})
	proposed := ProposedPart{PartRef: PartRef{p.ID, layout.MinPartNumber, p.Part.Layout.Attempt}, ResultKey: txn.RefusalKey(p.ID)}
	return o, proposed.WithOutcome(ctx, r.db, err)
}

// ProposeObject proposes a command whose result is an Object.
func ProposeObject(ctx context.Context, db *txn.Client, cmd txn.Command) (o Object, err error) {
	err = db.ProposeFor(ctx, cmd, o.Code)
	return o, err
}

// Object returns the current version of an object. If that version is a delete marker, it returns
// ErrObjectNotFound.
func (r *Catalog) Object(ctx context.Context, bucket, key string) (Object, error) {
	o, err := r.ObjectVersion(ctx, bucket, key, "")
	if err == nil && o.DeleteMarker {
		return Object{}, txn.ErrObjectNotFound
	}
	return o, err
}

// ObjectParts is like Object, but also returns the object's part records in order, from the same snapshot. They
// contain everything that is needed to read the data.
func (r *Catalog) ObjectParts(ctx context.Context, bucket, key string) (Object, []Part, error) {
	o, parts, err := r.VersionParts(ctx, bucket, key, "")
	if err == nil && o.DeleteMarker {
		return Object{}, nil, txn.ErrObjectNotFound
	}
	return o, parts, err
}

// ObjectParts returns the part records of o in order.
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

// putOutcome holds the fields that the state machine assigned to the object of a PUT. A DoneRow stores it instead
// of the whole object, to save space. That is enough to answer a duplicate of the command, because the duplicate
// itself contains all the other fields.
type putOutcome struct {
	seq      uint64 // Object.Seq; it is 0 in an unversioned bucket, and modified and hasID are then not stored
	modified time.Time
	hasID    bool   // whether Object.VersionID is set
	changed  uint64 // Object.Changed; 0 unless the bucket is replicated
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

// donePut returns the DoneRow for a PUT that created o. If o has an object lock, the row stores the whole object,
// because the lock depends on the bucket's settings and on the time, and so cannot be rebuilt from the command.
func (m *Machine) donePut(digest [16]byte, o *Object) DoneRow {
	if m.Meta.Version() < txn.Version7 || o.Lock != (Lock{}) {
		return DoneRow{digest: digest, Object: o}
	}
	return DoneRow{digest: digest, put: &putOutcome{seq: o.Seq, modified: o.Modified, hasID: o.VersionID != "", changed: o.Changed}}
}

// object rebuilds the object that the PUT created, from its command x and the fields in p.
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
