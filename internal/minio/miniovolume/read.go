package miniovolume

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/s2"
)

// Read returns length bytes of a version that this volume returned, starting at offset. The range must
// be within the version, or the error is ErrRange. Other errors, also those of the reader, are an
// *UnreadableError. The reader holds one open file and one block, and for compressed data two more.
func (v *Volume) Read(version Version, offset, length int64) (io.ReadCloser, error) {
	switch {
	case version.Unreadable != nil:
		return nil, version.Unreadable
	case version.DeleteMarker || version.stored == nil:
		return nil, ErrNotFound
	case offset < 0 || length < 0 || offset > version.Size || length > version.Size-offset:
		return nil, ErrRange
	}
	r := &versionReader{volume: v, version: version, offset: offset, left: length}
	if length > 0 {
		if err := r.nextPart(); err != nil {
			return nil, r.fail(err)
		}
	}
	return r, nil
}

// versionReader reads a range of a version, one part at a time.
type versionReader struct {
	volume  *Volume
	version Version
	left    int64 // bytes of the range that are not returned yet

	next         int   // index of the part to open next
	offset       int64 // where to go on, counted from the start of that part
	storedOffset int64 // the stored size of all parts before it

	file     *os.File
	part     io.Reader
	partLeft int64
	err      error
}

func (r *versionReader) Read(p []byte) (int, error) {
	switch {
	case r.err != nil:
		return 0, r.err
	case r.left == 0:
		return 0, io.EOF
	case r.partLeft == 0:
		if err := r.nextPart(); err != nil {
			return 0, r.fail(err)
		}
	}
	n, err := r.part.Read(p[:min(int64(len(p)), r.left, r.partLeft)])
	r.left, r.partLeft = r.left-int64(n), r.partLeft-int64(n)
	if err != nil && (r.partLeft > 0 || !errors.Is(err, io.EOF)) {
		return n, r.fail(err)
	}
	return n, nil
}

func (r *versionReader) Close() error {
	r.closeFile()
	r.err = os.ErrClosed
	return nil
}

func (r *versionReader) closeFile() {
	if r.file != nil {
		_ = r.file.Close() // it was only read
		r.file = nil
	}
}

// fail ends the reader with an error that no caller can take for the end of the data, or for a missing object.
func (r *versionReader) fail(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errTruncated
	} else if errors.Is(err, ErrNotFound) {
		err = errors.New("its data is missing")
	}
	r.closeFile()
	r.err = nameFailure(r.version.Bucket, r.version.Key, r.version.ID, fmt.Errorf("part %d: %w", r.version.Parts[r.next-1].Number, err))
	return r.err
}

// nextPart opens the part that has the next byte.
func (r *versionReader) nextPart() (err error) {
	r.closeFile()
	s := r.version.stored
	for r.offset >= r.version.Parts[r.next].Size {
		r.offset -= r.version.Parts[r.next].Size
		r.storedOffset += s.parts[r.next].size
		r.next++
	}
	part, size, offset, storedOffset := s.parts[r.next], r.version.Parts[r.next].Size, r.offset, r.storedOffset
	r.next, r.offset, r.storedOffset, r.partLeft = r.next+1, 0, storedOffset+part.size, size-offset

	var open func(offset int64) io.Reader
	if r.volume.format == FormatFS {
		if err := r.reopen(s.path); err != nil {
			return err
		}
		open = func(offset int64) io.Reader {
			return io.NewSectionReader(r.file, storedOffset+offset, max(part.size-offset, 0))
		}
	} else {
		data, err := r.openXLPart(part)
		if err != nil {
			return err
		}
		open = func(offset int64) io.Reader {
			return &blockReader{file: data, blockSize: s.blockSize, size: part.size, offset: offset}
		}
	}
	if r.version.Compressed {
		r.part, err = s.decompressPart(part, size, offset, open)
	} else {
		r.part, err = s.decryptPart(part, offset, open)
	}
	return err
}

// openXLPart finds a part in its own file, or inline. Old releases did not mark inline data, and could
// leave the inline data of an overwritten version behind, so without the mark a file takes precedence.
func (r *versionReader) openXLPart(part storedPart) (_ io.ReaderAt, err error) {
	s := r.version.stored
	if _, inline := s.internal("inline-data"); !inline || s.inlineAt == 0 {
		r.file, _, err = r.volume.openFile(s.partFile(part))
		if !errors.Is(err, ErrNotFound) || s.inlineAt == 0 {
			return r.file, err
		}
	}
	if len(s.parts) > 1 {
		return nil, ErrNotFound
	}
	if err := r.reopen(s.path + "/" + xlMeta); err != nil {
		return nil, err
	}
	return s.openInline(r.file)
}

// reopen opens the file from which the version was described. If that has changed, it may have another version's data.
func (r *versionReader) reopen(name string) (err error) {
	var now os.FileInfo
	if r.file, now, err = r.volume.openFile(name); err == nil && !isUnchanged(r.version.stored.file, now) {
		return failure(ReasonIO, "%q was changed while it was being read", name)
	}
	return err
}

// decompressPart returns the content of a compressed part of this size from offset on. Without an index,
// it has to read the part from its start.
func (s *storedVersion) decompressPart(part storedPart, size, offset int64, open func(int64) io.Reader) (io.Reader, error) {
	var compressedStart, start int64
	if offset > 0 && len(part.index) > 0 {
		var index s2.Index
		if _, err := index.Load(s2.RestoreIndexHeaders(s.decryptMetadata("compression-index", part.index))); err == nil {
			if c, u, err := index.Find(offset); err == nil && c > 0 && c < part.size && u >= 0 && u <= offset {
				compressedStart, start = c, u
			}
		}
	}
	compressed, err := s.decryptPart(part, compressedStart, open)
	if err != nil {
		return nil, err
	}
	options := []s2.ReaderOption{s2.ReaderAllocBlock(int(min(max(size, 1<<10), 1<<20)))}
	if compressedStart > 0 {
		options = append(options, s2.ReaderIgnoreStreamIdentifier())
	}
	r := s2.NewReader(compressed, options...)
	return r, r.Skip(offset - start)
}
