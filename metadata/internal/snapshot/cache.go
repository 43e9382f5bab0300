package snapshot

import (
	"sync"
	"time"
)

const (
	// scanCacheBytes is how much a scan can add to the cache. Memtables count against it.
	scanCacheBytes = 16 << 20
	// maxCacheHold ends the hold during a long scan: requests to so large a registry need the cache.
	maxCacheHold = time.Minute
)

// HoldCache keeps the block cache near its current size until release is called. Pebble caches
// every block that an iterator reads, so a scan of all rows would otherwise load the whole
// registry into memory. It does nothing while another hold is active.
func (s *State) HoldCache() (release func()) {
	d, ok := s.Acquire()
	if !ok {
		return func() {}
	}
	if !d.cacheHold.TryLock() { // a second reservation would evict everything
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
