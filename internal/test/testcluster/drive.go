package testcluster

import (
	"sync/atomic"

	"github.com/partstore/partstore/internal/vfs"
)

// Drive is the real file system, except that it reports a capacity of 1 TiB, of which Taken percent are in use.
// Every node has one, so that no test depends on how full the machine is.
type Drive struct {
	vfs.OS
	Taken *atomic.Int64
}

// Space implements vfs.FS.
func (d Drive) Space(string) (vfs.Space, error) {
	const size = 1 << 40
	return vfs.Space{Capacity: size, Free: size / 100 * (100 - d.Taken.Load())}, nil
}
