package takeover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// cleanUp deletes what MinIO kept besides objects and identities, once no object is left.
func (t *Takeover) cleanUp(ctx context.Context) error {
	if err := retire(t.cfg.Dir); err != nil {
		return err
	}
	t.closeVolume()
	root, err := os.OpenRoot(t.cfg.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // a directory has nothing to flush
	for _, bucket := range t.bucketNames() {
		removeEmptyFolders(root, bucket)
	}
	for _, name := range []string{"buckets", "multipart", "tmp", "tmp-old", "pool.bin", "rebalance.bin"} {
		if err := root.RemoveAll(path.Join(miniovolume.SystemBucket, name)); err != nil {
			return fmt.Errorf("cannot delete MinIO's files: %w", err)
		}
	}
	return t.endFree(ctx, root)
}

// removeEmptyFolders removes dir and the folders below it, as far as they contain no files.
func removeEmptyFolders(root *os.Root, dir string) {
	if info, err := root.Lstat(dir); err != nil || !info.IsDir() {
		return
	}
	entries, _ := fs.ReadDir(root.FS(), dir) // what stays is reported as kept
	for _, e := range entries {
		if e.IsDir() {
			removeEmptyFolders(root, path.Join(dir, e.Name()))
		}
	}
	_ = root.Remove(dir) // fails unless it is empty
}

// endFree records what is left in the volume, and removes what only the takeover needed.
func (t *Takeover) endFree(ctx context.Context, root *os.Root) error {
	var kept []string
	err := fs.WalkDir(root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case len(kept) == maxNamed:
			return fs.SkipAll
		case name == datadir.VolumeDataDir, name == miniovolume.SystemBucket+"/config":
			return fs.SkipDir
		case strings.HasPrefix(name, miniovolume.SystemBucket+"/backend-encrypted"): // it belongs to the configuration
		case name == miniovolume.SystemBucket+"/format.json", vfs.IsSystemEntry(name), datadir.IsTracePath(filepath.Join(t.cfg.Dir, name), filepath.Join(t.cfg.Dir, datadir.VolumeDataDir)):
		case err != nil || !e.IsDir():
			kept = append(kept, name)
		}
		return nil
	})
	if err == nil {
		err = t.registry.DeleteTarget(ctx, admin.TakeoverTarget)
	}
	if err != nil && !errors.Is(err, metadata.ErrTargetNotFound) {
		return err
	}
	if err := datadir.MarkVolumeFreed(t.cfg.DataDir); err != nil {
		return err
	}
	for _, name := range []string{datadir.TakeoverList, datadir.TakeoverInventory} {
		if err := os.RemoveAll(filepath.Join(t.cfg.DataDir, name)); err != nil {
			return err
		}
	}
	if err := t.backUpAfterFreeing(ctx); err != nil {
		return err
	}
	return t.update(func(s *state) { s.Phase, s.Kept, s.Buckets, s.Imported, s.Changes = phaseFreed, kept, nil, nil, nil })
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
