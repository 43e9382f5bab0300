package node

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

// awaitSpace returns full, the error of a start, once the data directory has free space.
// Meanwhile the admin API says what the node waits for.
func (n *Node) awaitSpace(ctx context.Context, full error) error {
	for {
		err := trySpace(n.cfg.DataDir)
		if !vfs.IsFull(err) {
			return full
		}
		text := n.volumeIsFull()
		n.formation.mu.Lock()
		first := !n.formation.waits.space
		n.formation.waits = wait{text: text, space: true}
		n.formation.mu.Unlock()
		if first {
			n.log.Error("cannot start: "+text, "err", full)
		}
		if tick.Sleep(ctx, spaceInterval) != nil {
			return context.Cause(ctx)
		}
	}
}

func (n *Node) volumeIsFull() string {
	return fmt.Sprintf("the volume of %s is full; free some space there, and the node continues automatically", n.cfg.DataDir)
}

// reopenForFullStores has the node opened again once there is space for a store that could
// not be created on a full volume.
func (n *Node) reopenForFullStores() {
	for _, s := range n.stores.closed() {
		if !s.ID.IsZero() || !vfs.IsFull(s.Err) || trySpace(s.Dir) != nil {
			continue
		}
		select {
		case n.moved <- fmt.Errorf("the drive at %s can be opened now; it failed with: %w", s.Dir, s.Err):
		default:
		}
	}
}

// trySpace writes startSpace bytes in a directory. Statistics of the file system would miss
// quotas and a lack of inodes.
func trySpace(dir string) error {
	f, err := os.CreateTemp(dir, "space-*.tmp")
	if err != nil {
		return err
	}
	if err = os.Remove(f.Name()); err == nil { // first, so that a crash leaves nothing
		_, err = f.Write(make([]byte, startSpace))
	}
	return errors.Join(err, f.Sync(), f.Close())
}
