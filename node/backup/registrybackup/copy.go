package registrybackup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"strings"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// CopyTo makes a verified copy of one of the schedule's backups in dir, which is on a drive that holds data. It
// then deletes the other backups there, but those from before a restore only if keepEarlier is false.
func (s *Schedule) CopyTo(ctx context.Context, file, dir string, keepEarlier bool) error {
	cfg := s.cfg
	cfg.Dir = dir
	cfg.Verify = metadata.CheckBackup
	cfg.Write = func(ctx context.Context, w io.Writer) error {
		return s.read(ctx, file, func(r io.Reader) error {
			_, err := io.Copy(w, r)
			return err
		})
	}
	to := New(cfg)
	name := path.Base(file)
	isReplaced := func(other string) bool {
		return other != name && IsOwnFile(other) && (!keepEarlier || strings.HasPrefix(other, s.prefix()))
	}
	_, err := cfg.FS.Stat(path.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		err = to.addCopy(ctx, file, isReplaced)
	}
	if err != nil {
		return err
	}
	replaced, _, err := to.find(isReplaced)
	if err != nil || len(replaced) == 0 {
		return err
	}
	if err := cfg.FS.SyncDir(dir); err != nil { // the call that named the copy may have failed there
		return err
	}
	return to.removeAll(replaced)
}

func (s *Schedule) addCopy(ctx context.Context, original string, isReplaced func(name string) bool) error {
	if err := vfs.MkdirAll(s.cfg.FS, s.cfg.Dir); err != nil {
		return err
	}
	if err := s.makeSpaceFor(ctx, original, isReplaced); err != nil {
		return err
	}
	return s.add(ctx, path.Join(s.cfg.Dir, path.Base(original)), true)
}

var errNoSpaceForCopy = errors.New("the drive has too little free space")

// makeSpaceFor deletes the replaced copies first if the drive has no space for both. Otherwise a full drive would
// keep an old backup for ever. The other drives still have theirs meanwhile.
func (s *Schedule) makeSpaceFor(ctx context.Context, original string, isReplaced func(name string) bool) error {
	info, err := s.cfg.FS.Stat(original)
	if err != nil {
		return err
	}
	space, err := s.cfg.FS.Space(s.cfg.Dir)
	if err != nil || Fits(space, info.Size) {
		return err
	}
	replaced, bytes, err := s.find(isReplaced)
	if err != nil {
		return err
	}
	if !Fits(space, info.Size-bytes) {
		return errNoSpaceForCopy
	}
	if err := s.verify(ctx, original); err != nil {
		return err
	}
	return s.removeAll(replaced)
}

// find returns the files in the directory whose names match, and their total size.
func (s *Schedule) find(matches func(name string) bool) (files []string, bytes int64, err error) {
	entries, err := s.cfg.FS.ReadDir(s.cfg.Dir)
	for _, e := range entries {
		file := path.Join(s.cfg.Dir, e.Name)
		if info, err := s.cfg.FS.Stat(file); err == nil && matches(e.Name) {
			files = append(files, file)
			bytes += info.Size
		}
	}
	return files, bytes, err
}

func (s *Schedule) removeAll(files []string) (err error) {
	for _, file := range files {
		err = errors.Join(err, s.remove(file))
	}
	return err
}
