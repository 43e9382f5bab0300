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
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// Mirrors configures where the registry may keep a mirror. A mirror is a second copy of the Raft log, vote and
// snapshots on another drive of the same node. RestoreMirror rebuilds the registry from it.
//
// While the registry has one voter, an entry is acknowledged only when it is also in the mirror. If the mirror
// cannot be written, however, the registry continues without it, and later brings it up to date or creates
// another. With three or more voters the mirror is removed, because other nodes have the same entries. See
// DESIGN.md, "The mirror".
type Mirrors struct {
	// Dirs returns one candidate directory on each other available drive, best first.
	Dirs func() []string

	// Begun, if set, is called before the mirror in dir is put into use, so that the code that configures the
	// registry can store its own files there. If that code later fails to keep those files up to date, it calls
	// drop, and the registry stops using the mirror.
	Begun func(dir string, drop func(error)) error

	// Stalled, if set, is called when the mirror in dir is so slow that a write to the registry stops waiting for
	// it. Stalled must not block.
	Stalled func(dir string, err error)
}

// ErrOlder reports that the registry is older than its mirror. The registry's directory may have been replaced
// with a stale copy.
var ErrOlder = journal.ErrOlder

// mirroring holds the registry's current mirror and its state.
type mirroring struct {
	wake chan struct{} // signals that keepMirror should run now

	mu    sync.Mutex
	now   *mirror // the current mirror, or nil
	fault error   // why the current mirror is not usable, or why none could be created

	// compared has the directories whose mirror is known to hold nothing that the registry lacks. Only Open and then
	// keepMirror use it.
	compared map[string]bool
}

// mirror is an open mirror directory. It may still be catching up with the registry.
type mirror struct {
	dir       string
	journal   *journal.Journal
	snapshots *snapshot.Store
	end       func()      // stops mirroring, and returns when no write is in progress
	verify    atomic.Bool // VerifyMirror has requested a check of the mirror's contents
}

// openMirror opens the mirror in dir. If create is set and dir has no mirror, it creates an empty one.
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
	files.Covered, files.Fail = m.snapshots.Newest, func(error) {} // Fail can be a no-op, because a failed write to the mirror also returns its error to the caller
	m.journal, err = journal.Open(files)
	return m, err
}

func (m *mirror) close() error {
	m.end()
	return m.journal.Close()
}

// mirrorCloseTimeout limits how long closeOrAbandon waits for the mirror's drive.
const mirrorCloseTimeout = time.Second

// closeOrAbandon closes a mirror. If the drive does not respond in time, it returns and lets the close continue in
// the background.
func (r *Raft) closeOrAbandon(m *mirror) {
	closed := make(chan error, 1)
	go func() { closed <- m.close() }() // ends when the drive completes its pending operations
	select {
	case err := <-closed:
		if err != nil {
			r.log.Warn("cannot close the registry mirror", "dir", m.dir, "err", err)
		}
	case <-time.After(mirrorCloseTimeout):
		r.log.Warn("the drive of the registry mirror is not responding", "dir", m.dir)
	}
}

func (r *Raft) mirrorDirs() []string {
	if r.cfg.Mirrors.Dirs == nil {
		return nil
	}
	return r.cfg.Mirrors.Dirs()
}

// isMirror reports whether dir contains a mirror. It looks only for the vote file. That file is created last and
// removed first, so a partly created or partly removed mirror does not count.
func (r *Raft) isMirror(dir string) (bool, error) {
	_, err := r.cfg.mirrorFS.Stat(filepath.Join(dir, journal.VoteName))
	if vfs.Inconclusive(err) {
		return false, err
	}
	return err == nil, nil
}

// openExistingMirror returns nil if dir has no mirror.
func (r *Raft) openExistingMirror(dir string) (*mirror, error) {
	if is, err := r.isMirror(dir); !is {
		return nil, err
	}
	m, err := r.openMirror(dir, false)
	if err != nil {
		return nil, err
	}
	return m, nil
}

