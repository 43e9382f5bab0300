package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// partCommitter is like ContentCommitter, but for a part that is appended to an existing version. CommitAppended
// calls adopt, and checks that the part is stored with enough redundancy.
type partCommitter interface {
	CommitAppended(ctx context.Context, c metadata.Content, adopt func() error) error
}

// ReuseContent checks whether a new version, described by d, can share the stored data of o. It can if both use
// SSE-S3 or both are unencrypted. ReuseContent then returns the encrypted data key for the new version, or nil if
// o is unencrypted. Otherwise it returns metadata.ErrNotAppendable.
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

// AppendContent stores a payload as one more part of the version o in a replica bucket, and calls adopt to propose
// the registry command that attaches it; see PutContent. It returns metadata.ErrNotAppendable if the version
// cannot be extended in place.
func (s *Service) AppendContent(ctx context.Context, o metadata.Object, p Payload, adopt func(metadata.Content) error) error {
	registry, ok := s.cfg.Registry.(extendRegistry)
	if !ok {
		return metadata.ErrNotAppendable
	}
	o.ObjectSync = metadata.ObjectSync{} // NextPart refuses replicated versions, a rule that is only meant for clients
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
