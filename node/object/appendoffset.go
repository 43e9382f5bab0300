package object

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"strings"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// Errors of Extend.
var (
	ErrOtherEncryption = errors.New("the object has another type of encryption")
	ErrAppendMetadata  = errors.New("an append cannot change metadata")
)

var errChangedDuringAppend = Refuse(metadata.ErrObjectChanged, "The object was copied or changed during the append. Please try again.")

// Extend implements the append operation of the S3 API: it adds the payload p to the object that d names, whose
// size must equal offset. If the object does not exist and offset is 0, Extend creates it from d. If the object
// exists, Extend calls authorize to check that the client may append to it.
//
// Service.Append, which implements the QingStor API, works only on objects that are marked as Appendable. Extend
// works on ordinary objects, and does not mark them.
func (s *Service) Extend(ctx context.Context, d Draft, offset int64, p Payload, authorize func(metadata.Object) error) (metadata.Object, error) {
	if versioned, err := s.isVersioned(ctx, d.Bucket); err != nil || versioned {
		return metadata.Object{}, cmp.Or(err, metadata.ErrVersioned)
	}
	if err := cmp.Or(s.cfg.Registry.Require(metadata.Version8), s.checkWritable(ctx, d.Bucket), s.admitLock(ctx, d.Bucket, d.Lock), s.admitCustomerKey(ctx, d.Bucket, p.Key != nil)); err != nil {
		return metadata.Object{}, err
	}
	o, err := s.lookup(ctx, Target{Bucket: d.Bucket, Key: d.Key})
	if IsAbsent(err) && offset == 0 && d.If.Judge(nil) == nil {
		return s.putGuarded(ctx, d, metadata.Condition{Kind: metadata.IfAbsent}, p)
	}
	if err != nil {
		return o, err
	}
	if err := cmp.Or(authorize(o), checkExtension(o, d, offset, p.Key), s.admitPlain(ctx, d.Bucket, o.Headers, o.DataKey, plainAppend)); err != nil {
		return o, err
	}
	switch number, err := s.cfg.Registry.NextPart(ctx, o); {
	case errors.Is(err, metadata.ErrNotAppendable):
		return s.extendByRewrite(ctx, o, d, p)
	case err != nil:
		return o, err
	default:
		return s.extendInPlace(s.guardTags(ctx, o, authorize), o, d, number, p)
	}
}

// checkExtension checks that an append request is compatible with the object o. The request's precondition (d.If)
// must hold, its offset must equal the object's size, and its encryption must match the object's. The request must
// not change the object's metadata.
func checkExtension(o metadata.Object, d Draft, offset int64, key *CustomerKey) error {
	kept := Attributes(o.Headers)
	switch err := d.If.Judge(&o); {
	case err != nil:
		return err
	case offset != o.Size:
		return metadata.ErrPosition
	case kept.Encrypted() != (key != nil), !sse.Of(o.DataKey).Satisfies(requestedSSE(d.SSE, d.Encrypt)):
		return ErrOtherEncryption
	case len(d.Tags) > 0 && !maps.Equal(d.Tags, o.Tags):
		return ErrAppendMetadata
	}
	for name, value := range d.Attributes {
		switch {
		case name == "content-type": // a different content type is ignored, because SDKs send a default one even if the user has set none
		case name == classAttribute && value == kept.StorageClass():
		case value != kept[name], strings.HasPrefix(name, userAttribute):
			return ErrAppendMetadata
		}
	}
	return kept.Admits(key)
}

// extendInPlace stores the payload as one more part of o. If o has a CRC of its whole content, the CRC is updated
// to include the payload. Any other checksum is dropped.
func (s *Service) extendInPlace(ctx context.Context, o metadata.Object, d Draft, number layout.PartNumber, p Payload) (extended metadata.Object, err error) {
	if p.Key == nil {
		if p.Key, err = s.openDataKey(ctx, o.ID, o.DataKey); err != nil {
			return o, err
		}
	}
	if err := s.checkQuota(ctx, metadata.PlannedWrite{Bucket: o.Bucket, Key: o.Key, Size: p.Size, Append: true}); err != nil {
		return o, err
	}
	sum := o.Checksum
	continues := len(sum.Sum) > 0 && !sum.Composite && sum.Algorithm.HasFullObject()
	if continues && (p.Checksum == nil || p.Checksum.Algorithm != sum.Algorithm) {
		// Updating the object's CRC requires a CRC of the payload with the same algorithm, so compute one. If the
		// client sent a checksum with another algorithm, it is not stored, but it is still verified as p.Body is
		// read.
		p.Checksum = nil
		p.DefaultChecksum(sum.Algorithm)
	}
	part, err := s.storePayload(ctx, p, label{ref: metadata.UploadRef{Bucket: o.Bucket, Key: o.Key, ID: o.ID}, number: number})
	if err != nil {
		return o, err
	}
	a := metadata.AppendObject{Bucket: o.Bucket, Key: o.Key, ID: o.ID, Position: o.Size, AnyObject: true}
	if a.PublicRead = d.PublicRead; continues {
		a.Checksum = sum.OfParts([]checksum.Part{{Sum: sum.Sum, Size: o.Size}, {Sum: part.Checksum.Sum, Size: part.Size}})
	}
	extended, err = s.commitAppend(ctx, a, part)
	if errors.Is(err, metadata.ErrNotAppendable) {
		err = errChangedDuringAppend
	}
	return extended, err
}

