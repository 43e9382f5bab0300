package feed

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata"
)

var errAwaitsBucket = fmt.Errorf("%w in another bucket", ErrPostponed)

// siblings has the renames of all replication consumers whose buckets have one owner. An object that moves
// between two of these buckets is a delete in one feed, and a copy of the same content in another.
type siblings struct {
	all []*renames

	mu   sync.Mutex
	read time.Time // all have read their feeds as they were then
}

// check returns errAwaitsBucket if another bucket has an undelivered copy of an object whose delete was
// seen at a time.
func (s *siblings) check(ctx context.Context, d deletion, seen time.Time) error {
	if err := s.catchUp(ctx, seen); err != nil {
		return err
	}
	for _, r := range s.all {
		var found bool
		if r.locked(func() { found = r.id.Bucket != d.bucket && r.written.hasCopy(d) }); found {
			return fmt.Errorf("%w: bucket %q has a copy that target %q lacks", errAwaitsBucket, r.id.Bucket, r.id.Target)
		}
	}
	return nil
}

// catchUp reads all feeds, unless that has been done since a time.
func (s *siblings) catchUp(ctx context.Context, since time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	began := time.Now()
	if s.read.After(since) {
		return nil
	}
	for _, r := range s.all {
		if err := r.catchUp(ctx, 0); err != nil && !errors.Is(err, metadata.ErrConsumerChanged) {
			return err
		}
	}
	s.read = began
	return nil
}

// introduce gives the replication consumers their siblings.
func introduce(consumers map[consumerKey]*consumer) {
	byOwner := map[string]*siblings{}
	for _, c := range consumers {
		if r := c.renames; r != nil {
			if byOwner[r.owner] == nil {
				byOwner[r.owner] = &siblings{}
			}
			byOwner[r.owner].all = append(byOwner[r.owner].all, r)
		}
	}
	for _, s := range byOwner {
		for _, r := range s.all {
			r.siblings.Store(s)
		}
	}
}
