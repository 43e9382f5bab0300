package metadata

import (
	"errors"
	"os"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// VerifyMirror schedules a background check of the mirror in dir, which is rebuilt if it is damaged. It does
// nothing unless dir holds the current mirror. A mirror is a copy of the Raft log and snapshots on another local
// drive; see Mirrors.
func (r *Raft) VerifyMirror(dir string) {
	if m := r.mirrorAt(dir); m != nil {
		m.verify.Store(true)
		r.wakeMirrorWorker()
	}
}

// AbandonMirror makes writes stop waiting for the mirror in dir, if there is one. Call it when that drive hangs.
func (r *Raft) AbandonMirror(dir string) {
	if m := r.mirrorAt(dir); m != nil {
		r.loseMirror(m, journal.ErrMirrorLate)
		m.journal.Abandon()
	}
}

// CloseMirror stops using the mirror in dir, if there is one. Call it when that drive is closed. The registry
// creates another mirror if another drive is available.
func (r *Raft) CloseMirror(dir string) {
	if m := r.mirrorAt(dir); m != nil {
		r.loseMirror(m, errDriveClosed)
		m.journal.Abandon()
	}
	r.wakeMirrorWorker()
}

// PlaceMirror makes the registry check now whether it needs to create a mirror. Call it when a drive is opened.
func (r *Raft) PlaceMirror() { r.wakeMirrorWorker() }

// RemoveStaleMirror deletes the mirror in dir. Call it for a drive that is no longer used, so that a recovery
// cannot mistake that mirror for the current one. It does nothing unless a working mirror exists in another
// directory.
func (r *Raft) RemoveStaleMirror(dir string) error {
	if current, _ := r.mirrored(); current == "" || current == dir {
		return nil
	}
	return r.removeMirrors([]string{dir})
}

var errDriveClosed = errors.New("its drive was closed")

func (r *Raft) mirrorAt(dir string) *mirror {
	r.mirroring.mu.Lock()
	defer r.mirroring.mu.Unlock()
	if m := r.mirroring.now; m != nil && m.dir == dir && r.mirroring.fault == nil {
		return m
	}
	return nil
}

// checkMirror returns the reason why m must be rebuilt, or nil. Normally it only checks that the mirror's files
// still exist, which the kernel can usually answer from its cache. It reads their contents only if VerifyMirror
// has been called since the last check.
func (r *Raft) checkMirror(m *mirror) error {
	if err := m.journal.Present(); errors.Is(err, os.ErrNotExist) {
		return err
	}
	if !m.verify.Swap(false) {
		return nil
	}
	err := errors.Join(m.journal.Verify(r.ctx), m.snapshots.Verify(r.ctx))
	if r.ctx.Err() == nil && !disk.IsOutOfFiles(err) && (!vfs.Inconclusive(err) || r.canRebuildMirror()) {
		return err
	}
	m.verify.Store(true) // the check was inconclusive, so repeat it later
	return nil
}

// canRebuildMirror verifies the files from which a new mirror would be made. Unless they are intact, a mirror that
// cannot be read at the moment may be the better copy.
func (r *Raft) canRebuildMirror() bool {
	covered := r.snapshots.Newest() >= r.journal.Log.Removed()
	return covered && r.snapshots.Verify(r.ctx) == nil && r.journal.Verify(r.ctx) == nil
}

func (r *Raft) discardMirror(m *mirror, damage error) error {
	r.log.Warn("the registry mirror is damaged or missing; rebuilding it", "dir", m.dir, "err", damage)
	r.setMirror(nil, damage)
	r.closeOrAbandon(m)
	return r.removeMirror(m.dir)
}
