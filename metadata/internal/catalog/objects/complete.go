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

type CompleteUploadCommand struct {
	Request layout.RequestID // of one call; the client's next try is another
	CompleteUpload

	// ByRow is for logs of earlier binaries: what was not named became garbage row
	// by row, which held up what came after it. Both take the same parts.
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
	x.codeWish(c)
	var none Optional
	if x.If.codeEnd(c, &none); none.flags(false) != 0 {
		c.Fail("a Complete has no optional fields: they are the upload's")
	}
}

// codeWish codes everything but the time and the condition: a client that repeats its
// Complete later asks for the same, and hears that it is done.
func (x *CompleteUploadCommand) codeWish(c *codec.Coder) {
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
	wish, err := txn.Digest16(x.codeWish)
	if err != nil {
		return txn.Result{}, err
	}
	if r, ended, err := m.repeated(x.ID, wish, nil, txn.ErrUploadNotFound); ended || err != nil {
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
	if r, err := m.judge(x.If, x.Bucket, x.Key); r.Code != txn.CodeOK || err != nil {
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
		return txn.Refuse(txn.ErrInvalid), nil // the headers of both commands together are too many
	}
	return x.commit(b, &u, &o, chosen.numbers, wish)
}

// commit replaces the upload by its object. All parts stop counting as those of an open upload.
func (x *CompleteUploadCommand) commit(b *BucketState, u *UploadRow, o *Object, named PartSet, wish [16]byte) (txn.Result, error) {
	m := b.M
	count, err := m.UploadCount(x.ID)
	if err != nil {
		return txn.Result{}, err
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
		m.endUpload(u, DoneRow{seq: u.seq, wish: wish, Object: o}), // after Push, so that a repeat gets the version ID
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

// leaveParts makes garbage of the parts that a Complete does not name. left says how many they are.
func (m *Machine) leaveParts(x *CompleteUploadCommand, named PartSet, left int) error {
	switch {
	case left == 0:
		return nil
	case x.ByRow:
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
	var p Part // one for all rows, so that each costs little: a Complete holds up what comes after it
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

// CompleteUpload makes an object of parts of an upload, and ends it.
func (r *Catalog) CompleteUpload(ctx context.Context, c CompleteUpload) (Object, error) {
	return ProposeObject(ctx, r.db, &CompleteUploadCommand{Request: layout.NewRequestID(), CompleteUpload: c})
}
