package journal

import (
	"context"
	"errors"
	"maps"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// This file checks an open journal for lost or corrupt files. A journal consists of the Raft log and two files of
// one disk sector each: the vote, and the witness, which records how far the log has advanced. The log is either a
// bbolt file (boltLog), or a directory of files called segments (segmentLog). A segment holds checksummed records,
// one for each change of the log.

// Present returns an error if one of the files that the journal writes to has been deleted. It only calls Stat,
// which the kernel normally serves from its cache without accessing the drive.
func (j *Journal) Present() (err error) {
	cfg, log := j.Log.cfg, ""
	switch l := j.log.(type) {
	case *boltLog:
		log = LogName
	case *segmentLog:
		log = filepath.Join(SegmentsName, l.tailName())
	}
	for _, name := range []string{VoteName, WitnessName, log} {
		_, errStat := cfg.FS.Stat(filepath.Join(cfg.Dir, name))
		err = errors.Join(err, errStat)
	}
	return err
}

// tailName returns the file name of the segment that is being written, or "" if the log has no record yet.
func (l *segmentLog) tailName() string {
	l.mu.lock()
	defer l.mu.unlock()
	if l.tail.file == nil {
		return ""
	}
	return l.tail.segment.name()
}

// Verify reads the whole journal from disk and verifies its checksums. Other goroutines may append entries during
// the call, but must not remove any.
func (j *Journal) Verify(ctx context.Context) error {
	if err := j.verifySectors(); err != nil {
		return err
	}
	if l, ok := j.log.(*segmentLog); ok {
		return l.verify(ctx)
	}
	for index, last := max(j.Log.First(), 1), j.Log.Last(); index <= last && ctx.Err() == nil; index++ {
		j.Log.writeMu.lock()
		err := j.Log.Read(index, new(raft.Log))
		j.Log.writeMu.unlock()
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (j *Journal) verifySectors() error {
	j.Log.writeMu.lock()
	defer j.Log.writeMu.unlock()
	j.Votes.writeMu.lock()
	defer j.Votes.writeMu.unlock()
	_, err := ReadSummary(j.Log.cfg.FS, j.Log.cfg.Dir)
	return err
}

// verify checks that every entry is in an intact record at its expected location, so that reopening the log would
// find the entry. verify does not block appends while it reads.
func (l *segmentLog) verify(ctx context.Context) error {
	l.mu.lock()
	missing := maps.Clone(l.locations)
	l.mu.unlock()
	segments, err := listSegments(l.fs, l.dir)
	if err != nil {
		return err
	}
	for _, s := range segments {
		_, err := s.scan(l.fs, l.dir, func(r record, offset int) {
			offset += recordHeaderSize
			for _, entry := range r.entries {
				if missing[entry.Index] == (location{s, offset}) {
					delete(missing, entry.Index)
				}
				offset += entrySize(entry)
			}
		})
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	if len(missing) > 0 {
		return disk.Damagef("log", "unreadable entries: %d", len(missing))
	}
	return nil
}
