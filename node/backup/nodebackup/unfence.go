package nodebackup

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
)

// A chunk store is fenced after a failed write or sync, because the page cache may then show data that its drive
// lacks. The next backup reopens it from the drive, verifies all data that it needs, and only then lifts the fence.

// reopenFenced reopens the fenced stores for writing, and returns them. They stay fenced for other processes.
func (b *creation) reopenFenced(ctx context.Context) (reopened []*chunkstore.Disk, _ error) {
	for name, drive := range map[string]**chunkstore.Disk{chunksName: &b.chunks, partsName: &b.parts} {
		fence := (*drive).Fenced()
		if fence == nil || !slices.Contains(b.writableDrives(), *drive) {
			continue
		}
		fresh, err := reopen(ctx, *drive, b.file(name))
		if err != nil {
			return nil, errors.Join(fence, err)
		}
		*drive = fresh
		reopened = append(reopened, fresh)
		b.Quick = false
		b.warn("an earlier write to %s failed, so all data of this backup was verified; check that drive: %v", b.path, fence)
	}
	return reopened, nil
}

func reopen(ctx context.Context, fenced *chunkstore.Disk, dir string) (*chunkstore.Disk, error) {
	if err := chunkstore.RenewFence(vfs.OS{}, dir, fenced.Fenced()); err != nil {
		return nil, err
	}
	if err := fenced.DropCache(ctx); err != nil {
		return nil, err
	}
	<-fenced.Detach()
	return fenced.Reopen(ctx)
}
