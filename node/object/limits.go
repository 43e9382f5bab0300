package object

import (
	"context"
	"errors"
	"sync"

	"github.com/partstore/partstore/internal/cache"
	"github.com/partstore/partstore/metadata"
)

// Limits restricts the number of buckets and open uploads. A limit is checked only when a bucket or upload is
// created, so lowering it removes nothing. Nodes check independently of each other, so a limit may be exceeded
// slightly.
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

// admitUpload returns ErrTooManyUploads only if the bucket is at its limit now. Otherwise the caller may create one
// upload, and must then call done. While this node's running creations could fill the bucket, it waits for their outcome.
func (s *Service) admitUpload(ctx context.Context, bucket string) (done func(), err error) {
	most := s.Limits().OpenUploads
	if most == 0 {
		return func() {}, nil
	}
	creating := s.creations.in(bucket)
	for {
		ended, next := creating.progress()
		open, err := s.countUploads(ctx, bucket, most)
		switch {
		case err != nil:
			return nil, err
		case open >= most:
			return nil, ErrTooManyUploads
		case creating.begin(ended, most-open):
			return creating.end, nil
		}
		select {
		case <-next:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (s *Service) countUploads(ctx context.Context, bucket string, most int) (int, error) {
	if s.cfg.Registry.Require(metadata.Version8) != nil { // no counter is kept
		return s.cfg.Registry.OpenUploads(ctx, bucket, most)
	}
	n, err := s.cfg.Registry.RecentUploads(ctx, bucket, int64(most-nearUploadLimit))
	return int(n), err
}

// maxCreationBuckets limits uploadCreations. A bucket that is evicted during a burst may exceed its limit slightly.
const maxCreationBuckets = 10_000

// uploadCreations holds the creations of each bucket.
type uploadCreations struct {
	mu sync.Mutex
	of cache.Map[string, *creations]
}

func (t *uploadCreations) in(bucket string) *creations {
	t.mu.Lock()
	defer t.mu.Unlock()
	c, ok := t.of.Get(bucket)
	if !ok {
		c = &creations{next: make(chan struct{})}
		t.of.Put(bucket, c, 1, maxCreationBuckets)
	}
	return c
}

// creations counts this node's admitted requests to create an upload in one bucket.
type creations struct {
	mu           sync.Mutex
	begun, ended int
	next         chan struct{}
}

// progress returns how many creations have ended, and a channel that is closed when the next one ends.
func (c *creations) progress() (ended int, next <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended, c.next
}

// begin admits a creation, unless those that a count may have missed could take all free places. ended is from before
// that count.
func (c *creations) begin(ended, free int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.begun-ended >= free {
		return false
	}
	c.begun++
	return true
}

func (c *creations) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended++
	close(c.next)
	c.next = make(chan struct{})
}
