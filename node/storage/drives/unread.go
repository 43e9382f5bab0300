package drives

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// This file serves a drive with files that could not be read when it was opened, and reads them again. See "Unread
// files" in DESIGN.md.

var (
	errRereading   = errors.New("it is being reopened because files that could not be read are readable again")
	errMayBeUnread = fmt.Errorf("%w: the chunk may be in a file that cannot be read", chunkstore.ErrUnavailable)
)

// HasUnread reports whether the drive may have chunks that are not in its index.
func (d *Drive) HasUnread() bool { return len(d.UnreadFiles()) > 0 }

// RereadSoon makes the node repeat the failed reads of the drive without waiting.
func (d *Drive) RereadSoon() { tick.Wake(d.rereadNow) }

func (d *Drive) unreadStatus() admin.UnreadFiles {
	files := d.UnreadFiles()
	if len(files) == 0 {
		return admin.UnreadFiles{}
	}
	return admin.UnreadFiles{Count: len(files), First: files[0].Name, Error: files[0].Err.Error()}
}

// forRequests returns the drive as readers and other drives see it.
func (d *Drive) forRequests() chunkstore.Store {
	if d.HasUnread() {
		return partlyReadDrive{d}
	}
	return d
}

// partlyReadDrive never reports that a chunk does not exist. Callers would take that as proof that a part is lost, or
// that a slot can leave the drive without the chunk.
type partlyReadDrive struct{ *Drive }

// Open implements chunkstore.Store.
func (d partlyReadDrive) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	r, err := d.Drive.Open(ctx, id, first, count)
	if errors.Is(err, chunkstore.ErrNotFound) {
		return nil, fmt.Errorf("open chunk %s: %w", id, errMayBeUnread)
	}
	return r, err
}

// Stat implements chunkstore.Store.
func (d partlyReadDrive) Stat(ctx context.Context, id layout.ChunkID) (chunkstore.Info, error) {
	info, err := d.Drive.Stat(ctx, id)
	if errors.Is(err, chunkstore.ErrNotFound) {
		return info, fmt.Errorf("stat chunk %s: %w", id, errMayBeUnread)
	}
	return info, err
}

// rereadLater repeats the failed reads of a drive, and reopens it when one succeeds. It returns when the drive is
// closed or has no unread files.
func (dm *Manager) rereadLater(ctx context.Context, d *Drive) {
	for d.HasUnread() {
		d.rereadPause = tick.Backoff{First: checkInterval, Max: maxReopenPause}.Next(d.rereadPause)
		select {
		case <-time.After(d.rereadPause):
		case <-d.rereadNow:
		case <-ctx.Done():
			return
		}
		if current, _ := dm.Get(d.ID()); current != d {
			return
		}
		// A fenced drive may lack its marker file, so only lifting the fence may reopen it.
		if d.Fenced() != nil || !d.RetryUnread() {
			continue
		}
		_, err := dm.reopen(ctx, d, errRereading, func() (*Drive, error) { return dm.openAgain(ctx, d) })
		if err != nil && ctx.Err() == nil {
			dm.cfg.Logger.Warn("cannot reopen a drive; will retry", "store", d.ID(), "dir", d.Dir, "err", err)
		}
	}
}

func (dm *Manager) openAgain(ctx context.Context, old *Drive) (*Drive, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	opened := dm.openFound(datadir.Drive{ID: old.ID(), Dir: old.Dir})
	if opened.Err != nil {
		return nil, opened.Err
	}
	d := dm.newDrive(opened)
	d.rereadPause = old.rereadPause // a sector that fails only sometimes must not reopen the drive every second
	return d, nil
}
