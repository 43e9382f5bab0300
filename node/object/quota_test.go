package object

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// overQuota is a registry that refuses every commit, and says so beforehand if early is set.
type overQuota struct {
	contested
	early error
}

func (r overQuota) CheckQuota(context.Context, metadata.PlannedWrite) error { return r.early }

func (overQuota) Bucket(context.Context, string) (metadata.Bucket, error) {
	return metadata.Bucket{}, nil
}

func (overQuota) PutObject(context.Context, metadata.PutObject) (metadata.Object, error) {
	return metadata.Object{}, &metadata.QuotaError{}
}

func (overQuota) AppendObject(context.Context, metadata.AppendObject) (metadata.Object, error) {
	return metadata.Object{}, &metadata.QuotaError{}
}

func (overQuota) CommitPart(context.Context, metadata.UploadRef, metadata.Part) error {
	return &metadata.QuotaError{}
}

func TestAWriteOverQuotaLeavesNothing(t *testing.T) {
	ctx, draft := t.Context(), Draft{Bucket: "b", Key: "k", Attributes: Attributes{}}
	upload := metadata.Upload{UploadRef: metadata.UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}}
	for name, write := range map[string]func(*Service, Payload) error{
		"put":    func(s *Service, p Payload) error { _, err := s.Put(ctx, draft, p); return err },
		"append": func(s *Service, p Payload) error { _, err := s.Append(ctx, draft, 0, p); return err },
		"part":   func(s *Service, p Payload) error { _, err := s.UploadPart(ctx, upload, 1, p); return err },
	} {
		for _, early := range []error{nil, &metadata.QuotaError{}} {
			b := newDriveBench(t)
			b.cfg.Registry = overQuota{early: early}
			body := strings.NewReader("payload")
			if err := write(b.Service, Payload{Body: body, Size: body.Size()}); !errors.Is(err, metadata.ErrQuotaExceeded) || (body.Len() == 0) != (early == nil) {
				t.Errorf("%s, refused early %t: %v, with %d bytes unread", name, early != nil, err, body.Len())
			}
			for i, d := range b.drives {
				if chunks, err := d.List(ctx, layout.ChunkID{}, 1); err != nil || len(chunks) > 0 {
					t.Errorf("%s: drive %d has %v, %v", name, i, chunks, err)
				}
			}
		}
	}
}
