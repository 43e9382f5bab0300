package metadata

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// Mirrors says where a registry may have a mirror: a second log, vote and snapshots on
// another disk of the node, from which RestoreMirror makes the registry again.
//
// While the registry has one voter, what it acknowledges is in the mirror too. If that
// cannot be written, the registry goes on alone, and brings it up to date later, or makes
// another. With three voters it has none: others have what this node has.
type Mirrors struct {
	// Dirs returns a directory for a mirror on each other disk that is there, best first.
	Dirs func() []string

	// Begun is called with the directory of a mirror before that counts, for what else has
	// to be there. Drop says that this could not be kept.
	Begun func(dir string, drop func(error)) error

	// Stalled, if set, is called when a write stops waiting for the mirror in dir. It must not block.
	Stalled func(dir string, err error)
}

// ErrOlder reports a registry that is older than its mirror: an earlier copy of the
// directory may be in its place.
var ErrOlder = journal.ErrOlder

// mirroring is the mirror of a registry, if it has one.
type mirroring struct {
	look chan struct{} // has a token when the mirror should be looked after now

	mu    sync.Mutex
	now   *mirror // nil: none
	fault error   // why now is not one any more, or why none could be made
}

// mirror is a directory that is one, or is to be.
type mirror struct {
	dir       string
	journal   *journal.Journal
	snapshots *snapshot.Store
	end       func()      // returns when nothing is written any more
	verify    atomic.Bool // VerifyMirror was called
}

// openMirror opens the mirror in dir. With create, it makes an empty one if there is none.
func (r *Raft) openMirror(dir string, create bool) (m *mirror, err error) {
	cfg := r.cfg
	cfg.Dir, cfg.fs, cfg.openLog, cfg.Existing = dir, cfg.mirrorFS, cfg.openMirrorLog, false
	m = &mirror{dir: dir, end: func() {}}
	files := cfg.journal()
	if create {
		files.Segments = r.Knows(Version8)
		if err := journal.Format(files); err != nil {
			return nil, err
		}
	}
	if m.snapshots, err = snapshot.OpenStore(cfg.snapshots()); err != nil {
		return nil, err
	}
	files.Covered, files.Fail = m.snapshots.Newest, func(error) {} // who stores hears of it
	m.journal, err = journal.Open(files)
	return m, err
}

func (m *mirror) close() error {
	m.end()
	return m.journal.Close()
}

// mirrorPatience bounds the wait for the disk of a mirror that is given up.
const mirrorPatience = time.Second

// closeSoon leaves a mirror behind whose disk does not answer.
func (r *Raft) closeSoon(m *mirror) {
	closed := make(chan error, 1)
	go func() { closed <- m.close() }() // ends with what the disk was asked for
	select {
	case err := <-closed:
		if err != nil {
			r.log.Warn("cannot close the registry mirror", "dir", m.dir, "err", err)
		}
	case <-time.After(mirrorPatience):
		r.log.Warn("the drive of the registry mirror is not responding", "dir", m.dir)
	}
}

func (r *Raft) mirrorDirs() []string {
	if r.cfg.Mirrors.Dirs == nil {
		return nil
	}
	return r.cfg.Mirrors.Dirs()
}

// isMirror reports whether a mirror was made in dir. Its vote is made last, and removed first.
func (r *Raft) isMirror(dir string) bool {
	_, err := r.cfg.mirrorFS.Stat(filepath.Join(dir, journal.VoteName))
	return err == nil
}

// learnFromMirrors takes over what a crash left in a mirror alone, before Raft is there,
// and goes on with a mirror that lacks little.
func (r *Raft) learnFromMirrors() error {
	for _, dir := range r.mirrorDirs() {
		if !r.isMirror(dir) {
			continue
		}
		m, err := r.openMirror(dir, false)
		if err != nil {
			r.log.Warn("cannot open the registry mirror", "dir", dir, "err", err)
			continue
		}
		if err := r.journal.Learn(m.journal); err != nil {
			return errors.Join(fmt.Errorf("registry in %s, mirror in %s: %w", r.cfg.Dir, dir, err), m.close())
		}
		if r.mirroring.now != nil || r.beginMirror(m) != nil {
			r.closeSoon(m)
		}
	}
	return nil
}

