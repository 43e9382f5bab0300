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

// A segment is a file of records. It is filled with zeros before it is used, so that syncing a
// record does not have to wait for the file system's journal.
type segment struct {
	number uint64 // orders the segments
	salt   uint32 // random, so that client data inside a torn record cannot pass for a record
}

const (
	segmentSize       = 1 << 20 // unless one record needs more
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

// create makes the segment's file durable and returns it.
func (s segment) create(fs vfs.FS, dir string, size int) (vfs.File, error) {
	path := filepath.Join(dir, s.name())
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	if _, err = f.Write(make([]byte, size)); err == nil {
		err = errors.Join(f.Sync(), disk.SyncDir(fs, dir))
	}
	if err != nil {
		return nil, errors.Join(err, f.Close(), fs.Remove(path))
	}
	return f, nil
}

// read returns the content of the file, or as much as it got before an error.
func (s segment) read(fs vfs.FS, dir string) ([]byte, error) {
	f, err := fs.Open(filepath.Join(dir, s.name()))
	if err != nil {
		return nil, err
	}
	content := bytes.NewBuffer(make([]byte, 0, segmentSize+bytes.MinRead))
	_, err = content.ReadFrom(f)
	return content.Bytes(), errors.Join(err, f.Close())
}

// scan visits every intact record, including those that follow a damaged one, and returns the
// size up to which records may be added. That is 0 after a torn record: a later write that is torn
// too could complete it, if their data is similar.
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
