package objects

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// CompletePart selects one part of an upload for CompleteUpload.
type CompletePart struct {
	Number layout.PartNumber
	ETag   *ETag // the ETag that the part must have; nil accepts any
}

// CompleteUpload is a request to end a multipart upload and create an object from its parts.
type CompleteUpload struct {
	UploadRef
	Parts    []CompletePart // at least one, in strictly ascending order of Number
	ETag     string         // becomes the object's ETag if not empty; not verified
	Headers  Headers        // override or extend the upload's headers; may be nil
	Modified time.Time
	If       Condition // a condition on the existing object, besides the upload's UploadIf; if either fails, the upload stays open
}

// CompleteUploadCommand is the command for a CompleteUpload request.
type CompleteUploadCommand struct {
	Request layout.RequestID // identifies one call; a retry by the client gets a new ID
	CompleteUpload

	// ByRow is set only for commands that older releases wrote to the log. The parts that Parts does not list must
	// be added to the garbage queue. With ByRow, each such part gets its own queue entry, and writing many entries
	// can delay later commands. Without ByRow, a single entry covers all those parts. The resulting object is the
	// same.
	ByRow bool
}

func (x *CompleteUploadCommand) CommandKind() txn.Kind {
	if x.ByRow {
		return txn.KindCompleteUpload
	}
	return txn.KindCompleteLeaving
}

func (x *CompleteUploadCommand) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Time(&x.Modified)
	x.codeRequest(c)
	var none Optional
	if x.If.codeEnd(c, &none); none.flags(false) != 0 {
		c.Fail("a Complete has no optional fields: they are the upload's")
	}
}

// codeRequest encodes or decodes the fields that identify what the client asked for. They exclude the request ID,
// the time and the condition. A hash of these fields is stored when the upload ends. If the client repeats its
// request later, the hash is the same, so the client gets the original result instead of an error.
func (x *CompleteUploadCommand) codeRequest(c *codec.Coder) {
	x.UploadRef.Code(c)
	codec.List(c, &x.Parts, txn.MaxParts, (*CompletePart).Code)
	c.String(&x.ETag, txn.MaxNameSize)
	CodeHeaders(c, &x.Headers)
}

func (p *CompletePart) Code(c *codec.Coder) {
	codec.Uint(c, &p.Number, layout.MaxPartNumber)
	checked := p.ETag != nil
	c.Bool(&checked)
	if !checked {
		return
	}
	if c.Decoding {
		p.ETag = &ETag{}
	}
	c.Fixed(p.ETag[:])
}

func (x *CompleteUploadCommand) Apply(m *Machine) (txn.Result, error) {
	return m.Firmly(txn.RequestKey(x.Request), func() (txn.Result, error) { return x.complete(m) })
}

