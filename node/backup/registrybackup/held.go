package registrybackup

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

const (
	// heldPrefix begins the name of the backup from the start of an upgrade hold, and so hides it from list and prune.
	heldPrefix = "before-upgrade-"
	// heldInterval is how often KeepWhileHeld looks at the hold.
	heldInterval = 2 * time.Second
)

// KeepWhileHeld makes one backup for each hold of the cluster version, until ctx ends. When the hold has ended, that backup
// becomes one of the schedule's, and is deleted in its turn. It uses the directory only after a change of the hold.
func (s *Schedule) KeepWhileHeld(ctx context.Context, held func() bool) error {
	backoff := tick.Backoff{First: heldInterval, Max: longestPause}
	var followed *bool
	for pause := heldInterval; ; {
		if now := held(); followed == nil || *followed != now {
			switch err := s.followHold(ctx, now); {
			case err == nil:
				followed, pause = &now, heldInterval
			case ctx.Err() == nil && !errors.Is(err, metadata.ErrUnavailable):
				s.cfg.Logger.Warn("cannot keep a registry backup for the upgrade; retrying", "dir", s.cfg.Dir, "err", err)
				pause = backoff.Next(pause)
			}
		}
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}

func (s *Schedule) followHold(ctx context.Context, held bool) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	kept, _, err := s.find(func(name string) bool { return strings.HasPrefix(name, heldPrefix+s.prefix()) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !held {
		for _, file := range kept {
			if err := s.cfg.FS.Rename(file, path.Join(s.cfg.Dir, strings.TrimPrefix(path.Base(file), heldPrefix))); err != nil {
				return err
			}
		}
		return nil
	}
	if len(kept) > 0 {
		return nil
	}
	shared, err := s.isShared()
	if err != nil {
		return err
	}
	if err := vfs.MkdirAll(s.cfg.FS, s.cfg.Dir); err != nil {
		return err
	}
	file := path.Join(s.cfg.Dir, heldPrefix+path.Base(s.file(s.cfg.Now())))
	if err := s.add(ctx, file, shared); err != nil {
		return err
	}
	s.cfg.Logger.Info("backed up the registry for the upgrade", "file", file)
	return nil
}
