package object

import (
	"context"
	"errors"
	"sync"
	"time"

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

func (s *Service) admitUpload(ctx context.Context, bucket string) error {
	most := s.inEffect().limits.OpenUploads
	if most == 0 {
		return nil
	}
	open, err := s.uploads.next(bucket, s.cfg.Now(), func() (int, error) { return s.cfg.Registry.OpenUploads(ctx, bucket, most) })
	if err == nil && open > most {
		err = ErrTooManyUploads
	}
	return err
}

const (
	uploadCountAge  = 10 * time.Second
	maxUploadCounts = 10_000 // maximum number of buckets with a cached count; an evicted bucket is counted again
)

// uploadCounts caches the approximate number of open uploads in each bucket. Counting them in the registry can be
// slow, so a count is refreshed at most once per uploadCountAge. Between refreshes, the count is incremented for
// each request to start an upload on this node.
type uploadCounts struct {
	mu sync.Mutex
	of cache.Map[string, *uploadCount]
}

type uploadCount struct {
	n  int
	at time.Time
}

// next increments the count of a bucket and returns the new value. If the cached count is too old, it first calls
// count to refresh it.
func (t *uploadCounts) next(bucket string, now time.Time, count func() (int, error)) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b, ok := t.of.Get(bucket)
	if !ok {
		b = &uploadCount{}
		t.of.Put(bucket, b, 1, maxUploadCounts)
	}
	if now.Sub(b.at).Abs() >= uploadCountAge {
		b.at = now // concurrent callers use the old count meanwhile
		t.mu.Unlock()
		n, err := count()
		t.mu.Lock()
		if err != nil {
			b.at = time.Time{}
			return 0, err
		}
		b.n = n
	}
	b.n++
	return b.n, nil
}

func (t *uploadCounts) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.of = cache.Map[string, *uploadCount]{}
}
