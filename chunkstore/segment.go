package chunkstore

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// A segment is a file to which chunks are appended. Offsets and lengths in it are counted in units of 4 KiB. Each
// chunk ends with a record, which holds its last blocks and its header. doc.go describes the format.
//
// A segment grows while a lane, one of the store's streams of appends, writes to it. During that time it gets
// interim footers, each of which lists the records since the previous one. Then the segment is sealed with a final
// footer that lists all its records. A sealed segment no longer changes, except that holes are punched where
// deleted chunks were.

// Constants of the on-disk format.
const (
	segmentMagic  = "PSSG"
	segmentSuffix = ".segment"
)

// segmentHeader is stored at the start of a segment. A second copy is at the end of the segment's first unit.
type segmentHeader struct {
	number uint32
	// salt is a random value. It is an input to the checksums of record headers and footers, so that data from
	// another segment fails verification.
	salt  uint64
	store layout.DriveID
}

func (h segmentHeader) encode() []byte {
	b := make([]byte, headerSize)
	copy(b, segmentMagic)
	b[4] = formatVersion
	binary.LittleEndian.PutUint32(b[8:], h.number)
	binary.LittleEndian.PutUint64(b[16:], h.salt)
	copy(b[24:], h.store[:])
	binary.LittleEndian.PutUint32(b[60:], checksum(b[:60]))
	return b
}

func parseSegmentHeader(b []byte) (segmentHeader, error) {
	switch {
	case len(b) != headerSize || string(b[:4]) != segmentMagic:
		return segmentHeader{}, fmt.Errorf("no segment header: %w", ErrCorrupt)
	case checksum(b[:60]) != binary.LittleEndian.Uint32(b[60:]):
		return segmentHeader{}, fmt.Errorf("checksum of the segment header: %w", ErrCorrupt)
	case b[4] != formatVersion:
		return segmentHeader{}, fmt.Errorf("segment format %d, but this release reads format %d: %w", b[4], formatVersion, ErrUnavailable)
	}
	h := segmentHeader{
		number: binary.LittleEndian.Uint32(b[8:]),
		salt:   binary.LittleEndian.Uint64(b[16:]),
		store:  layout.DriveID(b[24:40]),
	}
	if [headerSize]byte(h.encode()) != [headerSize]byte(b) {
		return segmentHeader{}, fmt.Errorf("segment header has an unknown layout: %w", ErrCorrupt)
	}
	return h, nil
}

func segmentName(number uint32) string { return fmt.Sprintf("%08x%s", number, segmentSuffix) }

// parseSegmentName returns the segment number in a file name, and reports whether the name is that of a segment.
func parseSegmentName(name string) (uint32, bool) {
	n, err := strconv.ParseUint(strings.TrimSuffix(name, segmentSuffix), 16, 32)
	return uint32(n), err == nil && segmentName(uint32(n)) == name
}

// segment is the in-memory state of one segment file.
type segment struct {
	segmentHeader
	files *openFiles
	fs    vfs.FS
	path  string

	// users counts the references to a growing segment: one for its lane, and one for each writer with uncommitted
	// data in it. Disk.release seals the segment when the count reaches zero.
	users atomic.Int32

	// These fields are guarded by the lane's lock while the segment grows, and are constant once it is sealed.
	next           uint32 // the first free unit; in a sealed segment, the start of the footer
	interimEnd     uint32 // the unit after the last interim footer
	interimRecords int    // the interim footers written so far cover records[:interimRecords]
	allocated      uint32 // number of units that have been preallocated
	// zeroed is the unit up to which the file has been filled with zeros in advance. Data that overwrites those
	// zeros is cheaper to sync than data in space that was never written. See appender.zeroAhead.
	zeroed uint32

	writer vfs.File // nil once sealed

	// stamp holds the size and modification time that the file had when its header and footer were last known to
	// be intact. It is the zero value if they are not known to be intact. Once the store is open, only the
	// goroutine that writes the index file (Disk.saver) uses it.
	stamp fileStamp

	// Guarded by Disk.mu.
	live       int64            // units that committed chunks occupy
	records    []layout.ChunkID // chunks that were committed to this segment; nil once it is sealed
	sealed     bool
	kept       bool // the segment may hold data of unread records; see unread.go
	compaction segmentCompaction
	unpunched  []extent // deleted records whose holes have not been punched yet

	mu     sync.Mutex
	reader vfs.File // opened for buffered reads on first use; nil while closed
	// readers is the number of acquire calls without a matching release. While it is positive, the file in the
	// field `reader` stays open, even if the segment is deleted.
	readers int
	gone    bool // remove has been called
}

