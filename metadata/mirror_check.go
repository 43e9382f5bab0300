package metadata

import (
	"errors"
	"os"

	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// VerifyMirror has the mirror in dir, if there is one, read in the background and rebuilt if it
// is damaged.
func (r *Raft) VerifyMirror(dir string) {
	if m := r.mirrorAt(dir); m != nil {
		m.verify.Store(true)
		r.lookAfterMirror()
	}
}

// AbandonMirror stops waiting for the mirror in dir, if there is one, because its drive hangs.
func (r *Raft) AbandonMirror(dir string) {
	if m := r.mirrorAt(dir); m != nil {
		r.loseMirror(m, journal.ErrMirrorLate)
		m.journal.Abandon()
	}
}

// CloseMirror closes the mirror in dir, if there is one, because its drive was closed. Another is
// made if there is a place for it.
func (r *Raft) CloseMirror(dir string) {
	if m := r.mirrorAt(dir); m != nil {
		r.loseMirror(m, errDriveClosed)
		m.journal.Abandon()
	}
	r.lookAfterMirror()
}

// PlaceMirror has a mirror made now if one is needed, because a drive was opened.
func (r *Raft) PlaceMirror() { r.lookAfterMirror() }

// RemoveStaleMirror deletes a mirror in dir, on a drive that is no longer used, so that no recovery
// takes it for the current one. It does nothing until there is a mirror elsewhere.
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

// checkMirror returns why m must be rebuilt, or nil. It reads the drive only after VerifyMirror.
func (r *Raft) checkMirror(m *mirror) error {
	if err := m.journal.Present(); errors.Is(err, os.ErrNotExist) {
		return err
	}
	if !m.verify.Swap(false) {
		return nil
	}
	err := errors.Join(m.journal.Verify(r.ctx), m.snapshots.Verify(r.ctx))
	if r.ctx.Err() == nil && !disk.IsOutOfFiles(err) {
		return err
	}
	m.verify.Store(true) // the result says nothing about the mirror
	return nil
}

func (r *Raft) discardMirror(m *mirror, damage error) error {
	r.log.Warn("the registry mirror is damaged or missing; rebuilding it", "dir", m.dir, "err", damage)
	r.setMirror(nil, damage)
	r.closeSoon(m)
	return r.removeMirror(m.dir)
}
