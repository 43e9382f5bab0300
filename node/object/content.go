package object

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/sealing"
)

// Migration and replication store the bytes of a version first, as metadata.Content, and then have a
// command of their own adopt them. Nothing here checks a quota or causes an event.

// ContentDraft says what content is stored for.
type ContentDraft struct {
	Bucket, Key string
	Encrypt     bool // with a data key, which it also gets if the bucket encrypts by default
	// Checksum is the kind of checksum that a hidden upload computes, without a Sum. Content in one
	// piece has that of its Payload.
	Checksum metadata.Checksum
}

// hiddenUploads is what a Service needs of the registry for content in several parts.
type hiddenUploads interface {
	CreateHiddenUpload(ctx context.Context, u metadata.Upload) error
	FindHiddenUpload(ctx context.Context, ref metadata.UploadRef) (metadata.Upload, error)
	IdleHiddenUploads(ctx context.Context, before time.Time) ([]metadata.UploadRef, error)
}

var _ hiddenUploads = (*metadata.Raft)(nil)

// ContentCommitter is a Registry that checks the redundancy of a part before and after it is
// recorded. It calls adopt at most once. PutContent requires it.
type ContentCommitter interface {
	CommitContent(ctx context.Context, c metadata.Content, adopt func() error) error
}

var _ ContentCommitter = (*metadata.Raft)(nil)

// maxContentIdle is how long a hidden upload may go without a new part before it is aborted. No
// part can take longer than that.
const maxContentIdle = 24 * time.Hour

// PutContent stores a payload of at most 5 GiB in one piece, and calls adopt to propose the command
// that references it. adopt is called again if the chunks had to be placed again. Chunks that no
// command adopts are deleted at once if the refusal is final, and otherwise as orphans.
func (s *Service) PutContent(ctx context.Context, d ContentDraft, p Payload, adopt func(metadata.Content) error) error {
	committer, ok := s.cfg.Registry.(ContentCommitter)
	if !ok {
		return s.registryLacks("ContentCommitter")
	}
	content := metadata.Content{ID: layout.NewUploadID()}
	encrypt, err := s.encrypts(ctx, d.Bucket, d.Encrypt, nil)
	if err == nil && encrypt {
		p.Key, content.DataKey, err = s.newDataKey(content.ID)
	}
	if err != nil {
		return err
	}
	part, err := s.storePayload(ctx, p, label{ref: metadata.UploadRef{Bucket: d.Bucket, Key: d.Key, ID: content.ID}})
	if err != nil {
		return err
	}
	return s.record(ctx, part, func(is metadata.Part) error {
		content.Part = is
		return committer.CommitContent(ctx, content, func() error { return adopt(content) })
	}, func(l *label) (err error) {
		content.ID = layout.NewUploadID()
		if l.ref.ID = content.ID; encrypt {
			content.DataKey, err = s.cfg.Sealing.SealDataKey(content.ID, sealing.DataKey(*p.Key))
		}
		return err
	})
}

// BeginContent opens a hidden upload. Add parts with PutContentPart, then have a command adopt
// metadata.Content{ID: u.ID, Parts: n}. If that fails, call Abort, which does nothing to an upload
// that was adopted. The lifecycle worker aborts an upload that gets no part for 24 hours.
func (s *Service) BeginContent(ctx context.Context, d ContentDraft) (u metadata.Upload, err error) {
	r, ok := s.cfg.Registry.(hiddenUploads)
	if !ok {
		return u, metadata.ErrNotYet
	}
	u.UploadRef, u.Created, u.Checksum = metadata.HiddenUpload(d.Bucket, d.Key, layout.NewUploadID()), s.cfg.Now(), d.Checksum
	encrypt, err := s.encrypts(ctx, d.Bucket, d.Encrypt, nil)
	if err == nil && encrypt {
		_, u.DataKey, err = s.newDataKey(u.ID)
	}
	if err != nil {
		return u, err
	}
	return u, r.CreateHiddenUpload(ctx, u)
}

// FindContent returns the hidden upload that BeginContent opened for a key, on any node.
func (s *Service) FindContent(ctx context.Context, bucket, key string, id layout.UploadID) (metadata.Upload, error) {
	r, ok := s.cfg.Registry.(hiddenUploads)
	if !ok {
		return metadata.Upload{}, metadata.ErrUploadNotFound
	}
	return r.FindHiddenUpload(ctx, metadata.HiddenUpload(bucket, key, id))
}

// PutContentPart stores one part of a hidden upload. It may have any size up to 5 GiB.
func (s *Service) PutContentPart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p Payload) (part metadata.Part, err error) {
	if p.Key, err = s.openDataKey(u.ID, u.DataKey); err != nil {
		return part, err
	}
	if err := p.sum(u.Checksum.Algorithm); err != nil {
		return part, err
	}
	bucket, key := u.Destination()
	return s.addPart(ctx, u.UploadRef, p, label{ref: metadata.UploadRef{Bucket: bucket, Key: key, ID: u.ID}, number: number})
}

// abortIdleContent aborts the hidden uploads that a stopped node or an interrupted sender left behind.
func (p *lifecyclePass) abortIdleContent(ctx context.Context) error {
	r, ok := p.Registry.(hiddenUploads)
	if !ok {
		return nil
	}
	idle, err := r.IdleHiddenUploads(ctx, p.now.Add(-maxContentIdle))
	for _, ref := range idle {
		if err := p.wait(ctx); err != nil {
			return err
		}
		if err := p.Registry.AbortUpload(ctx, ref); err != nil {
			return err
		}
	}
	return err
}
