package drives

import (
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

// The data directory holds the node's identity and its copy of the registry (the metadata store). While the node
// is the only Raft voter, losing that directory could lose metadata, so the node keeps a copy of it, the mirror,
// on another drive. "partd recover" rebuilds the data directory from the mirror.
//
// Package metadata writes the registry's part of the mirror. This file tells it which drives can hold a mirror,
// and copies the other files of the data directory, such as node.json.

// mirror records which drive holds the mirror. The field `began` is the time at which the registry started to use
// that drive. Calling the function `drop` makes the registry stop using the mirror on that drive.
type mirror struct {
	changes atomic.Uint64 // counts the calls of Set.MirrorFiles

	mu    sync.Mutex
	drive *Drive // nil if there is no mirror
	began time.Time
	drop  func(error)
}

// mirrorDirs returns the directories that can hold the mirror: one on each drive that is present, is not retired or
// fenced (read-only after a failed fsync), and is on a different file system than the data directory. Every write to
// the registry waits for the mirror, so slow drives are listed only if there are no others.
func (ds *Set) mirrorDirs() (dirs []string) {
	var slow []string
	for _, d := range ds.List() {
		switch {
		case !d.separate || d.absence() != nil || d.Fenced() != nil || d.pace().retired:
		case d.wouldDelayMirror():
			slow = append(slow, d.MirrorDir())
		default:
			dirs = append(dirs, d.MirrorDir())
		}
	}
	if len(dirs) == 0 {
		return slow
	}
	return dirs
}

// hasMirror reports whether the small files were last copied to a mirror that may have the secrets.
func (ds *Set) hasMirror() bool {
	ds.mirror.mu.Lock()
	defer ds.mirror.mu.Unlock()
	return ds.mirror.drive != nil && !ds.mirror.drive.leaving.Load()
}

// removeStaleMirror starts to delete the former mirror on a retired drive, if another drive has a working one. The
// registry would otherwise resume that mirror after a restart. The next check of the drive repeats a failed attempt.
func (dm *Manager) removeStaleMirror(d *Drive) {
	d.probes.mirrorRemoval.Start(func() (struct{}, error) {
		return struct{}{}, dm.open.Registry.RemoveStaleMirror(d.MirrorDir())
	})
}

// MirrorDir returns the directory that holds the mirror if it is placed on this drive.
func (d *Drive) MirrorDir() string { return filepath.Join(d.Dir, datadir.MirrorDir) }

// beginMirror is called by the registry before it starts to use the mirror in dir. It records which drive now
// holds the mirror, and copies the files of the data directory, except the registry, into dir.
func (ds *Set) beginMirror(dir string, drop func(error)) error {
	ds.mirror.mu.Lock()
	defer ds.mirror.mu.Unlock()
	for _, d := range ds.List() {
		if d.MirrorDir() == dir {
			ds.mirror.drive, ds.mirror.began, ds.mirror.drop = d, time.Now(), drop
			return ds.copyToMirror()
		}
	}
	return chunkstore.ErrMissing
}

// MirrorFiles copies the files of the data directory, except the registry, to the mirror. It does nothing if there
// is no mirror. Call it after changing one of those files and before relying on the change. If the copy fails, the
// registry stops using that mirror.
func (ds *Set) MirrorFiles() {
	ds.mirror.changes.Add(1)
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

// copyToMirror copies the files of the data directory, except the registry, to the mirror. The caller must hold
// ds.mirror.mu.
//
// It returns an error if the mirror's drive is closed or is known to hang, or if the copy does not finish within
// spinUpTimeout. The timeout is needed because every update of node.json waits for this copy while it holds the
// lock on the node's identity. A hung drive would otherwise block all users of that lock.
func (ds *Set) copyToMirror() error {
	d := ds.mirror.drive
	if !slices.Contains(ds.List(), d) {
		return chunkstore.ErrMissing
	}
	if at := d.probes.hungAt.Load(); at != nil && at.After(ds.mirror.began) || !d.mirroring.CompareAndSwap(false, true) {
		return vfs.ErrPending
	}
	done := make(chan error, 1)
	go func() { // This goroutine blocks for as long as the drive hangs.
		err := ds.copyFiles(d, d.MirrorDir())
		d.mirroring.Store(false)
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(spinUpTimeout):
		return vfs.ErrPending
	}
}

// Mirrors returns the callbacks with which the registry chooses a drive for its mirror and starts to use it. The
// registry calls the function `stalled` when the drive of the mirror does not respond.
func (ds *Set) Mirrors(stalled func(dir string, err error)) metadata.Mirrors {
	return metadata.Mirrors{Dirs: ds.mirrorDirs, Begun: ds.beginMirror, Stalled: stalled}
}