// beginMirror makes m the mirror once it has all.
func (r *Raft) beginMirror(m *mirror) error {
	r.setMirror(m, errBeginning)
	lost := func(err error) {
		r.loseMirror(m, err)
		if stalled := r.cfg.Mirrors.Stalled; stalled != nil && errors.Is(err, journal.ErrMirrorLate) {
			stalled(m.dir, err)
		}
	}
	var err error
	if r.cfg.Mirrors.Begun != nil {
		err = r.cfg.Mirrors.Begun(m.dir, lost)
	}
	if err == nil {
		m.end, err = r.journal.Mirror(r.ctx, m.journal, r.mirrorTimeout, lost)
	}
	if err != nil {
		r.setMirror(nil, err)
		return err
	}
	r.mirroring.mu.Lock()
	defer r.mirroring.mu.Unlock()
	if r.mirroring.fault == errBeginning { //nolint:errorlint // it is this very one, unless the mirror was lost since
		r.mirroring.fault = nil
		r.log.Info("the registry is mirrored on a second drive", "dir", m.dir)
	}
	return nil
}

// mirrorTimeout is how long a write waits for the mirror before it continues without. A single node
// has no other copy, so it lets a sleeping drive spin up, within driveTimeout. A drive that
// was written in the last minute cannot be asleep.
func (r *Raft) mirrorTimeout(idle time.Duration) time.Duration {
	if idle > time.Minute && r.isOnlyServer() {
		return max((maxStretch-2)*r.cfg.Timeout, DefaultTimeout)
	}
	return DefaultTimeout
}

var errBeginning = errors.New("the mirror is still being created")

func (r *Raft) setMirror(m *mirror, fault error) {
	r.mirroring.mu.Lock()
	defer r.mirroring.mu.Unlock()
	r.mirroring.now, r.mirroring.fault = m, fault
}

// loseMirror notes that m is the mirror no more. The registry may be waiting.
func (r *Raft) loseMirror(m *mirror, err error) {
	r.mirroring.mu.Lock()
	defer r.mirroring.mu.Unlock()
	if r.mirroring.now != m {
		return
	}
	r.mirroring.fault = err
	r.log.Warn("the registry mirror failed; the registry is now on one drive only", "dir", m.dir, "err", err)
	r.lookAfterMirror()
}

// lookAfterMirror does not wait.
func (r *Raft) lookAfterMirror() { tick.Wake(r.mirroring.look) }

// mirrored returns where the mirror is, or why there is none; neither if there is no place for one.
func (r *Raft) mirrored() (dir string, fault error) {
	r.mirroring.mu.Lock()
	defer r.mirroring.mu.Unlock()
	if r.mirroring.now == nil || r.mirroring.fault != nil {
		return "", r.mirroring.fault
	}
	return r.mirroring.now.dir, nil
}

// maxMirrorPause is how long the registry waits at most before it tries to make a mirror again.
const maxMirrorPause = time.Minute

// keepMirror sees to it that there is a mirror while one is needed.
func (r *Raft) keepMirror() {
	if r.cfg.Mirrors.Dirs == nil {
		return
	}
	for pause := r.cfg.MirrorInterval; ; {
		if err := r.tendMirror(); err == nil {
			pause = r.cfg.MirrorInterval
		} else if r.ctx.Err() == nil {
			r.log.Warn("cannot mirror the registry; will retry", "again_in", pause, "err", err)
			pause = min(2*pause, maxMirrorPause)
		}
		select {
		case <-r.ctx.Done():
			return
		case <-r.mirroring.look:
		case <-time.After(pause):
		}
	}
}