// learnFromMirrors runs before Raft starts. A crash between the write to a mirror and the write to the registry
// can leave entries or a vote that only the mirror has. learnFromMirrors copies those into the registry. The first
// mirror that can be brought up to date from the registry's log becomes the current mirror.
//
// A stale copy of the registry is recognized only here, so failed reads are repeated for as long as a drive may take to
// reset. After that the registry starts without the mirror, as it does if the drive is missing.
func (r *Raft) learnFromMirrors() error {
	r.mirroring.compared = map[string]bool{}
	deadline := time.Now().Add(2 * r.cfg.Timeout)
	for _, dir := range r.mirrorDirs() {
		m, err := r.openExistingMirror(dir)
		for vfs.Inconclusive(err) && !disk.IsFull(err) && time.Now().Before(deadline) && tick.Sleep(r.ctx, r.cfg.Timeout/20) == nil {
			m, err = r.openExistingMirror(dir)
		}
		if err != nil {
			r.log.Warn("cannot open the registry mirror", "dir", dir, "err", err)
		}
		if m == nil {
			continue
		}
		if err := r.journal.CatchUpFromMirror(m.journal); err != nil {
			return errors.Join(fmt.Errorf("registry in %s, mirror in %s: %w", r.cfg.Dir, dir, err), m.close())
		}
		r.mirroring.compared[dir] = true
		if r.mirroring.now != nil || r.beginMirror(m) != nil {
			r.closeOrAbandon(m)
		}
	}
	return nil
}

// beginMirror brings m up to date and makes it the current mirror.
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
	r.mirroring.compared[m.dir] = true
	r.mirroring.mu.Lock()
	defer r.mirroring.mu.Unlock()
	if r.mirroring.fault == errBeginning { //nolint:errorlint // compare by identity: loseMirror replaces the value if the mirror has failed since
		r.mirroring.fault = nil
		r.log.Info("the registry is mirrored on a second drive", "dir", m.dir)
	}
	return nil
}

