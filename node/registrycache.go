package node

import (
	"fmt"
	"math"
)

// Limits of the registry cache, in bytes. It takes memory only as rows are read, so a small registry
// never uses a large limit.
const (
	minRegistryCache        = 16 << 20 // the memtables count against it
	minDefaultRegistryCache = 64 << 20
	maxDefaultRegistryCache = 4 << 30
	registryCacheShare      = 32 // the default is the memory divided by this
)

// registryCache returns the size of the cache for a process that may use so much memory;
// math.MaxInt64 means that this is unknown.
func (c Config) registryCache(memory int64) int64 {
	switch {
	case c.RegistryCache != 0:
		return int64(c.RegistryCache)
	case memory == math.MaxInt64:
		return minDefaultRegistryCache
	}
	return min(max(memory/registryCacheShare, minDefaultRegistryCache), maxDefaultRegistryCache)
}

func (c Config) checkRegistryCache() error {
	if c.RegistryCache != 0 && c.RegistryCache < minRegistryCache {
		return fmt.Errorf("registry_cache must be at least %dMiB, but is %d bytes", minRegistryCache>>20, c.RegistryCache)
	}
	return nil
}
