package journal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// A segment is one file of a segmentLog, which stores a Raft log. The file holds a sequence of checksummed
// records, one for each change of the log (see record.go). The file is filled with zeros before it is used.
// Writing a record then allocates no disk blocks, so syncing the record does not have to wait for the file system
// to commit metadata.
type segment struct {
	number uint64 // increases with each new segment
	// salt is a random seed for the checksums of the records. After a damaged record, scan searches the following
	// bytes for the next record, and those bytes may include data that a client chose. A client does not know the
	// salt, so its data cannot pass as a record.
	salt uint32
}

const (
	segmentSize       = 1 << 20 // in bytes; a record that is larger than this gets a segment of its own size
	segmentNameFormat = "%016x-%08x"
)

func (s segment) name() string { return fmt.Sprintf(segmentNameFormat, s.number, s.salt) }

func (s segment) next() segment { return segment{s.number + 1, rand.Uint32()} }

// listSegments returns the segments in dir, oldest first.
func listSegments(fs vfs.FS, dir string) (segments []segment, err error) {
	names, err := fs.List(dir)
	slices.Sort(names)
	for _, name := range names {
		var s segment
		if _, err := fmt.Sscanf(name, segmentNameFormat, &s.number, &s.salt); err == nil && s.name() == name {
			segments = append(segments, s)
		}
	}
	return segments, err
}

// create durably creates the segment's file, `size` bytes long and filled with zeros, and returns it open for
// writing.
func (s segment) create(fs vfs.FS, dir string, size int) (vfs.File, error) {
	path := filepath.Join(dir, s.name())
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	if _, err = f.Write(make([]byte, size)); err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = disk.SyncDir(fs, dir)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close(), fs.Remove(path))
	}
	return f, nil
}

// read returns the contents of the segment's file. On a read error, it also returns the bytes that it read before
// the error.
func (s segment) read(fs vfs.FS, dir string) ([]byte, error) {
	f, err := fs.Open(filepath.Join(dir, s.name()))
	if err != nil {
		return nil, err
	}
	content := bytes.NewBuffer(make([]byte, 0, segmentSize+bytes.MinRead))
	_, err = content.ReadFrom(f)
	return content.Bytes(), errors.Join(err, f.Close())
}

// scan calls visit for every intact record, including records that follow a damaged record.
//
// The result `size` is the file offset up to which the segment may be filled with records, which is normally the
// file size. If a torn (partly written) record follows the last intact record, scan returns a size of 0, so that
// nothing more is written to this segment. A torn record must not be overwritten. If the new write had similar
// data and were torn too, the remains of the two writes could combine into a valid record.
func (s segment) scan(fs vfs.FS, dir string, visit func(r record, offset int)) (size int, err error) {
	b, err := s.read(fs, dir)
	end := 0
	for offset := 0; offset < len(b); {
		if r, ok := decodeRecord(b[offset:], s.salt); ok {
			visit(r, offset)
			offset += r.size()
			end = min(offset, len(b))
		} else {
			offset += blockSize
		}
	}
	if bytes.HasPrefix(b[end:], []byte(recordMagic)) {
		return 0, err
	}
	return len(b), err
}
