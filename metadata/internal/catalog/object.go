package catalog

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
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

func (o *Object) code(c *codec.Coder) {
	c.String(&o.Bucket, maxNameSize)
	c.String(&o.Key, maxKeySize)
	c.Fixed(o.ID[:])
	c.Size(&o.Size)
	c.String(&o.ETag, maxNameSize)
	codec.Uint(c, &o.Parts, maxParts)
	c.Time(&o.Modified)
	codeHeaders(c, &o.Headers)
	var flags uint16
	if o.hasVersion() {
		flags |= flagVersion
	}
	if o.ObjectSync != (ObjectSync{}) {
		flags |= flagSecondByte | flagSync
	}
	if o.Optional.code(c, &o.Appendable, &flags); flags&flagVersion != 0 {
		o.codeVersion(c)
	}
	if flags&flagSync != 0 {
		o.ObjectSync.code(c)
	}
}

func codeHeaders(c *codec.Coder, v *Headers) {
	codeTexts(c, (*map[string]string)(v), maxHeaders, maxHeaderBytes)
	size := 0
	for name, value := range *v {
		size += len(name) + len(value)
	}
	if len(*v) > oldHeaders || size > oldHeaderBytes {
		needs(c, Version8)
	}
}

// codeTexts codes a map of at most so many entries, and room for their bytes, in
// ascending order of names. Empty and nil are the same.
func codeTexts(c *codec.Coder, v *map[string]string, most, room int) {
	n := c.Count(len(*v), most)
	pair := func(name, value *string) {
		c.String(name, room)
		c.String(value, max(0, room-len(*name)))
		room -= len(*name) + len(*value)
	}
	if !c.Decoding {
		for _, name := range slices.Sorted(maps.Keys(*v)) {
			value := (*v)[name]
			pair(&name, &value)
		}
		return
	}
	last := ""
	for i := 0; i < n && c.Err == nil; i++ {
		var name, value string
		pair(&name, &value)
		if i > 0 && name <= last {
			c.Fail("name %q out of order", name)
		}
		if *v == nil {
			*v = map[string]string{}
		}
		(*v)[name], last = value, name
	}
}

func objectsPrefix(bucket string) []byte  { return append(rowKey(rowObject, []byte(bucket)), 0) }
func objectKey(bucket, key string) []byte { return append(objectsPrefix(bucket), key...) }

// seenObject identifies an object as a caller has read it, by a digest of its row.
type seenObject struct {
	Bucket string
	Key    string
	Digest [16]byte
}

func asSeen(o Object) (v seenObject, err error) {
	v = seenObject{Bucket: o.Bucket, Key: o.Key}
	v.Digest, err = digest16(o.code)
	return v, err
}

func (v *seenObject) code(c *codec.Coder) {
	c.String(&v.Bucket, maxNameSize)
	c.String(&v.Key, maxKeySize)
	c.Fixed(v.Digest[:])
}

