package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

const (
	// reopenAttempts limits the tries to open a store, or to read a block, while a backup changes the store.
	reopenAttempts = 8
	// reopenPause follows an attempt to open the store that failed, so that a mount forgets the sizes that it has cached.
	reopenPause = 400 * time.Millisecond
)

// chunkSource reads a chunk store of the directory.
type chunkSource interface {
	Size(layout.ChunkID) (bytes int64, found bool)
	Stat(context.Context, layout.ChunkID) (chunkstore.Info, error)
	Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error)
	SortByPosition([]layout.ChunkID)
	Evict(layout.ChunkID)
	UnreadFiles() []chunkstore.UnreadFile
	io.Closer
}

// movingStore reads a chunk store in which a backup run may move chunks, because a lock does not reach every machine.
// It is safe for concurrent use. See "Readers" in DESIGN.md.
type movingStore struct {
	path  string
	first string // the version of the files before the store was first opened

	mu      sync.RWMutex
	disk    *chunkstore.Disk
	version string // of the files, from before disk was opened
	partial bool   // they changed meanwhile, so disk may lack a chunk that was moving
}

type withoutLocks struct{ vfs.OS }

func (withoutLocks) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

func openMoving(path string) (*movingStore, error) {
	s := &movingStore{path: path, first: chunkstore.Arrangement(path)}
	return s, s.open()
}

func (s *movingStore) open() (err error) {
	cfg := chunkstore.DiskConfig{FS: withoutLocks{}, Dir: s.path, Type: chunkstore.DriveHDD, OpenSegments: openSegments}
	for range reopenAttempts {
		version := chunkstore.Arrangement(s.path)
		var disk *chunkstore.Disk
		disk, err = chunkstore.OpenReadOnly(cfg)
		changed := chunkstore.Arrangement(s.path) != version
		if err == nil {
			if s.disk != nil {
				_ = s.disk.Close() // it was only read
			}
			s.disk, s.version, s.partial = disk, version, changed
		}
		if err == nil || !changed && !errors.Is(err, chunkstore.ErrCorrupt) { // a file that was cut meanwhile ends early
			return err
		}
		time.Sleep(reopenPause)
	}
	return fmt.Errorf("%w; if a backup is running on another machine, repeat the command after it", err)
}

// changed reports whether a backup run has been at work since the store was first opened.
func (s *movingStore) changed() bool { return chunkstore.Arrangement(s.path) != s.first }

// use calls read with the open store. If that fails and chunks may have moved, it opens the store again and repeats the call.
func (s *movingStore) use(read func(*chunkstore.Disk) error) error {
	for attempt := 1; ; attempt++ {
		s.mu.RLock()
		disk, version := s.disk, s.version
		err := read(disk)
		s.mu.RUnlock()
		if err == nil || attempt == reopenAttempts || chunkstore.Arrangement(s.path) == version {
			return err
		}
		if err := s.replace(disk); err != nil {
			return err
		}
	}
}

func (s *movingStore) replace(stale *chunkstore.Disk) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.disk != stale {
		return nil
	}
	return s.open()
}

func (s *movingStore) Size(id layout.ChunkID) (bytes int64, found bool) {
	_ = s.use(func(d *chunkstore.Disk) error { // found is the answer
		if bytes, found = d.Size(id); !found && s.partial {
			return chunkstore.ErrNotFound
		}
		return nil
	})
	return bytes, found
}

func (s *movingStore) Stat(ctx context.Context, id layout.ChunkID) (info chunkstore.Info, _ error) {
	err := s.use(func(d *chunkstore.Disk) (err error) {
		info, err = d.Stat(ctx, id)
		return err
	})
	return info, err
}

func (s *movingStore) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	r := &movingReader{store: s, open: func(d *chunkstore.Disk, skip int64) (chunkstore.Reader, error) {
		if count < 0 {
			return d.Open(ctx, id, first+skip, count)
		}
		return d.Open(ctx, id, first+skip, count-skip)
	}}
	if err := s.use(r.attach); err != nil {
		return nil, err
	}
	return r, nil
}

func (s *movingStore) SortByPosition(ids []layout.ChunkID) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.disk.SortByPosition(ids)
}

func (s *movingStore) Evict(id layout.ChunkID) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.disk.Evict(id)
}

func (s *movingStore) UnreadFiles() []chunkstore.UnreadFile {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.disk.UnreadFiles()
}

func (s *movingStore) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.disk.Close()
}

// movingReader continues with the next block at a chunk's new place.
type movingReader struct {
	store *movingStore
	open  func(d *chunkstore.Disk, skip int64) (chunkstore.Reader, error)

	disk   *chunkstore.Disk // from which blocks reads
	blocks chunkstore.Reader
	done   int64
}

func (r *movingReader) attach(d *chunkstore.Disk) error {
	if r.disk == d {
		return nil
	}
	blocks, err := r.open(d, r.done)
	if err != nil {
		return err
	}
	if r.blocks != nil {
		_ = r.blocks.Close() // its store is closed
	}
	r.disk, r.blocks = d, blocks
	return nil
}

func (r *movingReader) Next(buf []byte) (n int, _ error) {
	ended := false
	err := r.store.use(func(d *chunkstore.Disk) (err error) {
		if err = r.attach(d); err == nil {
			n, err = r.blocks.Next(buf)
		}
		if ended = err == io.EOF; ended {
			return nil
		}
		return err
	})
	if ended {
		return 0, io.EOF
	}
	r.done++
	return n, err
}

func (r *movingReader) Close() error { return r.blocks.Close() }
