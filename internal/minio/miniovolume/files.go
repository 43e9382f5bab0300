package miniovolume

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// All names in this file are relative to the volume, and separated by slashes.

// isAbsent reports whether err says that a file does not exist, or cannot exist.
func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ENAMETOOLONG)
}

// notFoundIfAbsent is for every step of reading, because files and folders can be deleted at any time.
func notFoundIfAbsent(err error) error {
	if isAbsent(err) {
		return ErrNotFound
	}
	return err
}

// stat describes a file or folder. It refuses a name that passes through a symbolic link, which could
// publish any file of the host, or make a walk endless.
func (v *Volume) stat(name string) (info fs.FileInfo, err error) {
	if !isLocal(name) {
		return nil, ErrNotFound
	}
	if f, err := openWithoutLinks(v.top, name, forStat); err == nil {
		defer f.Close()
		return f.Stat()
	} else if isAbsent(err) {
		return nil, ErrNotFound
	}
	full := v.dir
	for element := range strings.SplitSeq(name, "/") {
		full = filepath.Join(full, element)
		if info, err = os.Lstat(full); isAbsent(err) {
			return nil, ErrNotFound
		} else if err != nil {
			return nil, err
		}
		if info.Mode()&fs.ModeSymlink != 0 {
			return nil, failure(ReasonUnsupported, "%q is a symbolic link; replace it with a copy of its target", full)
		}
	}
	return info, nil
}

// isLocal reports whether name has only elements that stay where they are when a path is cleaned.
func isLocal(name string) bool {
	for element := range strings.SplitSeq(name, "/") {
		if element == "" || element == "." || element == ".." || strings.ContainsAny(element, "\x00"+string(filepath.Separator)) {
			return false
		}
	}
	return true
}

// checkRegular returns an error unless info is that of a regular file. A folder counts as ErrNotFound.
func checkRegular(name string, info fs.FileInfo) error {
	switch {
	case info.IsDir():
		return ErrNotFound
	case !info.Mode().IsRegular():
		return failure(ReasonUnsupported, "%q is not a regular file", name)
	}
	return nil
}

// statFile is stat for a regular file.
func (v *Volume) statFile(name string) (fs.FileInfo, error) {
	info, err := v.stat(name)
	if err != nil {
		return nil, err
	}
	return info, checkRegular(name, info)
}

// openFile opens a regular file for reading, and describes it.
func (v *Volume) openFile(name string) (*os.File, fs.FileInfo, error) {
	if !isLocal(name) {
		return nil, nil, ErrNotFound
	}
	f, err := openWithoutLinks(v.top, name, asFile)
	if err != nil && !isAbsent(err) { // the slower way works everywhere, and names a link
		if _, err = v.statFile(name); err == nil {
			f, err = v.root.Open(name)
		}
	}
	if err != nil {
		return nil, nil, notFoundIfAbsent(err)
	}
	info, err := f.Stat()
	if err == nil {
		err = checkRegular(name, info)
	}
	if err != nil {
		_ = f.Close()
		return nil, nil, err
	}
	return f, info, nil
}

// openFolder opens a folder, or returns ErrNotFound.
func (v *Volume) openFolder(folder string) (*os.File, error) {
	if !isLocal(folder) {
		return nil, ErrNotFound
	}
	if f, err := openWithoutLinks(v.top, folder, asFolder); err == nil || isAbsent(err) {
		return f, notFoundIfAbsent(err)
	}
	info, err := v.stat(folder)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return nil, ErrNotFound
	}
	// A folder that is opened through os.Root costs a system call for each entry.
	f, err := os.Open(v.dir + "/" + folder)
	return f, notFoundIfAbsent(err)
}

// isUnchanged reports whether a file was neither replaced nor written between two descriptions.
func isUnchanged(before, now fs.FileInfo) bool {
	return os.SameFile(before, now) && before.Size() == now.Size() && before.ModTime().Equal(now.ModTime())
}

// readFile returns a file of at most limit bytes.
func (v *Volume) readFile(name string, limit int64) ([]byte, error) {
	f, info, err := v.openFile(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	size := info.Size()
	if size > limit {
		return nil, failure(ReasonUnsupported, "%q has %d bytes, and the limit is %d", name, size, limit)
	}
	return readAt(f, 0, size)
}

var errTruncated = errors.New("the file is truncated")

// readAt returns exactly length bytes.
func readAt(r io.ReaderAt, offset, length int64) ([]byte, error) {
	data := make([]byte, length)
	return data, fill(r, data, offset)
}

// fill fills data, or returns an error other than io.EOF.
func fill(r io.ReaderAt, data []byte, offset int64) error {
	n, err := r.ReadAt(data, offset)
	switch {
	case n == len(data):
		return nil
	case errors.Is(err, io.EOF):
		return errTruncated
	}
	return err
}
