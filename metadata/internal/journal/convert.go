package journal

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// A journal is the Raft log, term and vote of one server. Its log has one of two formats: a single bbolt file, or a
// directory of preallocated files called segments (see segmentLog). Only a mirror, which is a second copy of the
// journal on another drive, uses segments. This file opens a log of either format, and converts a mirror's log from
// bbolt to segments.

// SegmentsName is the name of the directory that holds the segments. A journal that uses segments has this
// directory instead of the bbolt file named LogName.
const SegmentsName = "mirror-log"

// openFile opens the log in whichever format exists on disk. An interrupted conversion can leave both formats. In
// that case, openFile uses the segments and deletes the bbolt file.
func (cfg Config) openFile(create bool) (File, error) {
	dir, bolt := filepath.Join(cfg.Dir, SegmentsName), filepath.Join(cfg.Dir, LogName)
	if create && cfg.Segments {
		if err := cfg.FS.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
	}
	_, err := cfg.FS.Stat(dir)
	if errors.Is(err, os.ErrNotExist) {
		return cfg.OpenLog(bolt, create)
	}
	if err == nil {
		err = disk.SyncDir(cfg.FS, cfg.Dir) // the segment directory must be durable before the bbolt file is deleted
	}
	if err == nil {
		err = cfg.FS.RemoveAll(bolt)
	}
	if err == nil {
		err = cfg.FS.RemoveAll(bolt + disk.NewSuffix)
	}
	if err != nil {
		return nil, err
	}
	return openSegmentLog(cfg.FS, dir)
}

// ConvertToSegments converts the log of a mirror from bbolt to segments. It does nothing if the log already uses
// segments. Appends to j wait until the conversion has finished, so none of them is missing from the segments. No
// other goroutine may read or close the journal during the call.
func (j *Journal) ConvertToSegments(ctx context.Context) error {
	if _, done := j.log.(*segmentLog); done {
		return nil
	}
	c := j.Log
	c.writeMu.lock()
	defer c.writeMu.unlock()
	if c.broken != nil {
		return c.broken
	}
	fs, dir := c.cfg.FS, filepath.Join(c.cfg.Dir, SegmentsName)
	if err := c.copyToSegments(ctx, dir+disk.NewSuffix); err != nil {
		return errors.Join(err, fs.RemoveAll(dir+disk.NewSuffix))
	}
	if err := fs.Rename(dir+disk.NewSuffix, dir); err != nil {
		return c.markBroken(err)
	}
	segments, err := c.cfg.openFile(false)
	if err != nil {
		return c.markBroken(err)
	}
	old := j.log
	j.log, c.inner = segments, segments
	return old.Close()
}

// copyBytes is the approximate number of bytes that the conversion copies per sync.
const copyBytes = 8 << 20

func (c *Log) copyToSegments(ctx context.Context, dir string) (err error) {
	if err := c.cfg.FS.RemoveAll(dir); err != nil {
		return err
	}
	if err := c.cfg.FS.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	to, err := openSegmentLog(c.cfg.FS, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	for index := c.First(); c.has(index) && ctx.Err() == nil; {
		var batch []*raft.Log
		for size := 0; c.has(index) && size < copyBytes; index++ {
			l := new(raft.Log)
			if err := c.Read(index, l); err != nil {
				return c.checkWriteError(err)
			}
			batch, size = append(batch, l), size+entrySize(l)
		}
		if err := to.StoreLogs(batch); err != nil {
			return err
		}
	}
	return ctx.Err()
}
