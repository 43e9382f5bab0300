package object

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/cache"
	"github.com/partstore/partstore/metadata"
)

// Limits are how much one user may take of what all share, beyond what his objects
// take. They are looked at where something is about to be made, and what is there
// stays. Nodes count each for themselves, so a limit may be passed by a little.
type Limits struct {
	Buckets     int // of a user; 0: any number
	OpenUploads int // of a bucket; 0: any number
}

func (s *Service) admitBucket(ctx context.Context, b metadata.Bucket) error {
	if s.cfg.Limits.Buckets == 0 {
		return nil
	}
	_, total, err := s.cfg.Registry.Buckets(ctx, metadata.BucketQuery{Owner: b.Owner})
	if err != nil || total < s.cfg.Limits.Buckets {
		return err
	}
	if _, err := s.cfg.Registry.Bucket(ctx, b.Name); !errors.Is(err, metadata.ErrBucketNotFound) {
		return err
	}
	return ErrTooManyBuckets
}

func (s *Service) admitUpload(ctx context.Context, bucket string) error {
	most := s.cfg.Limits.OpenUploads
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
	tallyAge   = 10 * time.Second
	maxTallies = 10_000 // buckets; more are counted anew
)

// tallies are about how many of a thing buckets have: counted now and then, for a
// count may take long, and one more for each that this node made since.
type tallies struct {
	mu sync.Mutex
	of cache.Map[string, *tally]
}

type tally struct {
	n  int
	at time.Time
}

// next is the number with one more.
func (t *tallies) next(bucket string, now time.Time, count func() (int, error)) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b, ok := t.of.Get(bucket)
	if !ok {
		b = &tally{}
		t.of.Put(bucket, b, 1, maxTallies)
	}
	if now.Sub(b.at).Abs() >= tallyAge {
		b.at = now // others do not count meanwhile, nor wait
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
