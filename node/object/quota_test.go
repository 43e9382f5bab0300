package object

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// overQuota is a registry that refuses every commit with a quota error. If early is set, the check before the
// write fails too.
type overQuota struct {
	contested
	early error
}

func (r overQuota) CheckQuota(context.Context, metadata.PlannedWrite) error { return r.early }

func (overQuota) PutObject(_ context.Context, x metadata.PutObject) (metadata.Object, error) {
	return metadata.Object{}, refused(x.Part, &metadata.QuotaError{})
}

func (overQuota) AppendObject(_ context.Context, x metadata.AppendObject) (metadata.Object, error) {
	return metadata.Object{}, refused(x.Part, &metadata.QuotaError{})
}

func (overQuota) CommitPart(_ context.Context, _ metadata.UploadRef, p metadata.Part) error {
	return refused(p, &metadata.QuotaError{})
}

func TestAWriteOverQuotaLeavesNothing(t *testing.T) {
	ctx, draft := t.Context(), Draft{Bucket: "b", Key: "k", Attributes: Attributes{}}
	upload := metadata.Upload{UploadRef: metadata.UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}}
	for name, write := range map[string]func(*Service, Payload) error{
		"put": func(s *Service, p Payload) error { _, err := s.Put(ctx, draft, p); return err },
		"append": func(s *Service, p Payload) error {
			_, err := s.Append(ctx, draft, 0, p, func(metadata.Object) error { return nil })
			return err
		},
		"part": func(s *Service, p Payload) error { _, err := s.UploadPart(ctx, upload, 1, p); return err },
	} {
		for _, early := range []error{nil, &metadata.QuotaError{}} {
			b := newDriveBench(t)
			b.useRegistry(overQuota{early: early})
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
