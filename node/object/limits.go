package object

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
)

// Limits restricts the number of buckets and open uploads. A limit is checked only when a bucket or upload is
// created, so lowering it removes nothing. Concurrent requests may exceed the number of buckets slightly.
type Limits struct {
	Buckets     int // maximum per user; 0 for no limit
	OpenUploads int // maximum per bucket; 0 for no limit
}

func (s *Service) admitBucket(ctx context.Context, b metadata.Bucket) error {
	most := s.inEffect().limits.Buckets
	if most == 0 {
		return nil
	}
	_, total, err := s.cfg.Registry.Buckets(ctx, metadata.BucketQuery{Owner: b.Owner})
	if err != nil || total < most {
		return err
	}
	if _, err := s.cfg.Registry.Bucket(ctx, b.Name); !errors.Is(err, metadata.ErrBucketNotFound) {
		return err
	}
	return ErrTooManyBuckets
}

// nearUploadLimit is the distance from Limits.OpenUploads within which the count must be exact. A cluster creates fewer
// uploads in the second by which it may otherwise lag.
const nearUploadLimit = 10_000

// openUpload returns ErrTooManyUploads if the bucket is at its limit. It counts first, so that a bucket that stays there
// costs no log entries.
func (s *Service) openUpload(ctx context.Context, u metadata.Upload) error {
	most := s.Limits().OpenUploads
	if most == 0 {
		return s.cfg.Registry.CreateUpload(ctx, u)
	}
	switch open, err := s.countUploads(ctx, u.Bucket, most); {
	case err != nil:
		return err
	case open >= most:
		return ErrTooManyUploads
	case s.cfg.Registry.Require(metadata.Version12) != nil:
		return s.cfg.Registry.CreateUpload(ctx, u)
	}
	return s.cfg.Registry.CreateUploadWithin(ctx, u, most)
}

func (s *Service) countUploads(ctx context.Context, bucket string, most int) (int, error) {
	if s.cfg.Registry.Require(metadata.Version8) != nil { // no counter is kept
		return s.cfg.Registry.OpenUploads(ctx, bucket, most)
	}
	n, err := s.cfg.Registry.RecentUploads(ctx, bucket, int64(most-nearUploadLimit))
	return int(n), err
}
