package node

import (
	"fmt"
	"math"

	"github.com/partstore/partstore/node/doctor"
)

// MemoryLimit returns how many bytes the machine or container allows this process, or math.MaxInt64
// if that is unknown. The defaults of PayloadMemory and RegistryCache follow it.
func MemoryLimit() int64 { return doctor.Memory() }

// defaultPayloadMemory is in MiB, for a process that may use so many bytes.
func defaultPayloadMemory(memory int64) int {
	if memory == math.MaxInt64 {
		return 128
	}
	mib := memory >> 20
	return int(max(16, min(mib/4, 128), min(mib/8, 768), min(mib/32, 8<<10)))
}

// Limits of the registry cache, in bytes. It takes memory only as rows are read, so a small registry
// never uses a large limit.
const (
	minRegistryCache        = 16 << 20 // the memtables count against it
	minDefaultRegistryCache = 64 << 20
	maxDefaultRegistryCache = 4 << 30
	registryCacheShare      = 32 // the default is the memory divided by this
	smallRegistryCacheShare = 16 // or by this, up to minDefaultRegistryCache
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
	least := min(max(memory/smallRegistryCacheShare, minRegistryCache), minDefaultRegistryCache)
	return min(max(memory/registryCacheShare, least), maxDefaultRegistryCache)
}

func (c Config) checkRegistryCache() error {
	if c.RegistryCache != 0 && c.RegistryCache < minRegistryCache {
		return fmt.Errorf("registry_cache must be at least %dMiB, but is %d bytes", minRegistryCache>>20, c.RegistryCache)
	}
	return nil
}
