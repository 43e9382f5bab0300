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

// Opening a store or the registry writes a few files. A node that starts on a full volume
// waits until there is free space, and is then opened again; see Serve.

const (
	// startSpace is the free space that a start waits for, in bytes.
	startSpace = 4 << 20
	// spaceInterval is how often it checks.
	spaceInterval = 500 * time.Millisecond
)

// awaitFreeSpace returns full, the error of a start, once the data directory has free space.
// Meanwhile the admin API says what the node waits for.
func (a *Agent) awaitFreeSpace(ctx context.Context, full error) error {
	for {
		err := TrySpace(a.cfg.Dir.cfg.Path)
		if !vfs.IsFull(err) {
			return full
		}
		text := a.VolumeIsFull()
		a.formation.mu.Lock()
		first := !a.formation.waits.space
		a.formation.waits = wait{text: text, space: true}
		a.formation.mu.Unlock()
		if first {
			a.cfg.Logger.Error("cannot start: "+text, "err", full)
		}
		if tick.Sleep(ctx, spaceInterval) != nil {
			return context.Cause(ctx)
		}
	}
}

func (a *Agent) VolumeIsFull() string {
	return fmt.Sprintf("the volume of %s is full; free some space there, and the node continues automatically", a.cfg.Dir.cfg.Path)
}

// TrySpace writes startSpace bytes in a directory. Statistics of the file system would miss
// quotas and a lack of inodes.
func TrySpace(dir string) error {
	f, err := os.CreateTemp(dir, "space-*.tmp")
	if err != nil {
		return err
	}
	if err = os.Remove(f.Name()); err == nil { // first, so that a crash leaves nothing
		_, err = f.Write(make([]byte, startSpace))
	}
	return errors.Join(err, f.Sync(), f.Close())
}
