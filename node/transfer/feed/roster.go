package feed

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/partstore/partstore/metadata"
)

// allBuckets is the name with which the registry means every bucket.
const allBuckets = ""

// consumerKey includes the kind, because a target's name can be used again for another type.
type consumerKey struct {
	metadata.ConsumerID
	kind metadata.ConsumerKind
}

// roster keeps one running consumer for each that the registry has.
type roster struct {
	*Worker
	running   sync.WaitGroup
	consumers map[string]map[consumerKey]*consumer // by bucket
	starts    []func()                             // of the new consumers
	regrouped bool                                 // a consumer was added or removed

	mu       sync.Mutex
	statuses map[string][]metadata.ConsumerStatus // by bucket
	version  uint64                               // rises when statuses changes
}

// refresh reads the consumers of some buckets, and gives each its status. It starts new consumers and stops removed ones.
func (r *roster) refresh(ctx context.Context, buckets []string) error {
	read := map[string][]metadata.ConsumerStatus{}
	for _, bucket := range buckets {
		statuses, err := r.Registry.BucketFeedStatus(bucket)
		if err != nil {
			return err
		}
		if read[bucket] = nil; bucket == allBuckets {
			for known := range r.consumers {
				read[known] = nil
			}
		}
		for _, s := range statuses {
			read[s.Bucket] = append(read[s.Bucket], s)
		}
	}
	for bucket, statuses := range read {
		r.distribute(ctx, bucket, statuses)
	}
	if r.regrouped {
		all := map[consumerKey]*consumer{}
		for _, some := range r.consumers {
			maps.Copy(all, some)
		}
		introduce(all)
	}
	for _, start := range r.starts {
		r.running.Go(start)
	}
	r.starts, r.regrouped = nil, false
	return nil
}

func (r *roster) distribute(ctx context.Context, bucket string, statuses []metadata.ConsumerStatus) {
	old, current := r.consumers[bucket], make(map[consumerKey]*consumer, len(statuses))
	if len(old)+len(statuses) == 0 {
		return
	}
	for _, s := range statuses {
		id := consumerKey{s.ConsumerID, s.Kind}
		c := old[id]
		if c == nil {
			ctx, stop := context.WithCancel(ctx)
			c = newConsumer(r.Worker, s, stop)
			r.starts, r.regrouped = append(r.starts, func() { c.run(ctx) }), true
		}
		c.offer(s)
		current[id] = c
	}
	for id, c := range old {
		if current[id] == nil {
			c.stop()
			r.regrouped = true
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.version++
	if r.consumers[bucket], r.statuses[bucket] = current, statuses; len(statuses) == 0 {
		delete(r.consumers, bucket)
		delete(r.statuses, bucket)
	}
}

// statusesAfter returns the status of all consumers and its version, or nil if that is still the given one.
func (r *roster) statusesAfter(version uint64) ([]metadata.ConsumerStatus, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.version == version {
		return nil, version
	}
	return slices.Concat(slices.Collect(maps.Values(r.statuses))...), r.version
}
