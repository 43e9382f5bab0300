package snapshot

import (
	"sync"
	"time"
)

const (
	// scanCacheBytes is how much the block cache may grow while HoldCache is in effect. Pebble charges its
	// memtables to the cache, so they count toward this amount.
	scanCacheBytes = 16 << 20
	// maxCacheHold limits the duration of a hold. A scan that takes longer implies a large database, and ordinary
	// requests to a large database need the whole cache.
	maxCacheHold = time.Minute
)

// HoldCache keeps Pebble's block cache near its current size until release is called, or for at most maxCacheHold.
// Pebble caches every block that an iterator reads, so a scan of the whole database would otherwise fill the cache
// and raise the memory use. HoldCache works by reserving the unused capacity of the cache. It does nothing while
// another hold is active.
func (s *State) HoldCache() (release func()) {
	d, ok := s.Acquire()
	if !ok {
		return func() {}
	}
	if !d.cacheHold.TryLock() { // a second reservation of the same capacity would evict all cached blocks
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
