package object

import (
	"cmp"
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Append implements the append operation of the QingStor API, which works only on objects that were created as
// appendable. It adds the payload p to such an object as one more part. The argument `position` must equal the
// object's size. d gives the object's bucket and key. If the object does not exist, Append creates it with the
// attributes and tags in d; for an existing object, those are ignored. Versions are immutable, so a versioned
// bucket refuses appends. The precondition d.If must hold.
//
// Append must look up the object before it stores the payload, because the label of each new chunk contains the
// object's upload ID and the number of the new part. The object can change after that lookup, so the registry
// checks at commit that it still has the same ID and size.
//
// If the object exists, Append calls authorize to check that the client may append to it.
func (s *Service) Append(ctx context.Context, d Draft, position int64, p Payload, authorize func(metadata.Object) error) (metadata.Object, error) {
	if versioned, err := s.isVersioned(ctx, d.Bucket); err != nil || versioned {
		return metadata.Object{}, cmp.Or(err, metadata.ErrVersioned)
	}
	a := metadata.AppendObject{Bucket: d.Bucket, Key: d.Key, Position: position}
	o, err := s.cfg.Registry.Object(ctx, d.Bucket, d.Key)
	if err == nil {
		ctx, err = s.guardTags(ctx, o, authorize), cmp.Or(authorize(o), d.If.Judge(&o))
	}
	switch {
	case errors.Is(err, metadata.ErrObjectNotFound) && d.If.Judge(nil) == nil:
		a.Create, a.ID, a.Headers, a.Optional = true, layout.NewUploadID(), metadata.Headers(d.Attributes), d.Optional
		p.Key, a.DataKey, err = s.keyForWrite(ctx, d.Bucket, a.ID, requestedSSE(d.SSE, d.Encrypt), p.Key)
	case err != nil:
		return metadata.Object{}, err
	case !o.Appendable:
		return metadata.Object{}, metadata.ErrNotAppendable
	case o.Parts > int(layout.MaxPartNumber):
		return metadata.Object{}, ErrTooManyParts
	default:
		a.ID = o.ID
		if err = s.admitPlain(ctx, d.Bucket, o.Headers, o.DataKey, plainAppend); err == nil {
			p.Key, err = s.openDataKey(ctx, o.ID, o.DataKey)
		}
	}
	if err != nil {
		return metadata.Object{}, err
	}
	if position != o.Size {
		return metadata.Object{}, metadata.ErrPosition
	}
	if err := s.checkQuota(ctx, metadata.PlannedWrite{Bucket: d.Bucket, Key: d.Key, Size: p.Size, Append: true}); err != nil {
		return metadata.Object{}, err
	}
	number := layout.PartNumber(o.Parts)
	part, err := s.storePayload(ctx, p, label{ref: metadata.UploadRef{Bucket: d.Bucket, Key: d.Key, ID: a.ID}, number: number})
	if err != nil {
		return metadata.Object{}, err
	}
	o, err = s.commitAppend(ctx, a, part)
	if errors.Is(err, metadata.ErrPosition) || errors.Is(err, metadata.ErrNotAppendable) {
		// The object has changed since d.If was evaluated. If the condition is false now, report that.
		err = cmp.Or(s.precheckCondition(ctx, d.Bucket, d.Key, d.If), err)
	}
	return o, err
}

// commitAppend adds a stored part to an object, under the number in its label.
func (s *Service) commitAppend(ctx context.Context, a metadata.AppendObject, part stored) (o metadata.Object, err error) {
	c := s.beginCommit(part)
	for c.prepare(ctx) {
		a.Part = c.part.Part
		o, err = s.cfg.Registry.AppendObject(ctx, a)
		c.settle(ctx, err)
	}
	return o, c.err
}
