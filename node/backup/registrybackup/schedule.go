package registrybackup

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// Config says which backups to keep. Every field but LiveInterval, LiveKeep, Shared, Check and Needed is required.
type Config struct {
	FS      vfs.FS
	Dir     string // made if absent
	Node    string
	Cluster layout.ClusterID

	Interval time.Duration // at least MinInterval
	Keep     int           // at least 1

	// LiveInterval and LiveKeep, if set, replace Interval and Keep.
	LiveInterval tunable.Duration
	LiveKeep     tunable.Value[int]

	// Write writes a backup. An error that wraps metadata.ErrUnavailable is no fault of the
	// backups, and is tried again soon. Verify returns nil if it reads a sound backup.
	Write  func(context.Context, io.Writer) error
	Verify func(io.Reader) error

	// Shared says that Dir is on a drive that holds data too. Old backups are then deleted until
	// all take at most 5% of the drive, or only the newest is left, and none is written into the
	// free space that the registry needs.
	Shared bool

	// Check runs before Dir is used, and returns an error if its drive is not mounted. If it reports
	// that the node uses that drive, no backup is written into the free space that the registry needs.
	Check func() (shared bool, err error)

	// Needed reports whether backups are to be made now. Nil: always.
	Needed func() bool

	Now    func() time.Time
	Logger *slog.Logger
}

const (
	// MinInterval is the resolution of the time in a backup's name.
	MinInterval = time.Second
	// firstRetry is the pause after a failure. It doubles with each further one.
	firstRetry = 2 * time.Second
	// longestPause bounds every pause, so that a repaired or emptied directory is noticed.
	longestPause = 15 * time.Minute
	// neededInterval is how often Config.Needed is asked while it says no.
	neededInterval = 20 * time.Second
	// maxOverdue is how long a backup may be due, or in progress, before it is reported as overdue.
	maxOverdue = time.Hour
)

// State is how the backups of a node are.
type State struct {
	Dir   string
	File  string    // the newest; "" if there is none
	Made  time.Time // when that was begun
	Fault error     // of the last attempt
	Old   bool      // the last attempt failed, or a backup is overdue
}

// Schedule makes a backup whenever the newest one in the directory is an interval old. So a
// restart neither skips a backup nor adds one.
type Schedule struct {
	cfg Config

	writing sync.Mutex // held by backUp

	mu     sync.Mutex
	began  time.Time // since when backups are needed
	newest time.Time
	fault  error
}

// New returns a Schedule that does nothing before Run.
func New(cfg Config) *Schedule {
	cfg.Dir = path.Clean(cfg.Dir)
	return &Schedule{cfg: cfg, began: cfg.Now()}
}

// State does not touch the directory, which may hang.
func (s *Schedule) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Now()
	overdue := min(now.Sub(s.newest.Add(s.interval().Get())), now.Sub(s.began))
	state := State{Dir: s.cfg.Dir, Made: s.newest, Fault: s.fault, Old: s.fault != nil || overdue > maxOverdue}
	if !s.newest.IsZero() {
		state.File = s.file(s.newest)
	}
	return state
}

// Run makes backups until ctx ends. No failure of a backup ends it.
func (s *Schedule) Run(ctx context.Context) error {
	for retry := firstRetry; ; {
		newInterval, newKeep := s.interval().Changed(), s.keep().Changed()
		backoff := tick.Backoff{First: firstRetry, Max: min(longestPause, s.interval().Get())}
		pause := firstRetry
		switch err := s.round(ctx); {
		case errors.Is(err, errNotNeeded):
			pause = neededInterval
		case ctx.Err() != nil, errors.Is(err, metadata.ErrUnavailable):
		case err != nil:
			s.setFault(err)
			s.cfg.Logger.Warn("scheduled registry backup failed; retrying", "dir", s.cfg.Dir, "err", err)
			pause, retry = retry, backoff.Next(retry)
		default:
			s.setFault(nil)
			pause, retry = s.State().Made.Add(s.interval().Get()).Sub(s.cfg.Now()), firstRetry
		}
		select {
		case <-ctx.Done():
		case <-newInterval:
		case <-newKeep:
		case <-time.After(min(pause, longestPause)):
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

var errNotNeeded = errors.New("no backup is needed")

// BackUpNow makes a backup even if none is due, and returns its file.
func (s *Schedule) BackUpNow(ctx context.Context) (file string, err error) {
	if err := s.backUp(ctx, tunable.Fixed[time.Duration](0)); err != nil {
		return "", err
	}
	return s.State().File, nil
}

// round makes a backup if one is due.
func (s *Schedule) round(ctx context.Context) error { return s.backUp(ctx, s.interval()) }

// backUp makes a backup if the newest is at least maxAge old, and then deletes those that are too many.
func (s *Schedule) backUp(ctx context.Context, maxAge tunable.Duration) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	now := s.cfg.Now()
	if s.cfg.Needed != nil && !s.cfg.Needed() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.began, s.fault = now, nil
		return errNotNeeded
	}
	shared, err := s.isShared()
	if err != nil {
		return err
	}
	made, err := s.list(now)
	if err != nil {
		return err
	}
	s.setNewest(made)
	due, err := isDue(ctx, made, now, maxAge)
	if err != nil {
		return err
	}
	if due {
		if err := s.add(ctx, s.file(now), shared); vfs.IsFull(err) || errors.Is(err, errNoSpace) {
			return errors.Join(err, s.freeSpace(ctx, made))
		} else if err != nil {
			return err
		}
		made = append(made, now.UTC().Truncate(MinInterval))
		made = slices.CompactFunc(made, time.Time.Equal) // it has replaced one of the same second
		s.setNewest(made)
		s.cfg.Logger.Info("backed up the registry", "file", s.file(now), "took", s.cfg.Now().Sub(now))
	}
	keep, err := s.toKeep(ctx, len(made))
	if err != nil {
		return err
	}
	return s.prune(made, min(keep, s.fitting(made)))
}

// isShared reports whether the directory is on a drive that holds data. It fails if that drive is not mounted.
func (s *Schedule) isShared() (bool, error) {
	if s.cfg.Check == nil {
		return s.cfg.Shared, nil
	}
	used, err := s.cfg.Check()
	return s.cfg.Shared || used, err
}

// isDue reports whether the newest backup is at least maxAge old. It confirms maxAge, because a new backup replaces an old one.
func isDue(ctx context.Context, made []time.Time, now time.Time, maxAge tunable.Duration) (bool, error) {
	if len(made) == 0 {
		return true, nil
	}
	age := now.Sub(made[len(made)-1])
	if age < maxAge.Get() {
		return false, nil
	}
	confirmed, err := maxAge.Confirmed(ctx)
	return err == nil && age >= confirmed, err
}

// toKeep returns how many of so many backups to keep. If it cannot confirm the setting, that is all of them.
func (s *Schedule) toKeep(ctx context.Context, count int) (int, error) {
	if count <= s.keep().Get() {
		return count, nil
	}
	keep, err := s.keep().Confirmed(ctx)
	if err != nil {
		return count, err
	}
	return keep, nil
}

func (s *Schedule) interval() tunable.Duration { return s.cfg.LiveInterval.Or(s.cfg.Interval) }
func (s *Schedule) keep() tunable.Value[int]   { return s.cfg.LiveKeep.Or(s.cfg.Keep) }

func (s *Schedule) setNewest(made []time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest = (time.Time{}); len(made) > 0 {
		s.newest = made[len(made)-1]
	}
}

func (s *Schedule) setFault(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = err
}
