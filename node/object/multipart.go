package object

import (
	"cmp"
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// ParseUploadRef returns the reference to a multipart upload. It returns metadata.ErrUploadNotFound for a
// malformed ID, because no upload can have that ID.
func ParseUploadRef(bucket, key, id string) (metadata.UploadRef, error) {
	parsed, err := layout.ParseUploadID(id)
	if err != nil {
		err = metadata.ErrUploadNotFound
	}
	return metadata.UploadRef{Bucket: bucket, Key: key, ID: parsed}, err
}

// CreateUpload starts a multipart upload, unless the bucket has reached Limits.OpenUploads. encryption is the
// SSE-C key that the client must send with every part, or nil if the client does not use SSE-C.
func (s *Service) CreateUpload(ctx context.Context, d Draft, encryption *CustomerKey) (metadata.Upload, error) {
	if err := s.admitLock(ctx, d.Bucket, d.Lock); err != nil {
		return metadata.Upload{}, err
	}
	if err := s.admitCustomerKey(ctx, d.Bucket, encryption != nil); err != nil {
		return metadata.Upload{}, err
	}
	if err := s.checkQuota(ctx, metadata.PlannedWrite{Bucket: d.Bucket, Key: d.Key}); err != nil {
		return metadata.Upload{}, err
	}
	if err := s.admitUploadCondition(ctx, d); err != nil {
		return metadata.Upload{}, err
	}
	d.UploadIf = d.If
	d.Attributes.setKey(encryption)
	u := metadata.Upload{
		UploadRef: metadata.UploadRef{Bucket: d.Bucket, Key: d.Key, ID: layout.NewUploadID()},
		Created:   s.cfg.Now(),
		Headers:   metadata.Headers(d.Attributes),
		Optional:  d.Optional,
	}
	var err error
	if _, u.DataKey, err = s.keyForWrite(ctx, d.Bucket, u.ID, requestedSSE(d.SSE, d.Encrypt), encryption); err != nil {
		return u, err
	}
	return u, s.openUpload(ctx, u)
}

// admitUploadCondition refuses a condition that the cluster cannot store yet, or that is false before any part is sent.
func (s *Service) admitUploadCondition(ctx context.Context, d Draft) error {
	if d.If.Kind == 0 {
		return nil
	}
	if err := s.cfg.Registry.Require(metadata.Version11); err != nil {
		return err
	}
	return s.precheckCondition(ctx, d.Bucket, d.Key, d.If)
}

// Complete turns a multipart upload into an object. If c.Modified is zero, the object gets the time of the commit.
func (s *Service) Complete(ctx context.Context, c metadata.CompleteUpload) (metadata.Object, error) {
	u, err := s.cfg.Registry.UploadOpen(ctx, c.UploadRef)
	if err == nil {
		err = cmp.Or(s.admitPlain(ctx, c.Bucket, u.Headers, u.DataKey, plainUpload), s.admitCustomerKey(ctx, c.Bucket, Attributes(u.Headers).Encrypted()),
			s.checkRevoked(ctx, sse.Of(u.DataKey)))
	}
	if err != nil && !errors.Is(err, metadata.ErrUploadNotFound) { // a missing upload may have been completed already; CompleteUpload recognizes such a retry
		return metadata.Object{}, err
	}
	return s.completeEncrypted(ctx, c)
}

func (s *Service) commitUpload(ctx context.Context, c metadata.CompleteUpload) (metadata.Object, error) {
	if err := checkCommit(ctx); err != nil { // authorize again, because the API may have spent minutes verifying the parts' checksums
		return metadata.Object{}, err
	}
	if c.Modified.IsZero() {
		c.Modified = s.cfg.Now()
	}
	o, err := s.cfg.Registry.CompleteUpload(ctx, c)
	if err == nil {
		s.cfg.Redundancy.ReinforceObject(ctx, o)
	}
	return o, err
}

// Abort discards a multipart upload. It also succeeds if the upload does not exist.
func (s *Service) Abort(ctx context.Context, ref metadata.UploadRef) error {
	return s.cfg.Registry.AbortUpload(ctx, ref)
}

// UploadProperties returns the headers and the optional properties, such as tags, that an upload gives its object.
// The APIs use them to authorize the request that completes the upload. If the upload has already been completed,
// UploadProperties returns the object's values, so that a retry is authorized like the first request. For an
// unknown upload, the results are empty.
func (s *Service) UploadProperties(ctx context.Context, ref metadata.UploadRef) (metadata.Headers, metadata.Optional, error) {
	u, err := s.cfg.Registry.UploadOpen(ctx, ref)
	if !errors.Is(err, metadata.ErrUploadNotFound) {
		return u.Headers, u.Optional, err
	}
	o, err := s.cfg.Registry.Object(ctx, ref.Bucket, ref.Key)
	if errors.Is(err, metadata.ErrObjectNotFound) || err == nil && o.ID != ref.ID {
		return nil, metadata.Optional{}, nil
	}
	return o.Headers, o.Optional, err
}
