package miniovolume

import (
	"fmt"
	"io"
)

// extent is a range of the inline section of xl.meta.
type extent struct{ offset, length int64 }

// inlineSection returns the part of an xl.meta that follows the metadata of the version.
func (s *storedVersion) inlineSection(file io.ReaderAt) *io.SectionReader {
	return io.NewSectionReader(file, s.inlineAt, s.file.Size()-s.inlineAt)
}

// openInline returns the data of the version in its xl.meta, or ErrNotFound.
func (s *storedVersion) openInline(file io.ReaderAt) (*io.SectionReader, error) {
	section := s.inlineSection(file)
	if s.inline != nil {
		return io.NewSectionReader(section, s.inline.offset, s.inline.length), nil
	}
	return findInline(section, s.id, s.dataDir)
}

// locateInline finds the inline data of all versions of a key in one pass, so that no read has to search for it.
func locateInline(file io.ReaderAt, versions []*storedVersion) {
	if len(versions) == 0 || versions[0].inlineAt == 0 {
		return
	}
	byName := map[string][]*storedVersion{}
	for _, s := range versions {
		byName[s.id] = append(byName[s.id], s)
		if s.dataDir != NullVersion {
			byName[s.dataDir] = append(byName[s.dataDir], s)
		}
	}
	// Reading a version that is not located reports the error.
	_ = scanInline(versions[0].inlineSection(file), func(name string, data extent) bool {
		for _, s := range byName[name] {
			if s.inline == nil {
				s.inline = &data
			}
		}
		delete(byName, name)
		return true
	})
}

// findInline returns the first data that has one of two names in the inline section, or ErrNotFound.
func findInline(r *io.SectionReader, id, dataDir string) (found *io.SectionReader, err error) {
	err = scanInline(r, func(name string, data extent) bool {
		if name == id || name == dataDir && dataDir != NullVersion {
			found = io.NewSectionReader(r, data.offset, data.length)
		}
		return found == nil
	})
	if err == nil && found == nil {
		return nil, ErrNotFound
	}
	return found, err
}

// scanInline visits the entries of the inline section until visit returns false. It reads only their names.
func scanInline(r *io.SectionReader, visit func(name string, data extent) bool) error {
	const longestHead = 5 + 36 + 5 // a UUID as text, and the lengths of it and its data
	var offset int64
	next := func(read func(*unpacker)) error {
		window, err := readAt(r, offset, min(longestHead, r.Size()-offset))
		if err != nil {
			return err
		}
		u := unpacker{rest: window}
		read(&u)
		offset += int64(len(window) - len(u.rest))
		return u.err
	}
	var format, n int64
	if err := next(func(u *unpacker) { format, n = u.integer(), u.mapLength() }); err != nil {
		return err
	}
	if format != 1 || n > maxVersions {
		return fmt.Errorf("the inline data has format %d and %d entries", format, n)
	}
	for range n {
		var name string
		var length int64
		if err := next(func(u *unpacker) { name, length = string(u.bytes()), u.binaryLength() }); err != nil {
			return err
		}
		if length > r.Size()-offset {
			return errTruncated
		}
		if !visit(name, extent{offset, length}) {
			return nil
		}
		offset += length
	}
	return nil
}
