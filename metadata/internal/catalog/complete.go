package catalog

import (
	"bytes"
	"context"
	"crypto/md5" // the protocol's ETag; nothing rests on it being hard to collide
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// CompletePart names one part in CompleteUpload, in ascending order.
type CompletePart struct {
	Number layout.PartNumber
	ETag   *ETag // nil: not checked
}

// CompleteUpload asks for the end of an upload and the birth of its object.
type CompleteUpload struct {
	UploadRef
	Parts    []CompletePart // strictly ascending, at least one
	ETag     string         // becomes the object's ETag if not empty; not verified
	Headers  Headers        // override or extend those of the upload; may be nil
	Modified time.Time
	If       Condition // on what the object replaces; where it does not hold the upload stays open
}

type completeUpload struct {
	Request layout.RequestID // of one call; the client's next try is another
	CompleteUpload

	// byRow is for logs of earlier binaries: what was not named became garbage row
	// by row, which held up what came after it. Both take the same parts.
	byRow bool
}

func (x *completeUpload) kind() commandKind {
	if x.byRow {
		return kindCompleteUpload
	}
	return kindCompleteLeaving
}

func (x *completeUpload) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Time(&x.Modified)
	x.codeWish(c)
	var none Optional
	if x.If.codeEnd(c, &none); none.flags(false) != 0 {
		c.Fail("a Complete has no optional fields: they are the upload's")
	}
}

// codeWish codes everything but the time and the condition: a client that repeats its
// Complete later asks for the same, and hears that it is done.
func (x *completeUpload) codeWish(c *codec.Coder) {
	x.UploadRef.code(c)
	codec.List(c, &x.Parts, maxParts, (*CompletePart).code)
	c.String(&x.ETag, maxNameSize)
	codeHeaders(c, &x.Headers)
}

func (p *CompletePart) code(c *codec.Coder) {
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

func (x *completeUpload) apply(m *Machine) (Result, error) {
	return m.firmly(requestKey(x.Request), func() (Result, error) { return x.complete(m) })
}

func (x *completeUpload) complete(m *Machine) (Result, error) {
	wish, err := digest16(x.codeWish)
	if err != nil {
		return Result{}, err
	}
	if r, ended, err := m.repeated(x.ID, wish, nil, ErrUploadNotFound); ended || err != nil {
		return r, err
	}
	b, r, err := m.writableBucket(x.Bucket)
	if refused(r, err) {
		return r, err
	}
	var u uploadRow
	if open, err := m.get(uploadKey(x.ID), u.code); err != nil || !open || u.UploadRef != x.UploadRef {
		return refuse(ErrUploadNotFound), err
	}
	if r, err := m.judge(x.If, x.Bucket, x.Key); r.Code != codeOK || err != nil {
		return r, err
	}
	chosen, err := m.chooseParts(&u, x.Parts)
	if err != nil {
		return Result{}, err
	}
	if chosen.refusal != nil {
		return refuse(chosen.refusal), nil
	}
	o := x.object(&u, chosen)
	if _, err := codec.Encode(o.code); err != nil {
		return refuse(ErrInvalid), nil // the headers of both commands together are too many
	}
	return x.commit(b, &u, &o, chosen.numbers, wish)
}

// commit replaces the upload by its object. All parts stop counting as those of an open upload.
func (x *completeUpload) commit(b *bucketState, u *uploadRow, o *Object, named PartSet, wish [16]byte) (Result, error) {
	m := b.m
	count, err := m.uploadCount(x.ID)
	if err != nil {
		return Result{}, err
	}
	plan, r, err := b.planPush(o)
	if refused(r, err) {
		return r, err
	}
	released := Usage{}.minus(count.usage())
	if r, err := m.admit(usageChange{b, plan.delta.plus(released)}); refused(r, err) {
		return r, err
	}
	b.use(released)
	return objectResult(o,
		m.leaveParts(x, named, count.Parts-len(x.Parts)),
		b.push(plan, o, x.Request, ChangeComplete),
		b.save(),
		m.endUpload(u, doneRow{seq: u.seq, wish: wish, object: o}), // after push, so that a repeat gets the version ID
	)
}

func (x *completeUpload) object(u *uploadRow, chosen chosenParts) Object {
	headers := maps.Clone(u.Headers)
	if headers == nil {
		headers = Headers{}
	}
	maps.Copy(headers, x.Headers)
	etag := x.ETag
	if etag == "" {
		etag = chosen.etag
	}
	optional := u.Optional
	optional.Checksum = u.Checksum.OfParts(chosen.sums)
	return Object{
		Bucket: x.Bucket, Key: x.Key, ID: x.ID, Size: chosen.size, ETag: etag,
		Parts: len(x.Parts), Modified: x.Modified, Headers: headers, Optional: optional,
	}
}

// leaveParts makes garbage of the parts that a Complete does not name. left says how many they are.
func (m *Machine) leaveParts(x *completeUpload, named PartSet, left int) error {
	switch {
	case left == 0:
		return nil
	case x.byRow:
		return m.discardOthers(x.ID, named)
	}
	return m.discardRest(x.ID, named, left)
}

// chosenParts is what a Complete picked out of an upload's parts.
type chosenParts struct {
	size    int64
	etag    string
	numbers PartSet
	sums    []checksum.Part // of all, if all have one as the upload wants it
	refusal error           // why the list cannot become an object
}

// chooseParts reads the part rows that are wanted, in their order, and steps over
// the others.
func (m *Machine) chooseParts(u *uploadRow, want []CompletePart) (chosen chosenParts, err error) {
	for i := 1; i < len(want); i++ {
		if want[i-1].Number >= want[i].Number {
			chosen.refusal = ErrInvalid
		}
	}
	if len(want) == 0 {
		chosen.refusal = ErrInvalid
	}
	if chosen.refusal != nil {
		return chosen, nil
	}
	it, err := m.batch.NewIter(&pebble.IterOptions{
		LowerBound: partKey(u.ID, want[0].Number), UpperBound: successor(partKey(u.ID, want[len(want)-1].Number)),
	})
	if err != nil {
		return chosen, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	sums, summed := md5.New(), u.Checksum.Algorithm != 0
	var p Part // one for all rows, so that each costs little: a Complete holds up what comes after it
	code := p.code
	it.First()
	for i, w := range want {
		key := partKey(u.ID, w.Number)
		if it.Valid() && bytes.Compare(it.Key(), key) < 0 {
			it.SeekGE(key)
		}
		if !it.Valid() || !bytes.Equal(it.Key(), key) {
			chosen.refusal = ErrPartNotFound
			return chosen, it.Error()
		}
		p = Part{}
		if err := codec.Decode(it.Value(), code); err != nil {
			return chosen, fmt.Errorf("row %q: %w", key, err)
		}
		chosen.size += p.Size
		switch {
		case w.ETag != nil && *w.ETag != p.ETag:
			chosen.refusal = ErrPartMismatch
		case i < len(want)-1 && p.Size < MinPartSize:
			chosen.refusal = ErrPartTooSmall
		case chosen.size > MaxObjectSize:
			chosen.refusal = ErrObjectTooLarge
		}
		if chosen.refusal != nil {
			return chosen, nil
		}
		sums.Write(p.ETag[:])
		chosen.numbers = chosen.numbers.with(p.Number)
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

// CompleteUpload makes an object of parts of an upload, and ends it.
func (r *Catalog) CompleteUpload(ctx context.Context, c CompleteUpload) (Object, error) {
	return r.proposeObject(ctx, &completeUpload{Request: layout.NewRequestID(), CompleteUpload: c})
}