func (r *Raft) tendMirror() error {
	dirs := r.mirrorDirs()
	others, votes := r.otherVoters()
	r.mirroring.mu.Lock()
	m, fault := r.mirroring.now, r.mirroring.fault
	r.mirroring.mu.Unlock()
	enough := len(others) >= 2
	if m != nil && (fault != nil || enough || !slices.Contains(dirs, m.dir)) {
		r.setMirror(nil, fault)
		r.closeSoon(m)
		m = nil
	}
	if m != nil {
		if damage := r.checkMirror(m); damage != nil {
			if err := r.discardMirror(m, damage); err != nil {
				return err
			}
			m = nil
		}
	}
	switch {
	case enough:
		err := r.removeMirrors(dirs)
		r.setMirror(nil, err)
		return err
	case m != nil:
		others := slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return dir == m.dir })
		return errors.Join(r.refresh(m), r.upgradeMirror(m), r.removeMirrors(others))
	case votes && len(others) == 0 && r.Leads():
		return r.makeMirror(dirs)
	}
	return nil
}

// removeMirrors removes what would only get old.
func (r *Raft) removeMirrors(dirs []string) (err error) {
	for _, dir := range dirs {
		if r.isMirror(dir) {
			err = errors.Join(err, r.removeMirror(dir))
		}
	}
	return err
}

func (r *Raft) removeMirror(dir string) error {
	fs := r.cfg.mirrorFS
	if err := fs.Remove(filepath.Join(dir, journal.VoteName)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := disk.SyncDir(fs, dir); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return fs.RemoveAll(dir)
}

// makeMirror makes one in the first directory that will do, or brings that up to date
// which is there.
func (r *Raft) makeMirror(dirs []string) error {
	var errs []error
	for _, dir := range dirs {
		err := r.mirrorTo(dir)
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", dir, err))
	}
	err := errors.Join(errs...)
	r.setMirror(nil, err)
	return err
}

func (r *Raft) mirrorTo(dir string) error {
	m, err := r.openMirror(dir, true)
	if err != nil && !disk.IsFault(err) && !disk.IsFull(err) && !disk.IsOutOfFiles(err) && !errors.Is(err, journal.ErrInUse) { // damaged, or of an earlier registry
		r.log.Warn("rebuilding the registry mirror", "dir", dir, "err", err)
		if err := r.removeMirror(dir); err != nil {
			return err
		}
		m, err = r.openMirror(dir, true)
	}
	if err != nil {
		return err
	}
	if claim := m.snapshots.Claim(); claim > r.journal.Log.Last() {
		r.closeSoon(m)
		return fmt.Errorf("%w, which has a snapshot of entry %d", ErrOlder, claim)
	}
	for range 3 { // the log may have been shortened meanwhile
		if err = r.beginMirror(m); !errors.Is(err, journal.ErrGap) {
			break
		}
		if err = m.snapshots.Mirror(r.ctx, r.snapshots); err != nil {
			break
		}
	}
	if err != nil {
		r.closeSoon(m)
	}
	return err
}

// upgradeMirror converts the mirror's log once no earlier release can need it.
func (r *Raft) upgradeMirror(m *mirror) error {
	if !r.Knows(Version8) {
		return nil
	}
	if err := m.journal.ConvertToSegments(r.ctx); err != nil {
		return fmt.Errorf("convert the log in %s: %w", m.dir, err)
	}
	return nil
}

// refresh gives the mirror the newest snapshot, and shortens its log.
func (r *Raft) refresh(m *mirror) error {
	if err := m.snapshots.Mirror(r.ctx, r.snapshots); err != nil {
		return fmt.Errorf("%s: %w", m.dir, err)
	}
	log, first := m.journal.Log, r.journal.Log.First()
	if to := min(m.snapshots.Reaches()+1, first); to > log.First() {
		return log.DeleteRange(log.First(), to-1)
	}
	return nil
}
