package nodebackup

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// unlockedAttempts limits the tries to open a store, or to read a part, while a backup changes the store.
const unlockedAttempts = 3

// unlockedStore reads the data of a backup without the directory's lock. See "Extracting" in DESIGN.md.
type unlockedStore struct {
	path       string
	wholeParts bool
	engine     *erasure.Engine
	disk       *chunkstore.Disk
	opened     map[string]int64 // the result of segmentTimes before disk was opened
}

type withoutLocks struct{ vfs.OS }

func (withoutLocks) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

func (d *Dir) openUnlocked(m *Manifest) (*unlockedStore, error) {
	s := &unlockedStore{path: d.file(chunksName), wholeParts: m.OfCluster(), engine: erasure.New(erasure.Config{})}
	if s.wholeParts {
		s.path = d.file(partsName)
	}
	return s, s.reopen()
}

func (s *unlockedStore) reopen() (err error) {
	s.close()
	cfg := chunkstore.DiskConfig{FS: withoutLocks{}, Dir: s.path, Type: chunkstore.DriveHDD, OpenSegments: openSegments}
	for range unlockedAttempts {
		s.opened = s.segmentTimes()
		var disk *chunkstore.Disk
		if disk, err = chunkstore.OpenReadOnly(cfg); err == nil {
			s.disk = disk
		}
		if err == nil || !s.changed() {
			break
		}
	}
	return err
}

func (s *unlockedStore) close() {
	if s.disk != nil {
		_ = s.disk.Close() // it was only read
		s.disk = nil
	}
}

// changed reports whether another process has written to the store since it was opened.
func (s *unlockedStore) changed() bool { return !maps.Equal(s.opened, s.segmentTimes()) }

// segmentTimes returns when each file was modified. A file that cannot be examined counts as absent.
func (s *unlockedStore) segmentTimes() map[string]int64 {
	times := map[string]int64{}
	entries, _ := os.ReadDir(filepath.Join(s.path, "segments"))
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			times[e.Name()] = info.ModTime().UnixNano()
		}
	}
	return times
}

// openPart returns the stored bytes of a part.
func (s *unlockedStore) openPart(ctx context.Context, upload layout.UploadID, p metadata.Part) (io.ReadCloser, error) {
	if s.wholeParts {
		return (&Dir{parts: s.disk}).OpenPart(ctx, p.BackupRef(upload))
	}
	return partCopy{p.Layout.Attempt, p.Layout.Scheme}.decode(ctx, s.engine, s.disk, p.Layout.Size)
}
