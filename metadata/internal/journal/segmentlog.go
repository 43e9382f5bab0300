package journal

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	osfs "github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// segmentLog is a Raft log store for a mirror, which is a second copy of the server's Raft state on another drive.
// It keeps the entries in a directory of preallocated files, called segments. Each append or removal is written as
// one checksummed record (see record.go), and costs one write and one sync. Every record states the log's first
// and last index after that change, so the newest intact record determines which entries are in the log.
//
// When the log is opened, segmentLog skips unreadable records. Such a record is harmless if a crash interrupted
// its write, but is damage if the write had completed. The type Log, which wraps segmentLog, tells the two cases
// apart. It reports damage if an entry between the log's first and last index is missing. It also reports damage
// if the log ends before the index in the witness, a separate file that stores the log's last index (see
// witness.go).
type segmentLog struct {
	fs   vfs.FS
	dir  string
	lock vfs.File

	mu          chanMutex // guards all following fields
	first, last uint64
	locations   map[uint64]location // keyed by log index
	newest      segment             // the segment with the highest number
	tail        tail

	// The contents of the most recently read segment. Whole segments are cached because entries are read in order,
	// and small reads are slow on FUSE file systems.
	cached        []byte
	cachedSegment segment
}

// location is the position of an entry in a segment.
type location struct {
	segment segment
	offset  int
}

// tail is the position at which the next record is written. size is the offset up to which the segment may be
// filled; a record that would end beyond it goes to a new segment. A tail is the zero value until the log has a
// record.
type tail struct {
	segment      segment
	file         vfs.File
	offset, size int
}

// ErrInUse reports that the mirror's directory is locked because the mirror is still open, for example because a
// write to it is blocked.
var ErrInUse = errors.New("the mirror is in use")

// openSegmentLog opens the log in dir. An empty directory is an empty log.
func openSegmentLog(fs vfs.FS, dir string) (File, error) {
	lock, err := fs.OpenDir(dir)
	if err != nil {
		return nil, err
	}
	l := &segmentLog{fs: fs, dir: dir, lock: lock, mu: newChanMutex(), locations: map[uint64]location{}}
	if err = l.flock(osfs.TryLock); err == nil {
		err = l.replay()
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// flock locks or unlocks the directory by passing its file descriptor to the function `change`. vfs.FS.Lock is not
// used because it holds a process-wide mutex during its I/O, so one hung drive would block locking on all others.
func (l *segmentLog) flock(change func(fd uintptr) error) error {
	if l.lock.Fd() == vfs.InvalidFd { // an in-memory file system has no file descriptors
		return nil
	}
	err := change(l.lock.Fd())
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrInUse
	}
	return err
}

// replay reads all segments to find the entries and the position for the next record.
func (l *segmentLog) replay() error {
	segments, err := listSegments(l.fs, l.dir)
	if err != nil {
		return err
	}
	var latest *record
	for _, s := range segments {
		size, err := s.scan(l.fs, l.dir, func(r record, offset int) {
			latest, l.tail = &r, tail{segment: s, offset: offset}
			l.apply(r)
		})
		if err != nil {
			return err
		}
		if l.newest = s; l.tail.segment == s {
			l.tail.size = size
		}
	}
	if latest == nil {
		return nil
	}
	if l.tail.file, err = l.fs.OpenReadWrite(filepath.Join(l.dir, l.tail.segment.name()), vfs.WriteCategoryUnspecified); err != nil {
		return err
	}
	// Rewrite and sync the latest record. If its sync failed, or the process was killed before the sync, the
	// record may exist only in the page cache.
	return l.write(*latest)
}

// apply updates first, last and locations for the record r, which is stored at l.tail.
func (l *segmentLog) apply(r record) {
	l.first, l.last = r.first, r.last
	if len(r.entries) == 0 {
		maps.DeleteFunc(l.locations, func(index uint64, _ location) bool { return index < r.first || index > r.last })
	}
	offset := l.tail.offset + recordHeaderSize
	for _, entry := range r.entries {
		l.locations[entry.Index] = location{l.tail.segment, offset}
		offset += entrySize(entry)
	}
}

// write writes and syncs r at l.tail, and advances the tail.
func (l *segmentLog) write(r record) error {
	l.cached = nil
	_, err := l.tail.file.WriteAt(r.encode(l.tail.segment.salt), int64(l.tail.offset))
	if err == nil {
		err = l.tail.file.SyncData()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errInDoubt, err)
	}
	l.apply(r)
	l.tail.offset += r.size()
	return nil
}

