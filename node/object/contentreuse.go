package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// partCommitter is a Registry that checks the redundancy of an appended part, as ContentCommitter does.
type partCommitter interface {
	CommitAppended(ctx context.Context, c metadata.Content, adopt func() error) error
}

// ReuseContent checks that the data of o is encrypted as the draft requires, and returns the data key
// for a version that shares it. Otherwise it returns metadata.ErrNotAppendable.
func (s *Service) ReuseContent(ctx context.Context, d ContentDraft, o metadata.Object) (dataKey []byte, err error) {
	encrypt, err := s.encrypts(ctx, d.Bucket, d.Encrypt, nil)
	if err != nil {
		return nil, err
	}
	if encrypt != (len(o.DataKey) > 0) || Attributes(o.Headers).Encrypted() {
		return nil, metadata.ErrNotAppendable
	}
	return s.renewSeal(o)
}

// AppendContent is PutContent for one more part of a version in a replica. It returns
// metadata.ErrNotAppendable if the version cannot grow in place.
func (s *Service) AppendContent(ctx context.Context, o metadata.Object, p Payload, adopt func(metadata.Content) error) error {
	registry, ok := s.cfg.Registry.(extendRegistry)
	if !ok {
		return metadata.ErrNotAppendable
	}
	o.ObjectSync = metadata.ObjectSync{} // which keeps only clients from appending
	number, err := registry.NextPart(ctx, o)
	if err == nil {
		p.Key, err = s.openDataKey(o.ID, o.DataKey)
	}
	if err != nil {
		return err
	}
	part, err := s.storePayload(ctx, p, label{ref: metadata.UploadRef{Bucket: o.Bucket, Key: o.Key, ID: o.ID}, number: number})
	if err != nil {
		return err
	}
	return s.record(ctx, part, func(is metadata.Part) error {
		c := metadata.Content{ID: o.ID, Part: is}
		c.Part.Number = number
		if committer, ok := s.cfg.Registry.(partCommitter); ok {
			return committer.CommitAppended(ctx, c, func() error { return adopt(c) })
		}
		return adopt(c)
	}, sameOwner)
}
