package object

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

// BucketPermissions looks up a bucket together with the settings that are needed to authorize its requests. The result
// may be slightly stale, so the bucket may already have been deleted. The request then fails later, when its
// operation accesses the registry.
func (s *Service) BucketPermissions(ctx context.Context, name string) (metadata.BucketPermissions, error) {
	if !iam.IsBucketName(name) {
		return metadata.BucketPermissions{}, metadata.ErrBucketNotFound
	}
	return s.cfg.Registry.BucketPermissions(ctx, name)
}

// CORSRules returns the CORS document of the bucket that the request r addresses, or nil if there is none. name is
// the bucket's name. If the request has already looked up the bucket, the argument `found` is the result of that
// lookup. If the request has not, as in a preflight request, `found` is the zero value.
//
// If `found` is the zero value, CORSRules looks up the bucket itself, with two exceptions in which it returns nil.
// The first is that r has no Origin header. The second is that the argument `unavailable` is true, which means
// that the request has just failed to reach the registry.
func (s *Service) CORSRules(ctx context.Context, r *http.Request, name string, found metadata.BucketPermissions, unavailable bool) ([]byte, error) {
	if found.Name != "" || r.Header.Get("Origin") == "" || unavailable {
		return found.CORS, nil
	}
	b, err := s.BucketPermissions(ctx, name)
	if errors.Is(err, metadata.ErrBucketNotFound) {
		return nil, nil
	}
	return b.CORS, err
}

// CreateBucket creates a bucket, unless its owner already has the maximum number of buckets (Limits.Buckets). If
// the name is taken, it returns metadata.ErrBucketExists.
func (s *Service) CreateBucket(ctx context.Context, name, owner string) error {
	return s.createBucket(ctx, metadata.Bucket{Name: name, Owner: owner})
}

// CreateBucketAs is CreateBucket for a client; locked enables versioning and object lock. If the caller will not own the bucket, it is
// recorded as the creator; see CheckStrayHost.
func (s *Service) CreateBucketAs(ctx context.Context, caller *iam.Credential, name string, locked bool) error {
	b := metadata.Bucket{Name: name, Owner: caller.BucketOwner(), ObjectLock: locked}
	if b.Owner != caller.Owner {
		b.Creator = caller.Owner
	}
	return s.createBucket(ctx, b)
}

func (s *Service) createBucket(ctx context.Context, b metadata.Bucket) error {
	if b.ObjectLock {
		if err := s.cfg.Registry.Require(metadata.Version7); err != nil {
			return err
		}
		b.Versioning = metadata.VersioningEnabled
	}
	b.Created = s.cfg.Now()
	if err := cmp.Or(s.admitBucket(ctx, b), s.admitName(ctx, b)); err != nil {
		return err
	}
	if err := s.cfg.Registry.CreateBucket(ctx, b); err != nil {
		return err
	}
	// This linearizable read brings the local copy of the registry up to date. Without it, later requests to this
	// node could still find an earlier bucket of the same name that has since been deleted.
	_, _ = s.cfg.Registry.Bucket(ctx, b.Name)
	return nil
}

// DeleteBucket is a request to delete a bucket that has no objects, versions or delete markers.
type DeleteBucket struct {
	Name         string
	AbortUploads bool // abort open multipart uploads instead of refusing the request
}

// DeleteBucket deletes a bucket.
func (s *Service) DeleteBucket(ctx context.Context, d DeleteBucket) error {
	for {
		refusal := s.cfg.Registry.DeleteBucket(ctx, d.Name)
		if !d.AbortUploads || !errors.Is(refusal, metadata.ErrBucketNotEmpty) {
			return refusal
		}
		contents, err := s.ListVersions(ctx, d.Name, metadata.VersionQuery{Limit: 1})
		if err != nil || len(contents.Versions) > 0 {
			return cmp.Or(err, refusal)
		}
		page, err := s.cfg.Registry.Uploads(ctx, d.Name, metadata.ListQuery{Limit: 1000, OnlyHeader: IsListed}, "")
		if err != nil {
			return err
		}
		aborts, aborting := errgroup.WithContext(ctx)
		aborts.SetLimit(deletesAtOnce) // they share commits
		for _, u := range page.Uploads {
			aborts.Go(func() error { return s.Abort(aborting, u.UploadRef) })
		}
		if err := aborts.Wait(); err != nil {
			return err
		}
		d.AbortUploads = len(page.Uploads) > 0
	}
}

// Setting is a request to replace a setting of a bucket.
type Setting struct {
	Bucket   string
	Name     metadata.Setting
	Document []byte // nil deletes the setting
}

// PutSetting checks a setting with Service.AdmitSetting and stores it. If p.Document is nil, it deletes the
// setting.
func (s *Service) PutSetting(ctx context.Context, p Setting) error {
	if p.Document != nil {
		if err := s.AdmitSetting(ctx, p.Bucket, p.Name, p.Document); err != nil {
			return err
		}
	}
	return s.cfg.Registry.ChangeSetting(ctx, p.Bucket, p.Name, p.Document)
}