// mirrorTimeout returns how long a write to the registry waits for the mirror before it continues without the
// mirror. idle is the time since the mirror was last written.
//
// If idle exceeds a minute, the mirror's drive may be asleep. In a single-node cluster the mirror is the only
// other copy, so the write then waits long enough for the drive to spin up. That wait is still shorter than
// driveTimeout, which limits the whole write. An overloaded node waits as long, because the mirror shares its drive
// with uploads. If that drive hangs, AbandonMirror ends the wait.
func (r *Raft) mirrorTimeout(idle time.Duration) time.Duration {
	if idle > time.Minute && r.isOnlyServer() || r.busy() {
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

// loseMirror records that m has failed, if m is the current mirror. loseMirror must not block, because it may be
// called during a write to the log.
func (r *Raft) loseMirror(m *mirror, err error) {
	r.mirroring.mu.Lock()
	defer r.mirroring.mu.Unlock()
	if r.mirroring.now != m {
		return
	}
	r.mirroring.fault = err
	r.log.Warn("the registry mirror failed; the registry is now on one drive only", "dir", m.dir, "err", err)
	r.wakeMirrorWorker()
}

// wakeMirrorWorker makes keepMirror check the mirror now. It does not block.
func (r *Raft) wakeMirrorWorker() { tick.Wake(r.mirroring.wake) }

// mirrored returns the directory of the working mirror, or the reason why there is none. Both results are zero if
// no mirror is needed or no drive is available for one.
func (r *Raft) mirrored() (dir string, fault error) {
	r.mirroring.mu.Lock()
	defer r.mirroring.mu.Unlock()
	if r.mirroring.now == nil || r.mirroring.fault != nil {
		return "", r.mirroring.fault
	}
	return r.mirroring.now.dir, nil
}

// maxMirrorPause is the longest pause between two attempts to create a mirror.
const maxMirrorPause = time.Minute

// keepMirror creates, updates and removes the mirror as needed, until the registry closes.
func (r *Raft) keepMirror() {
	if r.cfg.Mirrors.Dirs == nil {
		return
	}
	backoff := tick.Backoff{First: r.cfg.MirrorInterval, Max: maxMirrorPause}
	for pause := backoff.First; ; {
		if err := r.maintainMirror(); err == nil {
			pause = backoff.First
		} else if r.ctx.Err() == nil {
			r.log.Warn("cannot mirror the registry; will retry", "again_in", pause, "err", err)
			pause = backoff.Next(pause)
		}
		select {
		case <-r.ctx.Done():
			return
		case <-r.mirroring.wake:
		case <-time.After(pause):
		}
	}
}

func (r *Raft) maintainMirror() error {
	dirs := r.mirrorDirs()
	others, votes := r.otherVoters()
	r.mirroring.mu.Lock()
	m, fault := r.mirroring.now, r.mirroring.fault
	r.mirroring.mu.Unlock()
	enough := len(others) >= 2
	if m != nil && (fault != nil || enough || !slices.Contains(dirs, m.dir)) {
		r.setMirror(nil, fault)
		r.closeOrAbandon(m)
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
		if err := r.refresh(m); err != nil {
			return err
		}
		if err := r.upgradeMirror(m); err != nil {
			return err
		}
		return r.removeSuperseded(others)
	case votes && len(others) == 0 && r.Leads():
		return r.makeMirror(dirs)
	}
	return nil
}

// removeMirrors deletes any mirrors in dirs. Callers pass the directories that are not in use, because a mirror
// there is no longer updated and would become stale.
func (r *Raft) removeMirrors(dirs []string) (err error) {
	for _, dir := range dirs {
		if is, _ := r.isMirror(dir); is { // after an error, the next call tries again
			err = errors.Join(err, r.removeMirror(dir))
		}
	}
	return err
}

// removeSuperseded is like removeMirrors, but keeps a mirror that may have entries which the registry has lost.
func (r *Raft) removeSuperseded(dirs []string) (err error) {
	for _, dir := range dirs {
		if kept := r.compareMirror(dir); kept != nil {
			err = errors.Join(err, fmt.Errorf("keeping the former mirror in %s: %w", dir, kept))
		} else {
			err = errors.Join(err, r.removeMirrors([]string{dir}))
		}
	}
	return err
}

// compareMirror returns an error if dir has a mirror that cannot be read now, or is ahead of the registry.
func (r *Raft) compareMirror(dir string) error {
	if is, _ := r.isMirror(dir); !is || r.mirroring.compared[dir] {
		return nil
	}
	m, err := r.openMirror(dir, false)
	if err != nil {
		if isDamage(err) {
			return nil
		}
		return err
	}
	defer r.closeOrAbandon(m)
	return r.checkNotOlder(m)
}

// isDamage reports whether an error from opening a mirror means that the mirror is damaged or belongs to a previous
// registry. The other causes are a disk fault, a lack of space or file descriptors, and a lock on the mirror's files.
func isDamage(err error) bool {
	return err != nil && !vfs.Inconclusive(err) && !disk.IsFull(err) && !errors.Is(err, journal.ErrInUse)
}

// checkNotOlder returns ErrOlder if m has more than the registry, and one failed write cannot explain that.
func (r *Raft) checkNotOlder(m *mirror) error {
	if claim := m.snapshots.HighestIndex(); claim > r.journal.Log.Last() {
		return fmt.Errorf("%w, which has a snapshot of entry %d", ErrOlder, claim)
	}
	_, err := r.journal.Surplus(m.journal)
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

// makeMirror starts a mirror in the first of dirs that works. It reuses an existing mirror in that directory.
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
	if isDamage(err) {
		r.log.Warn("rebuilding the registry mirror", "dir", dir, "err", err)
		if err := r.removeMirror(dir); err != nil {
			return err
		}
		m, err = r.openMirror(dir, true)
	}
	if err != nil {
		return err
	}
	if err := r.checkNotOlder(m); err != nil {
		r.closeOrAbandon(m)
		return err
	}
	// If the mirror's log ends before the registry's log begins (ErrGap), the entries in between are no longer
	// available, so copy a snapshot to the mirror first. That may have to be repeated, because the registry's log
	// can be compacted again during the copy.
	for range 3 {
		if err = r.beginMirror(m); !errors.Is(err, journal.ErrGap) {
			break
		}
		if err = m.snapshots.Mirror(r.ctx, r.snapshots); err != nil {
			break
		}
	}
	if err != nil {
		r.closeOrAbandon(m)
	}
	return err
}

// upgradeMirror converts the mirror's log to the newer format, which consists of segment files. It waits for
// cluster version 8, because until then the node may be downgraded to a release that cannot read that format.
func (r *Raft) upgradeMirror(m *mirror) error {
	if !r.Knows(Version8) {
		return nil
	}
	if err := m.journal.ConvertToSegments(r.ctx); err != nil {
		return fmt.Errorf("convert the log in %s: %w", m.dir, err)
	}
	return nil
}

// refresh copies the newest snapshot to the mirror, and removes the log entries that the mirror no longer needs.
func (r *Raft) refresh(m *mirror) error {
	if err := m.snapshots.Mirror(r.ctx, r.snapshots); err != nil {
		return fmt.Errorf("%s: %w", m.dir, err)
	}
	log, first := m.journal.Log, r.journal.Log.First()
	if to := min(m.snapshots.Oldest()+1, first); to > log.First() {
		return log.DeleteRange(log.First(), to-1)
	}
	return nil
}