// extendByRewrite replaces o with a new object whose single part holds the old bytes followed by the payload.
func (s *Service) extendByRewrite(ctx context.Context, o metadata.Object, d Draft, p Payload) (metadata.Object, error) {
	tooLarge := Refuse(metadata.ErrNotAppendable, "The object must be rewritten for this append, which is limited to 5 GiB. Copy it with a multipart upload, then append to the copy.")
	if o.Parts >= int(layout.MaxPartNumber) {
		tooLarge = ErrTooManyParts
	}
	if o.Size+max(p.Size, 1) > metadata.MaxPartSize {
		return o, tooLarge
	}
	opened, err := s.openUnchanged(ctx, o, p.Key)
	if err != nil {
		return o, err
	}
	old, done := opened.payload(ctx, Span{0, o.Size})
	defer done()
	tail := &verifyingReader{payload: p, hash: p.hash(), atEnd: func(size int64) error {
		if o.Size+size > metadata.MaxPartSize {
			return tooLarge
		}
		// The commit detects only a change of the old object's ETag. Check here, just before the commit, that its
		// tags and headers have not changed either.
		now, err := s.cfg.Registry.Object(ctx, o.Bucket, o.Key)
		return cmp.Or(err, checkUnchanged(o, now))
	}}
	whole := Payload{Body: io.MultiReader(old.Body, tail), Size: -1, Key: p.Key, source: erasure.Origin{Memory: old.source.Memory}}
	if p.Size >= 0 {
		whole.Size = o.Size + p.Size
	}
	whole.DefaultChecksum(cmp.Or(o.Checksum.Algorithm, checksum.CRC64NVME))
	d.Attributes, d.Tags, d.Owner, d.SSE = Attributes{}, o.Tags, o.Owner, sse.Of(o.DataKey)
	maps.Copy(d.Attributes, o.Headers)
	return s.putGuarded(ctx, d, metadata.Condition{Kind: metadata.IfETag, ETag: o.ETag}, whole)
}

// openUnchanged opens o for reading. It fails if the object has changed since o was looked up.
func (s *Service) openUnchanged(ctx context.Context, o metadata.Object, key *CustomerKey) (*Reader, error) {
	opened, err := s.Read(ctx, Target{Bucket: o.Bucket, Key: o.Key, Judge: s.NewJudge(ctx)})
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(checkUnchanged(o, opened.Info()), opened.Unlock(key)); err != nil {
		return nil, err
	}
	return opened.withKMSKey(ctx)
}

func checkUnchanged(before, now metadata.Object) error {
	switch {
	case now.ETag != before.ETag || now.Size != before.Size:
		return metadata.ErrPosition
	case !maps.Equal(now.Tags, before.Tags) || !maps.Equal(now.Headers, before.Headers) || sse.Of(now.DataKey) != sse.Of(before.DataKey):
		return errChangedDuringAppend
	}
	return nil
}

// putGuarded calls Put with the precondition `guard`, which ensures that the object has not changed, so that the
// offset of the append is still correct. If that precondition does not hold, putGuarded returns
// metadata.ErrPosition (wrong offset). The exception is a client that has itself sent the same precondition in
// d.If: that client gets metadata.ErrPrecondition.
func (s *Service) putGuarded(ctx context.Context, d Draft, guard metadata.Condition, p Payload) (metadata.Object, error) {
	requested := d.If
	d.If = guard
	o, err := s.Put(ctx, d, p)
	if errors.Is(err, metadata.ErrPrecondition) && requested != guard {
		err = metadata.ErrPosition
	}
	return o, err
}

// verifyingReader reads a payload. At the end, it returns an error instead of io.EOF if the size or the digests
// are wrong, or if atEnd returns an error.
type verifyingReader struct {
	payload Payload
	hash    digest.Hash
	atEnd   func(size int64) error
	size    int64
	err     error
}

func (r *verifyingReader) Read(b []byte) (n int, _ error) {
	if r.err != nil {
		return 0, r.err
	}
	n, r.err = r.payload.Body.Read(b)
	r.hash.Add(b[:n])
	if r.size += int64(n); r.err == io.EOF {
		r.err = cmp.Or(r.payload.verify(r.size, r.hash.Sums()), r.atEnd(r.size), io.EOF)
	}
	return n, r.err
}
