package object

import (
	"context"
	"fmt"
	"io"

	"github.com/partstore/partstore/metadata"
)

// RestorePart stores the data of an existing part again, as an upload would. body has the stored bytes from a backup,
// which are still encrypted if the part is, and chunkLabel is the label that they had.
//
// needed is called once the data has been checked and is durable. If it returns false, or the record has changed, the
// error is metadata.ErrPartChanged. The error wraps ErrBadDigest if the data is that of another part.
func (s *Service) RestorePart(ctx context.Context, p metadata.OwnedPart, chunkLabel []byte, body io.Reader, needed func() bool) error {
	l, err := decodeLabel(chunkLabel)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadDigest, err)
	}
	// The salt identifies encrypted data, and the MD5 identifies the rest.
	if l.salt != p.Salt {
		return fmt.Errorf("%w: the label is that of another part", ErrBadDigest)
	}
	payload := Payload{Body: body, Size: p.Layout.Size}
	if !p.Sealed() {
		payload.MD5 = &p.ETag
	}
	l.ref.ID, l.number = p.Upload, p.Number
	part, err := s.storePayload(ctx, payload, l)
	if err != nil {
		return err
	}
	old := metadata.PartRef{Upload: p.Upload, Number: p.Number, Attempt: p.Layout.Attempt}
	c := s.beginCommit(part)
	for c.prepare(ctx) {
		if !needed() {
			c.refuse(metadata.ErrPartChanged)
			continue
		}
		restored := metadata.RestoredPart{PartRef: old, ID: p.BackupRef(p.Upload).ID, Layout: c.part.Layout}
		c.settle(ctx, s.cfg.Registry.RestorePart(ctx, restored))
	}
	return c.err
}
