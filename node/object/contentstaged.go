package object

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/commit"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// This file splits PutContent and PutContentPart in two, so that one node can store the bytes and another can commit them.

// Staged is a part whose chunks are durable, but that has no record yet. Commit it at most once. Like those of any
// write in progress, its chunks become orphans only when the registry refuses it with metadata.ErrAttemptFenced.
type Staged struct {
	Content   metadata.Content // its data key is encrypted
	Placement layout.Placement
}

func (p Staged) stored(bucket, key string, number layout.PartNumber) stored {
	l := label{ref: metadata.UploadRef{Bucket: bucket, Key: key, ID: p.Content.ID}, number: number, salt: p.Content.Part.Salt}
	return stored{Part: p.Content.Part, place: p.Placement, label: l}
}

// StageContent is the first half of PutContent.
func (s *Service) StageContent(ctx context.Context, d ContentDraft, p Payload) (_ Staged, err error) {
	content := metadata.Content{ID: layout.NewUploadID()}
	if p.Key, content.DataKey, err = s.keyForWrite(ctx, d.Bucket, content.ID, requestedSSE(d.SSE, d.Encrypt), nil); err != nil {
		return Staged{}, err
	}
	part, err := s.storePayload(ctx, p, label{ref: metadata.UploadRef{Bucket: d.Bucket, Key: d.Key, ID: content.ID}})
	content.Part = part.Part
	return Staged{content, part.place}, err
}

// CommitStaged is the second half of PutContent.
func (s *Service) CommitStaged(ctx context.Context, d ContentDraft, p Staged, adopt func(metadata.Content) error) error {
	content := p.Content
	c := s.beginCommit(p.stored(d.Bucket, d.Key, layout.MinPartNumber))
	for c.prepare(ctx) {
		content.Part = c.part.Part
		c.settle(ctx, s.proposeContent(ctx, content, adopt))
		if c.outcome != commit.PlaceAgain {
			continue
		}
		if key, err := s.openDataKey(ctx, content.ID, content.DataKey); err != nil {
			c.refuse(errors.Join(c.err, err))
		} else {
			content.ID, content.DataKey = c.renewID(ctx, sse.Of(content.DataKey), key)
		}
	}
	return c.err
}

// StagePart is the first half of PutContentPart.
func (s *Service) StagePart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p Payload) (_ Staged, err error) {
	if p.Key, err = s.openDataKey(ctx, u.ID, u.DataKey); err != nil {
		return Staged{}, err
	}
	if err := p.sum(u.Checksum.Algorithm); err != nil {
		return Staged{}, err
	}
	bucket, key := u.Destination()
	part, err := s.storePayload(ctx, p, label{ref: metadata.UploadRef{Bucket: bucket, Key: key, ID: u.ID}, number: number})
	return Staged{metadata.Content{ID: u.ID, Part: part.Part}, part.place}, err
}

// CommitStagedPart is the second half of PutContentPart.
func (s *Service) CommitStagedPart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p Staged) (metadata.Part, error) {
	bucket, key := u.Destination()
	return s.commitPart(ctx, u.UploadRef, p.stored(bucket, key, number))
}