func (x *CompleteUploadCommand) complete(m *Machine) (txn.Result, error) {
	digest, err := txn.Digest16(x.codeRequest)
	if err != nil {
		return txn.Result{}, err
	}
	if r, ended, err := m.repeated(x.ID, digest, nil, txn.ErrUploadNotFound); ended || err != nil {
		return r, err
	}
	b, r, err := m.writableBucket(x.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	var u UploadRow
	if open, err := m.Get(UploadKey(x.ID), u.Code); err != nil || !open || u.UploadRef != x.UploadRef {
		return txn.Refuse(txn.ErrUploadNotFound), err
	}
	if r, err := m.checkCondition(x.If, x.Bucket, x.Key); r.Code != txn.CodeOK || err != nil {
		return r, err
	}
	if r, err := m.checkCondition(u.UploadIf, x.Bucket, x.Key); access.Refused(r, err) {
		return r, err
	}
	chosen, err := m.chooseParts(&u, x.Parts)
	if err != nil {
		return txn.Result{}, err
	}
	if chosen.refusal != nil {
		return txn.Refuse(chosen.refusal), nil
	}
	o := x.object(&u, chosen)
	if _, err := codec.Encode(o.Code); err != nil {
		return txn.Refuse(txn.ErrInvalid), nil // the headers of the upload and of this command together exceed the limits
	}
	return x.commit(b, &u, &o, chosen.numbers, digest)
}

// commit ends the upload and stores the object o. The set `named` contains the numbers of the parts that o
// consists of, and digest is the hash of the fields that codeRequest encodes. The parts of an open upload count
// towards the bucket's usage, so commit subtracts all of them from the usage and adds the object.
func (x *CompleteUploadCommand) commit(b *BucketState, u *UploadRow, o *Object, named PartSet, digest [16]byte) (txn.Result, error) {
	m := b.M
	count, err := m.UploadCount(x.ID)
	if err != nil {
		return txn.Result{}, err
	}
	if r, err := m.CheckKMSKey(o.DataKey); access.Refused(r, err) {
		return r, err
	}
	plan, r, err := b.PlanPush(o)
	if access.Refused(r, err) {
		return r, err
	}
	released := Usage{}.Minus(count.Usage())
	if r, err := m.Admit(UsageChange{b, plan.delta.Plus(released)}); access.Refused(r, err) {
		return r, err
	}
	b.use(released)
	return ObjectResult(o,
		m.leaveParts(x, named, count.Parts-len(x.Parts)),
		b.Push(plan, o, x.Request, ChangeComplete),
		b.Save(),
		// must follow Push, because Push sets o's version ID, and endUpload stores o as the result for repeated
		// requests
		m.endUpload(u, DoneRow{seq: u.seq, digest: digest, Object: o}),
	)
}

func (x *CompleteUploadCommand) object(u *UploadRow, chosen chosenParts) Object {
	headers := maps.Clone(u.Headers)
	if headers == nil {
		headers = Headers{}
	}
	maps.Copy(headers, x.Headers)
	etag := cmp.Or(x.ETag, chosen.etag)
	optional := u.Optional
	optional.Checksum = u.Checksum.OfParts(chosen.sums)
	return Object{
		Bucket: x.Bucket, Key: x.Key, ID: x.ID, Size: chosen.size, ETag: etag,
		Parts: len(x.Parts), Modified: x.Modified, Headers: headers, Optional: optional,
	}
}

// leaveParts adds the parts that the object does not use to the garbage queue. The set `named` contains the
// numbers of the parts that the object uses, and `left` is the number of unused parts.
func (m *Machine) leaveParts(x *CompleteUploadCommand, named PartSet, left int) error {
	switch {
	case left == 0:
		return nil
	case x.ByRow:
		return m.discardOthers(x.ID, named)
	}
	return m.discardRest(x.ID, named, left)
}

// chosenParts summarizes the parts that a CompleteUpload lists.
type chosenParts struct {
	size    int64
	etag    string
	numbers PartSet
	sums    []checksum.Part // the parts' checksums; nil unless every part has a checksum with the upload's algorithm
	refusal error           // why the parts cannot become an object; nil if they can
}

// chooseParts reads and validates the parts listed in want. It seeks past the upload's other parts without reading
// them.
func (m *Machine) chooseParts(u *UploadRow, want []CompletePart) (chosen chosenParts, err error) {
	for i := 1; i < len(want); i++ {
		if want[i-1].Number >= want[i].Number {
			chosen.refusal = txn.ErrInvalid
		}
	}
	if len(want) == 0 {
		chosen.refusal = txn.ErrInvalid
	}
	if chosen.refusal != nil {
		return chosen, nil
	}
	it, err := m.Batch.NewIter(&pebble.IterOptions{
		LowerBound: PartKey(u.ID, want[0].Number), UpperBound: txn.Successor(PartKey(u.ID, want[len(want)-1].Number)),
	})
	if err != nil {
		return chosen, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	sums, summed := md5.New(), u.Checksum.Algorithm != 0
	// reused to avoid an allocation per part; speed matters here because all later commands wait for this one
	var p Part
	code := p.Code
	it.First()
	for i, w := range want {
		key := PartKey(u.ID, w.Number)
		if it.Valid() && bytes.Compare(it.Key(), key) < 0 {
			it.SeekGE(key)
		}
		if !it.Valid() || !bytes.Equal(it.Key(), key) {
			chosen.refusal = txn.ErrPartNotFound
			return chosen, it.Error()
		}
		p = Part{}
		if err := codec.Decode(it.Value(), code); err != nil {
			return chosen, fmt.Errorf("row %q: %w", key, err)
		}
		chosen.size += p.Size
		switch {
		case w.ETag != nil && *w.ETag != p.ETag:
			chosen.refusal = txn.ErrPartMismatch
		case i < len(want)-1 && p.Size < txn.MinPartSize:
			chosen.refusal = txn.ErrPartTooSmall
		case chosen.size > txn.MaxObjectSize:
			chosen.refusal = txn.ErrObjectTooLarge
		case u.lateKey && p.Size > 0 && !p.Sealed():
			chosen.refusal = txn.ErrPartChanged // the caller must encrypt it first
		}
		if chosen.refusal != nil {
			return chosen, nil
		}
		sums.Write(p.ETag[:])
		chosen.numbers = chosen.numbers.With(p.Number)
		if summed = summed && p.Checksum.Algorithm == u.Checksum.Algorithm; summed {
			chosen.sums = append(chosen.sums, checksum.Part{Sum: p.Checksum.Sum, Size: p.Size})
		}
		it.Next()
	}
	if !summed {
		chosen.sums = nil
	}
	chosen.etag = fmt.Sprintf("%s-%d", hex.EncodeToString(sums.Sum(nil)), len(want))
	return chosen, nil
}

// CompleteUpload creates an object from the listed parts of an upload, and ends the upload.
func (r *Catalog) CompleteUpload(ctx context.Context, c CompleteUpload) (Object, error) {
	return ProposeObject(ctx, r.db, &CompleteUploadCommand{Request: layout.NewRequestID(), CompleteUpload: c})
}
