package registrybackup

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

const (
	// On a shared drive, backups take at most one sharedPart-th of it.
	sharedPart = 20
	// A backup leaves one reservePart-th of a shared drive free, or maxReserve bytes if that is
	// less. That is more than the registry needs to take writes, and less than chunks leave.
	reservePart = 16
	maxReserve  = 320 << 20
)

var errNoSpace = errors.New("the drive has too little free space for a backup; set backup_dir to another drive")

// Fits reports whether so many bytes of a backup leave the registry enough space on a shared drive.
func Fits(space vfs.Space, bytes int64) bool {
	return space.Free-bytes >= min(space.Capacity/reservePart, maxReserve)
}

// sparing writes until the drive has only its reserve left.
type sparing struct {
	io.Writer
	s *Schedule
}

func (w sparing) Write(p []byte) (int, error) {
	space, err := w.s.cfg.FS.Space(w.s.cfg.Dir)
	if err == nil && !Fits(space, int64(len(p))) {
		return 0, errNoSpace
	}
	return w.Writer.Write(p)
}

// freeSpace deletes the backups that the next one would replace, because that one did not fit. The
// newest stays, and must be intact.
func (s *Schedule) freeSpace(ctx context.Context, made []time.Time) error {
	withNext, _ := s.toKeep(ctx, len(made)+1) // after an error, all backups stay, and the caller reports the full drive
	keep := max(1, withNext-1)
	if len(made) <= keep {
		return nil
	}
	if err := s.verify(ctx, s.file(made[len(made)-1])); err != nil {
		return err
	}
	return s.prune(made, keep)
}

// fitting returns how many of the newest backups may stay, and at least 1.
func (s *Schedule) fitting(made []time.Time) int {
	if !s.cfg.Shared {
		return len(made)
	}
	space, err := s.cfg.FS.Space(s.cfg.Dir)
	if err != nil {
		return len(made)
	}
	left := space.Capacity / sharedPart
	for i, at := range slices.Backward(made) {
		if info, err := s.cfg.FS.Stat(s.file(at)); err == nil {
			left -= info.Size
		}
		if left < 0 {
			return max(1, len(made)-1-i)
		}
	}
	return len(made)
}
