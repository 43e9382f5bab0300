package node

import (
	"fmt"
	"math"

	"github.com/partstore/partstore/node/ops/doctor"
)

// MemoryLimit returns how many bytes of memory the machine or container allows this process, or math.MaxInt64 if
// that is unknown. The defaults of Config.PayloadMemory and Config.RegistryCache are derived from it.
func MemoryLimit() int64 { return doctor.Memory() }

// defaultPayloadMemory returns the default of Config.PayloadMemory, the memory for the bodies of client requests
// and responses, in MiB. memory is the result of MemoryLimit, in bytes.
func defaultPayloadMemory(memory int64) int {
	if memory == math.MaxInt64 {
		return 128
	}
	mib := memory >> 20
	return int(max(16, min(mib/4, 128), min(mib/8, 768), min(mib/32, 8<<10)))
}

// These constants determine the size of the cache for the registry (the metadata database). Sizes are in bytes.
// The cache allocates memory only as data is read, so a large limit costs nothing for a small registry.
const (
	// minRegistryCache is the smallest cache allowed. Pebble, the database, counts its write buffers as part of
	// the cache, so a smaller cache would have no room left for cached data.
	minRegistryCache        = 16 << 20
	minDefaultRegistryCache = 64 << 20
	maxDefaultRegistryCache = 4 << 30
	registryCacheShare      = 32 // the default is 1/32 of the memory
	// On a machine where 1/32 of the memory is less than minDefaultRegistryCache, the default is instead 1/16 of
	// the memory, but between minRegistryCache and minDefaultRegistryCache.
	smallRegistryCacheShare = 16
)

// registryCache returns the size of the registry cache in bytes. memory is the result of MemoryLimit.
func (c Config) registryCache(memory int64) int64 {
	switch {
	case c.RegistryCache != 0:
		return int64(c.RegistryCache)
	case memory == math.MaxInt64:
		return minDefaultRegistryCache
	}
	least := min(max(memory/smallRegistryCacheShare, minRegistryCache), minDefaultRegistryCache)
	return min(max(memory/registryCacheShare, least), maxDefaultRegistryCache)
}

func (c Config) checkRegistryCache() error {
	if c.RegistryCache != 0 && c.RegistryCache < minRegistryCache {
		return fmt.Errorf("registry_cache must be at least %dMiB, but is %d bytes", minRegistryCache>>20, c.RegistryCache)
	}
	return nil
}
