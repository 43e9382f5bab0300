// Package registrybackup keeps the latest registry backups in a directory.
//
// These invariants hold through any crash:
//
//   - A file gets its final name only after it was synced, read back and verified.
//   - An old backup is deleted only after a newer one is durable.
//   - Only this node's backups of this cluster are deleted. Nodes can share a directory, and a
//     restored cluster keeps the backups from before the restore.
//
// The last two apply to the schedule's own directory. Schedule.CopyTo describes the copies on other drives.
package registrybackup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

const (
	// nameEnd is the layout of the time in a name, and of what follows it. Names sort by age.
	nameEnd = "20060102T150405Z.backup"
	// bufferSize is how much is written at a time.
	bufferSize = 256 << 10
)

var ownFile = regexp.MustCompile(`^(` + heldPrefix + `)?registry-.+-(\d{8}T\d{6}Z\.backup|partial)$`)

// IsOwnFile reports whether a Schedule of any node may create a file of this name.
func IsOwnFile(name string) bool { return ownFile.MatchString(name) }

func (s *Schedule) prefix() string {
	return fmt.Sprintf("registry-%s-%s-", url.QueryEscape(s.cfg.Node), s.cfg.Cluster)
}

func (s *Schedule) file(made time.Time) string {
	return path.Join(s.cfg.Dir, s.prefix()+made.UTC().Format(nameEnd))
}

// list returns when this node made the backups that are there, oldest first. It leaves out
// those of the future: what a wrong clock named must neither put off nor push out a backup.
func (s *Schedule) list(now time.Time) (made []time.Time, err error) {
	if err := vfs.MkdirAll(s.cfg.FS, s.cfg.Dir); err != nil {
		return nil, err
	}
	return s.madeUntil(now)
}

// Made returns the times of the backups that count toward Config.Keep, oldest first. It changes nothing.
func (s *Schedule) Made() ([]time.Time, error) {
	made, err := s.madeUntil(s.cfg.Now())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return made, err
}

func (s *Schedule) madeUntil(now time.Time) (made []time.Time, err error) {
	entries, err := s.cfg.FS.ReadDir(s.cfg.Dir)
	for _, e := range entries {
		end, ours := strings.CutPrefix(e.Name, s.prefix())
		if at, err := time.Parse(nameEnd, end); ours && err == nil && !e.Dir && !at.After(now) {
			made = append(made, at)
		}
	}
	return made, err
}

// add makes one backup.
func (s *Schedule) add(ctx context.Context, file string, shared bool) error {
	partial := path.Join(s.cfg.Dir, s.prefix()+"partial")
	if err := s.remove(partial); err != nil { // a crash may have left one
		return err
	}
	err := s.write(ctx, partial, shared)
	if err == nil {
		err = s.verify(ctx, partial)
	}
	if err == nil {
		err = s.cfg.FS.Rename(partial, file)
	}
	if err != nil {
		return errors.Join(err, s.remove(partial))
	}
	return s.cfg.FS.SyncDir(s.cfg.Dir)
}

func (s *Schedule) write(ctx context.Context, file string, shared bool) (err error) {
	f, err := s.cfg.FS.Create(file, vfs.Buffered)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var out io.Writer = io.NewOffsetWriter(f, 0)
	if shared {
		out = sparing{out, s}
	}
	w := bufio.NewWriterSize(out, bufferSize)
	if err := s.cfg.Write(ctx, w); err != nil {
		return err
	}
	if err := w.Flush(); err != nil {
		return err
	}
	return f.Sync()
}

func (s *Schedule) verify(ctx context.Context, file string) error {
	if err := s.read(ctx, file, s.cfg.Verify); err != nil {
		return fmt.Errorf("verify %s: %w", file, err)
	}
	return nil
}

func (s *Schedule) read(ctx context.Context, file string, use func(io.Reader) error) error {
	f, err := s.cfg.FS.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	defer context.AfterFunc(ctx, func() { _ = f.Close() })() // a node that stops does not read on
	size, err := f.Size()
	if err != nil {
		return err
	}
	return use(io.NewSectionReader(f, 0, size))
}

// prune deletes the oldest backups beyond those to keep.
func (s *Schedule) prune(made []time.Time, keep int) error {
	if len(made) <= keep {
		return nil
	}
	if err := s.cfg.FS.SyncDir(s.cfg.Dir); err != nil { // the round that named the newest may have failed there
		return err
	}
	for _, at := range made[:len(made)-keep] {
		if err := s.remove(s.file(at)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Schedule) remove(file string) error {
	if err := s.cfg.FS.Remove(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