// add appends r. If r does not fit into the current segment, add starts a new segment.
func (l *segmentLog) add(r record) error {
	if l.tail.offset+r.size() > l.tail.size {
		l.newest = l.newest.next()
		size := max(segmentSize, r.size())
		f, err := l.newest.create(l.fs, l.dir, size)
		if err != nil {
			return err
		}
		full := l.tail
		l.tail = tail{segment: l.newest, file: f, size: size}
		if err := full.close(); err != nil {
			return err
		}
	}
	return l.write(r)
}

func (t tail) close() error {
	if t.file == nil {
		return nil
	}
	return t.file.Close()
}

// StoreLog implements raft.LogStore.
func (l *segmentLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. Unless the log is empty, the first new entry must directly follow the log's
// last entry.
func (l *segmentLog) StoreLogs(entries []*raft.Log) error {
	l.mu.lock()
	defer l.mu.unlock()
	r := record{first: l.first, last: entries[len(entries)-1].Index, entries: entries}
	if r.first == 0 {
		r.first = entries[0].Index
	}
	return l.add(r)
}

// DeleteRange implements raft.LogStore. The range must include one end of the log.
func (l *segmentLog) DeleteRange(from, to uint64) error {
	l.mu.lock()
	defer l.mu.unlock()
	var r record
	if from > l.first {
		r = record{first: l.first, last: from - 1}
	} else if to < l.last {
		r = record{first: to + 1, last: l.last}
	}
	if err := l.add(r); err != nil {
		return err
	}
	if err := l.removeUnused(); err != nil {
		// The record of the removal is already on disk, so the log has changed. Return errInDoubt, because callers
		// would take a plain error to mean that the log is unchanged.
		return fmt.Errorf("%w: %w", errInDoubt, err)
	}
	return nil
}

// removeUnused deletes the segments that precede the segment of the log's first entry. The directory needs no
// sync. If a deleted segment reappears after a crash, its entries are ignored, because later records say that they
// were removed.
func (l *segmentLog) removeUnused() error {
	oldest := l.tail.segment
	if l.first > 0 {
		oldest = l.locations[l.first].segment
	}
	segments, err := listSegments(l.fs, l.dir)
	for _, s := range segments {
		if err == nil && s.number < oldest.number {
			err = l.fs.Remove(filepath.Join(l.dir, s.name()))
		}
	}
	return err
}

// GetLog implements raft.LogStore.
func (l *segmentLog) GetLog(index uint64, entry *raft.Log) error {
	l.mu.lock()
	defer l.mu.unlock()
	at, ok := l.locations[index]
	if !ok {
		return raft.ErrLogNotFound
	}
	if l.cached == nil || l.cachedSegment != at.segment {
		b, err := at.segment.read(l.fs, l.dir)
		if err != nil {
			return err
		}
		l.cached, l.cachedSegment = b, at.segment
	}
	if *entry, ok = decodeEntry(l.cached[min(at.offset, len(l.cached)):]); !ok {
		return disk.Damagef("log", "entry %d is truncated", index)
	}
	return nil
}

// FirstIndex implements raft.LogStore.
func (l *segmentLog) FirstIndex() (uint64, error) {
	l.mu.lock()
	defer l.mu.unlock()
	return l.first, nil
}

// LastIndex implements raft.LogStore.
func (l *segmentLog) LastIndex() (uint64, error) {
	l.mu.lock()
	defer l.mu.unlock()
	return l.last, nil
}

// Close releases the directory.
func (l *segmentLog) Close() error {
	l.mu.lock()
	defer l.mu.unlock()
	return errors.Join(l.tail.close(), l.flock(osfs.Unlock), l.lock.Close())
}
