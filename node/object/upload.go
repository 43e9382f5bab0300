package object

import (
	"cmp"
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// ParseUploadRef names an upload. No upload has a malformed ID, so that is ErrUploadNotFound.
func ParseUploadRef(bucket, key, id string) (metadata.UploadRef, error) {
	parsed, err := layout.ParseUploadID(id)
	if err != nil {
		err = metadata.ErrUploadNotFound
	}
	return metadata.UploadRef{Bucket: bucket, Key: key, ID: parsed}, err
}

// CreateUpload opens an upload, unless its bucket has too many. Its parts will be encrypted
// with the key, if there is one.
func (s *Service) CreateUpload(ctx context.Context, d Draft, encryption *CustomerKey) (metadata.Upload, error) {
	if err := s.admitLock(ctx, d.Bucket, d.Lock); err != nil {
		return metadata.Upload{}, err
	}
	if err := s.admitCustomerKey(ctx, d.Bucket, encryption != nil); err != nil {
		return metadata.Upload{}, err
	}
	if err := s.admitUpload(ctx, d.Bucket); err != nil {
		return metadata.Upload{}, err
	}
	if err := s.checkQuota(ctx, metadata.PlannedWrite{Bucket: d.Bucket, Key: d.Key}); err != nil {
		return metadata.Upload{}, err
	}
	d.Attributes.setKey(encryption)
	u := metadata.Upload{
		UploadRef: metadata.UploadRef{Bucket: d.Bucket, Key: d.Key, ID: layout.NewUploadID()},
		Created:   s.cfg.Now(),
		Headers:   metadata.Headers(d.Attributes),
		Optional:  d.Optional,
	}
	encrypt, err := s.encrypts(ctx, d.Bucket, d.Encrypt, encryption)
	if err == nil && encrypt {
		_, u.DataKey, err = s.newDataKey(u.ID)
	}
	if err != nil {
		return u, err
	}
	return u, s.cfg.Registry.CreateUpload(ctx, u)
}

// Complete turns an upload into an object.
func (s *Service) Complete(ctx context.Context, c metadata.CompleteUpload) (metadata.Object, error) {
	u, err := s.cfg.Registry.UploadOpen(ctx, c.UploadRef)
	if err == nil {
		err = cmp.Or(s.admitPlain(ctx, c.Bucket, u.Headers, u.DataKey, plainUpload), s.admitCustomerKey(ctx, c.Bucket, Attributes(u.Headers).Encrypted()))
	}
	if err != nil && !errors.Is(err, metadata.ErrUploadNotFound) { // the registry recognizes a retry
		return metadata.Object{}, err
	}
	if err := checkCommit(ctx); err != nil { // verifying its checksums may have taken minutes
		return metadata.Object{}, err
	}
	return s.editor().CompleteUpload(ctx, c)
}

// Abort discards an upload. It succeeds if there is none.
func (s *Service) Abort(ctx context.Context, ref metadata.UploadRef) error {
	return s.editor().AbortUpload(ctx, ref)
}

// UploadProperties returns the headers, tags and data key that an upload gives its object. For a
// completed upload they are the object's, so that a repeated Complete is authorized like the
// first. For an unknown upload they are empty.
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
