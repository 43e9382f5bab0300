package object

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// Migration and replication write an object version in two steps. They first store its bytes with the functions in
// this file. The result is a metadata.Content: data that no object references yet. They then propose a registry
// command of their own that "adopts" the content, which means that the command attaches the content to a version.
// Nothing in this file checks a quota or triggers an event notification.
//
// Content with several parts is collected in a hidden upload: a multipart upload that clients cannot see.

// ContentDraft describes the object that content is stored for.
type ContentDraft struct {
	Bucket, Key string
	SSE         sse.Mode // as in Draft
	Encrypt     bool     // as in Draft
	// Checksum selects the checksum algorithm and type for BeginContent. Its field Sum must be empty. PutContent
	// ignores Checksum and uses Payload.Checksum.
	Checksum metadata.Checksum
}

// maxContentIdle is how long a hidden upload may go without a new part before it is aborted. It is longer than the
// transfer of any single part can take.
const maxContentIdle = 24 * time.Hour

// PutContent stores a payload of at most 5 GiB as one part, and calls adopt to propose the command that adopts it.
// If the part's slots were reassigned to other drives during the write, PutContent stores the part again, and
// calls adopt again with the new content.
//
// adopt must propose one command, and return or wrap its error. If the registry has refused the part permanently, the
// chunks are deleted immediately. After any other error they are left to garbage collection.
func (s *Service) PutContent(ctx context.Context, d ContentDraft, p Payload, adopt func(metadata.Content) error) error {
	staged, err := s.StageContent(ctx, d, p)
	if err != nil {
		return err
	}
	return s.CommitStaged(ctx, d, staged, adopt)
}

func (s *Service) proposeContent(ctx context.Context, c metadata.Content, adopt func(metadata.Content) error) error {
	return s.cfg.Registry.CommitContent(ctx, c, func() error { return adopt(c) })
}

// BeginContent starts a hidden upload, u. Add n parts with PutContentPart, and then propose a command that adopts
// metadata.Content{ID: u.ID, Parts: n}. If any step fails, call Service.Abort. That is safe even if the outcome of
// the command is unknown, because Abort has no effect on an upload that was adopted. A hidden upload that gets no
// part for 24 hours is aborted automatically.
func (s *Service) BeginContent(ctx context.Context, d ContentDraft) (u metadata.Upload, err error) {
	u.UploadRef, u.Created, u.Checksum = metadata.HiddenUpload(d.Bucket, d.Key, layout.NewUploadID()), s.cfg.Now(), d.Checksum
	if _, u.DataKey, err = s.keyForWrite(ctx, d.Bucket, u.ID, requestedSSE(d.SSE, d.Encrypt), nil); err != nil {
		return u, err
	}
	return u, s.cfg.Registry.CreateHiddenUpload(ctx, u)
}

// FindContent returns the hidden upload that BeginContent has started, on this node or another one.
func (s *Service) FindContent(ctx context.Context, bucket, key string, id layout.UploadID) (metadata.Upload, error) {
	return s.cfg.Registry.FindHiddenUpload(ctx, metadata.HiddenUpload(bucket, key, id))
}

// PutContentPart stores one part of a hidden upload. It may have any size up to 5 GiB.
func (s *Service) PutContentPart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p Payload) (part metadata.Part, err error) {
	defer s.busy.begin(u.ID)()
	staged, err := s.StagePart(ctx, u, number, p)
	if err != nil {
		return part, err
	}
	return s.CommitStagedPart(ctx, u, number, staged)
}

// abortIdleContent aborts the hidden uploads that have been idle for maxContentIdle, for example because a node
// stopped or a transfer was interrupted.
func (p *lifecyclePass) abortIdleContent(ctx context.Context) error {
	idle, err := p.Registry.IdleHiddenUploads(ctx, p.now.Add(-maxContentIdle))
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
