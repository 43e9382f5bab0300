package miniovolume

import (
	"io/fs"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/partstore/partstore/internal/cache"
)

// fileCacheSize limits each fileCache. A value counts as at most half of it, so even the largest one is kept.
const fileCacheSize = 64 << 20

// fileCache keeps what was computed from a file or folder until that changes. The zero value is empty.
type fileCache[V any] struct {
	entries cache.Map[string, cachedFile[V]]
	loads   singleflight.Group
}

type cachedFile[V any] struct {
	value V
	file  fs.FileInfo
}

// get returns the value for a file in the given state. load computes it, and estimates its size in memory.
func (c *fileCache[V]) get(name string, file fs.FileInfo, load func() (V, int, error)) (V, error) {
	if isSettled(file, time.Now()) {
		result, err, _ := c.loads.Do(name, func() (any, error) {
			if cached, ok := c.entries.Get(name); ok && isUnchanged(cached.file, file) {
				return cached, nil
			}
			value, size, err := load()
			loaded := cachedFile[V]{value, file}
			if err == nil {
				c.entries.Put(name, loaded, min(size, fileCacheSize/2), fileCacheSize)
			}
			return loaded, err
		})
		// The result may be that of another caller, who saw the file in another state.
		if shared := result.(cachedFile[V]); isUnchanged(shared.file, file) {
			return shared.value, err
		}
	}
	value, _, err := load()
	return value, err
}

// isSettled reports whether a change from now on would give the file another modification time. File systems
// take that from a coarse clock, and some keep only seconds.
func isSettled(file fs.FileInfo, now time.Time) bool {
	step := 20 * time.Millisecond
	if file.ModTime().Nanosecond() == 0 {
		step = 2 * time.Second
	}
	return now.Sub(file.ModTime()).Abs() > step
}
