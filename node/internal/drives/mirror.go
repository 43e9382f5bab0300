package drives

import (
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/probe"
)

// The drive of the data directory has the registry, and who the node is. While no other
// node has the registry, another drive has a mirror of that directory, from which "partd
// recover" makes it again.

// mirror is where the files besides the registry are mirrored.
type mirror struct {
	mu    sync.Mutex
	drive *Drive // nil: nowhere
	began time.Time
	drop  func(error)
}

// mirrorDirs are the places for a mirror: on each drive that takes writes, but for that of
// the data directory.
func (ds *Set) mirrorDirs() (dirs []string) {
	for _, s := range ds.List() {
		if s.separate && s.absence() == nil && s.Fenced() == nil {
			dirs = append(dirs, s.MirrorDir())
		}
	}
	return dirs
}

func (s *Drive) MirrorDir() string { return filepath.Join(s.Dir, datadir.MirrorDir) }

func (ds *Set) beginMirror(dir string, drop func(error)) error {
	ds.mirror.mu.Lock()
	defer ds.mirror.mu.Unlock()
	for _, s := range ds.List() {
		if s.MirrorDir() == dir {
			ds.mirror.drive, ds.mirror.began, ds.mirror.drop = s, time.Now(), drop
			return ds.copyToMirror()
		}
	}
	return chunkstore.ErrMissing
}

// MirrorFiles is called after a file of the data directory was changed, before anybody
// counts on that.
func (ds *Set) MirrorFiles() {
	ds.mirror.mu.Lock()
	defer ds.mirror.mu.Unlock()
	if ds.mirror.drive == nil {
		return
	}
	if err := ds.copyToMirror(); err != nil {
		ds.mirror.drop(err)
		ds.mirror.drive = nil
	}
}

// copyToMirror gives up on a drive that is closed or hangs, because the node's identity is locked meanwhile.
func (ds *Set) copyToMirror() error {
	s := ds.mirror.drive
	if !slices.Contains(ds.List(), s) {
		return chunkstore.ErrMissing
	}
	if at := s.probes.hungAt.Load(); at != nil && at.After(ds.mirror.began) || !s.mirroring.CompareAndSwap(false, true) {
		return probe.ErrPending
	}
	done := make(chan error, 1)
	go func() { // ends with the drive's response
		err := datadir.MirrorFiles(ds.cfg.DataDir, s.MirrorDir())
		s.mirroring.Store(false)
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(spinUpTimeout):
		return probe.ErrPending
	}
}

// Mirrors returns the places for the registry's mirror. The registry calls stalled for a mirror
// whose drive does not respond.
func (ds *Set) Mirrors(stalled func(dir string, err error)) metadata.Mirrors {
	return metadata.Mirrors{Dirs: ds.mirrorDirs, Begun: ds.beginMirror, Stalled: stalled}
}
