package object

import (
	"context"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// ReuseContent checks whether a new object version, described by d, can share the stored data of the existing
// version o. Sharing is possible in two cases:
//
//   - Neither version is encrypted. ReuseContent returns nil.
//   - Both versions use SSE-S3 or SSE-KMS, where each object is encrypted with its own data key. ReuseContent
//     returns the data key of o, encrypted as d requests, to be stored with the new version.
//
// If only one of the versions has a data key, or if o uses a customer-provided key (SSE-C), ReuseContent returns
// metadata.ErrNotAppendable.
func (s *Service) ReuseContent(ctx context.Context, d ContentDraft, o metadata.Object) (dataKey []byte, err error) {
	m, err := s.chooseSSE(ctx, d.Bucket, requestedSSE(d.SSE, d.Encrypt), sse.Mode{}, nil)
	if err != nil {
		return nil, err
	}
	if m.Encrypts() != (len(o.DataKey) > 0) || Attributes(o.Headers).Encrypted() {
		return nil, metadata.ErrNotAppendable
	}
	return s.reseal(ctx, o, m)
}

// AppendContent stores a payload as one more part of the version o. It is used in a replica bucket, a read-only
// copy of a bucket in another cluster, to repeat an append that was made at the source.
//
// It calls adopt, which must propose the registry command that attaches the part to o. If the part has to be
// rewritten to other drives, adopt is called again. AppendContent returns metadata.ErrNotAppendable if no part can
// be added to o.
func (s *Service) AppendContent(ctx context.Context, o metadata.Object, p Payload, adopt func(metadata.Content) error) error {
	// NextPart refuses a version that was replicated, so that clients cannot append to it. Clear the replication
	// state in this local copy of o to bypass that rule.
	o.ObjectSync = metadata.ObjectSync{}
	number, err := s.cfg.Registry.NextPart(ctx, o)
	if err == nil {
		p.Key, err = s.openDataKey(ctx, o.ID, o.DataKey)
	}
	if err != nil {
		return err
	}
	part, err := s.storePayload(ctx, p, label{ref: metadata.UploadRef{Bucket: o.Bucket, Key: o.Key, ID: o.ID}, number: number})
	if err != nil {
		return err
	}
	c := s.beginCommit(part)
	for c.prepare(ctx) {
		c.settle(ctx, s.proposeContent(ctx, metadata.Content{ID: o.ID, Part: c.part.Part}, adopt))
	}
	return c.err
}
