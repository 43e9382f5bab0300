package snapshot

import (
	"sync"
	"time"
)

const (
	// scanCacheBytes is how much the block cache may grow while HoldCache is in effect. Pebble counts the memory
	// of its memtables as part of the cache, so new memtables use up some of this amount.
	scanCacheBytes = 16 << 20
	// maxCacheHold limits how long HoldCache stays in effect. A scan that takes longer indicates a large database.
	// With a large database, the reads that run alongside the scan need the cache's full capacity.
	maxCacheHold = time.Minute
)

// HoldCache keeps Pebble's block cache near its current size until release is called, or for at most maxCacheHold.
// Call it before a scan of the whole database. Pebble caches every block that an iterator reads, so the scan would
// otherwise fill the cache and raise the memory use. HoldCache works by reserving the unused capacity of the
// cache. It does nothing while an earlier call is still in effect.
func (s *State) HoldCache() (release func()) {
	d, ok := s.Acquire()
	if !ok {
		return func() {}
	}
	if !d.cacheHold.TryLock() { // if two calls each reserved the unused capacity, Pebble would evict the cached blocks to make room
		s.Release(d)
		return func() {}
	}
	unreserve := d.cache.Reserve(int(max(0, d.cache.MaxSize()-d.cache.Size()-scanCacheBytes)))
	end := sync.OnceFunc(func() {
		unreserve()
		d.cacheHold.Unlock()
		s.Release(d)
	})
	timer := time.AfterFunc(maxCacheHold, end)
	return func() {
		timer.Stop()
		end()
	}
}
