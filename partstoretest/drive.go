package partstoretest

import (
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// nodeBytes is the free space that a node needs to start and to store a few small objects.
const nodeBytes = 32 << 20

// drive is the file system of the temporary directory, with the space that was free at the start as
// its capacity. A cluster keeps a percentage of each drive free, which a large drive that is nearly
// full may not have.
type drive struct {
	vfs.OS
	capacity int64
}

// newDrive returns an error if dir has too little free space for so many nodes.
func newDrive(dir string, nodes int) (drive, error) {
	space, err := vfs.OS{}.Space(dir)
	if err != nil {
		return drive{}, err
	}
	if need := layout.FixedReserve(space.Capacity) + int64(nodes)*nodeBytes; space.Free < need {
		return drive{}, fmt.Errorf("%s has %d MiB of free space, but at least %d MiB are needed; free some space, or set TMPDIR to another directory",
			dir, space.Free>>20, need>>20+1)
	}
	return drive{capacity: space.Free}, nil
}

// Space implements vfs.FS.
func (d drive) Space(name string) (vfs.Space, error) {
	space, err := d.OS.Space(name)
	return vfs.Space{Capacity: d.capacity, Free: min(space.Free, d.capacity)}, err
}