// newSegment creates a segment file, writes its header, and syncs the file and its directory.
func (d *Disk) newSegment(number uint32) (*segment, error) {
	s := d.segment(number)
	var salt [8]byte
	rand.Read(salt[:])
	s.salt = binary.LittleEndian.Uint64(salt[:])
	f, err := d.fs.Create(s.path, d.mode())
	if err != nil {
		return nil, err
	}
	b := vfs.AlignedBuffer(unitSize)
	copy(b, s.encode())
	copy(b[unitSize-headerSize:], s.encode())
	_, err = f.WriteAt(b, 0)
	if err == nil {
		if err = f.Sync(); err != nil {
			err = d.repeatableSyncError(err)
		}
	}
	if err == nil {
		err = d.syncDir(path.Dir(s.path))
	}
	if err != nil {
		return nil, errors.Join(err, f.Close(), d.fs.Remove(s.path))
	}
	s.writer, s.next, s.interimEnd = f, 1, 1
	d.noteSegmentChanges(1)
	return s, nil
}

// segment returns a new segment value for the given number. It does no I/O.
func (d *Disk) segment(number uint32) *segment {
	return &segment{
		segmentHeader: segmentHeader{number: number, store: d.id},
		files:         &d.files,
		fs:            d.fs,
		path:          path.Join(d.segmentsDir(), segmentName(number)),
	}
}

// acquire registers a reader of the segment. Once the segment's file has been opened, it stays open until the
// matching release, and so stays readable even if the segment is deleted.
func (s *segment) acquire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers++
}

func (s *segment) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readers--; s.readers == 0 && (s.gone || s.files.overLimit()) {
		// a close error cannot mean lost data, because this file handle is used only to read and to punch holes
		_ = s.closeReader()
	}
}

// inUse reports whether the segment has been acquired and not yet released.
func (s *segment) inUse() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.readers > 0
}

// bodyUnits returns the length in units of a segment that no longer grows, without its header and footer.
func (s *segment) bodyUnits() int64 { return max(0, int64(s.next)-1) }

// remove marks the segment as deleted, so that its open file is closed once there are no readers. It does not
// delete the file.
func (s *segment) remove() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gone = true; s.readers == 0 {
		// a close error cannot mean lost data, because this file handle is used only to read and to punch holes
		_ = s.closeReader()
	}
}

func (s *segment) closeReader() (err error) {
	if s.reader != nil {
		err = s.reader.Close()
		s.reader = nil
		s.files.count.Add(-1)
	}
	return err
}

// file returns the segment's file for reading, and opens it if necessary. If possible, the file is opened for
// writing too, so that holes can be punched in it.
func (s *segment) file() (vfs.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reader == nil {
		f, err := s.fs.OpenWrite(s.path)
		if err != nil {
			f, err = s.fs.Open(s.path)
		}
		if err != nil {
			return nil, err
		}
		s.reader = f
		s.files.count.Add(1)
	}
	return s.reader, nil
}

// openFiles counts the segments of a store that are open for reading. While the count exceeds the limit, a
// segment's file is closed as soon as its last reader releases it.
type openFiles struct {
	limit int64
	count atomic.Int64
}

// maxOpenFiles is the default of DiskConfig.OpenSegments. That many full segments hold 256 GiB.
const maxOpenFiles = 1024

func (f *openFiles) overLimit() bool { return f.count.Load() > f.limit }

// readAt fills b from the given offset. If the file ends too early, the error wraps ErrCorrupt.
func (s *segment) readAt(b []byte, offset int64) error {
	f, err := s.file()
	if err != nil {
		return readError(err, s.path, offset, len(b))
	}
	n, err := f.ReadAt(b, offset)
	switch {
	case n == len(b):
		return nil
	case err == nil || errors.Is(err, io.EOF):
		return fmt.Errorf("segment %s ends at %d: %w", segmentName(s.number), offset+int64(n), ErrCorrupt)
	}
	return readError(err, s.path, offset, len(b))
}

// close closes the segment's open files.
func (s *segment) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.closeReader()
	if s.writer != nil {
		err = errors.Join(err, s.writer.Close())
		s.writer = nil
	}
	return err
}