// seen returns the version with an ID, or the current one for "", if it is as somebody has seen it:
// the same payload and headers, and nothing was appended. It returns nil for a delete marker.
func (m *Machine) seen(from seenObject, id VersionID) (*versionRow, error) {
	v, err := findVersion(m.batch, from.Bucket, from.Key, id)
	if v == nil || v.DeleteMarker {
		return nil, err
	}
	if now, err := asSeen(v.Object); err != nil || now != from {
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

type putObject struct{ PutObject }

func (*putObject) kind() commandKind { return kindPutObject }
func (x *putObject) code(c *codec.Coder) {
	c.String(&x.Bucket, maxNameSize)
	c.String(&x.Key, maxKeySize)
	c.Fixed(x.ID[:])
	x.Part.codeBare(c)
	codeHeaders(c, &x.Headers)
	x.If.codeEnd(c, &x.Optional)
}

func (x *putObject) apply(m *Machine) (Result, error) {
	return m.firmly(refusalKey(x.ID), func() (Result, error) { return x.put(m) })
}

func (x *putObject) put(m *Machine) (Result, error) {
	wish, err := digest16(x.code)
	if err != nil {
		return Result{}, err
	}
	if r, repeat, err := m.repeated(x.ID, wish, x, ErrInvalid); repeat || err != nil {
		return r, err
	}
	part := x.Part
	part.Number = layout.MinPartNumber
	if x.Key == "" || !m.partIsValid(&part) {
		return refuse(ErrInvalid), nil
	}
	if taken, err := m.has(uploadKey(x.ID)); err != nil || taken {
		return refuse(ErrInvalid), err
	}
	b, r, err := m.writableBucket(x.Bucket)
	if refused(r, err) {
		return r, err
	}
	if r, err := m.judge(x.If, x.Bucket, x.Key); r.Code != codeOK || err != nil {
		return r, err
	}
	if !m.attemptMayCommit(part.Layout.Attempt) {
		return refuse(ErrAttemptFenced), nil
	}
	if !m.forgetMoved(&part.Layout) {
		return refuse(ErrSlotsMoved), nil
	}
	o := x.object()
	if r := b.acceptLock(&o.Lock); r.Code != codeOK {
		return r, nil
	}
	plan, r, err := b.planWrite(&o)
	if refused(r, err) {
		return r, err
	}
	err = errors.Join(m.putNewPart(x.ID, &part), b.push(plan, &o, x.ID, ChangePut), b.save())
	done := m.donePut(wish, &o) // after push, so that a repeat gets the version ID
	return objectResult(&o, err, m.putFor(AttemptLifetime, doneKey(x.ID), done.code))
}

// object returns the object as far as the command determines it.
func (x *putObject) object() Object {
	return Object{
		Bucket: x.Bucket, Key: x.Key, ID: x.ID, Size: x.Part.Size, ETag: hex.EncodeToString(x.Part.ETag[:]),
		Parts: 1, Modified: x.Part.Modified, Headers: x.Headers, Optional: x.Optional,
	}
}

// repeated answers a command whose upload has already ended: with the object,
// if it is the command that made it, else with the refusal. put is the command, if it is a PUT.
func (m *Machine) repeated(id layout.UploadID, wish [16]byte, put *putObject, refusal error) (r Result, ended bool, err error) {
	var done doneRow
	ended, err = m.get(doneKey(id), done.code)
	if !ended || err != nil {
		return Result{}, false, err
	}
	if done.put != nil && put != nil {
		done.object = done.put.object(put)
	}
	if done.object == nil || done.wish != wish {
		return refuse(refusal), true, nil
	}
	r.Payload, err = codec.Encode(done.object.code)
	return r, true, err
}

// objectResult returns the result of a command that wrote o, and the errors of its writes.
func objectResult(o *Object, errs ...error) (Result, error) {
	payload, err := codec.Encode(o.code)
	return Result{Payload: payload}, errors.Join(err, errors.Join(errs...))
}

// PutObject creates or replaces an object from one payload.
func (r *Catalog) PutObject(ctx context.Context, p PutObject) (Object, error) {
	p.Optional = r.known(p.Optional)
	return r.proposeObject(ctx, &putObject{p})
}

func (r *Catalog) proposeObject(ctx context.Context, cmd Command) (o Object, err error) {
	err = r.proposeFor(ctx, cmd, o.code)
	return o, err
}

// Object returns the current version of an object. A delete marker is ErrObjectNotFound.
func (r *Catalog) Object(ctx context.Context, bucket, key string) (Object, error) {
	o, err := r.ObjectVersion(ctx, bucket, key, "")
	if err == nil && o.DeleteMarker {
		return Object{}, ErrObjectNotFound
	}
	return o, err
}

// ObjectParts is Object with the part records in order, all of one instant. It is what a reader needs.
func (r *Catalog) ObjectParts(ctx context.Context, bucket, key string) (Object, []Part, error) {
	o, parts, err := r.VersionParts(ctx, bucket, key, "")
	if err == nil && o.DeleteMarker {
		return Object{}, nil, ErrObjectNotFound
	}
	return o, parts, err
}

func objectParts(rows pebble.Reader, o *Object) ([]Part, error) {
	kept, err := keptParts(rows, o.ID)
	if err != nil {
		return nil, err
	}
	parts, err := appendParts(make([]Part, 0, o.Parts), rows, o.ID, 0, kept, kept != nil, maxParts)
	if err == nil && len(parts) != o.Parts {
		err = fmt.Errorf("object %q has %d part records of %d", o.Key, len(parts), o.Parts)
	}
	return parts, err
}
