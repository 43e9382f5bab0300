package membership

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
)

// Opening a drive or the registry writes a few files, so a node cannot start on a full volume. The node waits
// until there is free space, and node.Serve then restarts it within the same process.

const (
	// startSpace is the free space, in bytes, that a starting node waits for.
	startSpace = 4 << 20
	// spaceInterval is how often the node checks for free space.
	spaceInterval = 500 * time.Millisecond
)

// awaitFreeSpace is called when the node has failed to start because a volume is full. The argument `full` is the
// error of that failure. awaitFreeSpace waits until the volume of the data directory has free space, and then
// returns that same error, which makes node.Serve restart the node. During the wait, the admin API reports the
// full volume.
func (a *Agent) awaitFreeSpace(ctx context.Context, full error) error {
	for {
		err := TrySpace(a.cfg.Dir.cfg.Path)
		if !vfs.IsFull(err) {
			return full
		}
		text := a.VolumeIsFull()
		a.formation.mu.Lock()
		first := !a.formation.waiting.space
		a.formation.waiting = wait{cause: errors.New(text), space: true}
		a.formation.mu.Unlock()
		if first {
			a.cfg.Logger.Error("cannot start: "+text, "err", full)
		}
		if tick.Sleep(ctx, spaceInterval) != nil {
			return context.Cause(ctx)
		}
	}
}

// VolumeIsFull returns the message that tells an operator that the volume of the data directory is full.
func (a *Agent) VolumeIsFull() string {
	return fmt.Sprintf("the volume of %s is full; free some space there, and the node continues automatically", a.cfg.Dir.cfg.Path)
}

// TrySpace checks that dir has free space, by writing startSpace bytes to a temporary file. File system statistics
// would not reveal an exceeded quota or a lack of inodes.
func TrySpace(dir string) error {
	f, err := os.CreateTemp(dir, "space-*.tmp")
	if err != nil {
		return err
	}
	if err = os.Remove(f.Name()); err == nil { // unlink before writing, so that a crash leaves no large file behind
		_, err = f.Write(make([]byte, startSpace))
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
