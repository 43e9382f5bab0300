// Package filetree writes objects as files under a directory, although their keys are untrusted.
//
// Invariants:
//
//   - Nothing is written outside the directory, and no symbolic link in it is followed.
//   - No existing file is changed.
//   - A file gets its name only when it is complete and durable.
//   - Only the owner can read the new files and folders.
package filetree

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// These errors concern only one name. Other names can still be written.
var (
	ErrName   = errors.New("its key cannot be a file name")
	ErrExists = errors.New("its path is taken")
)

// Tree is a directory that receives files. It is fastest if their names are sorted.
type Tree struct {
	source  fs.FileInfo
	folders []folder // the open path, beginning with the directory itself
}

type folder struct {
	*os.Root
	name string
}

// Open creates dir if necessary. source is the directory that the data comes from, into which nothing is written.
func Open(dir, source string) (*Tree, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if vfs.Within(vfs.Resolve(dir), vfs.Resolve(source)) {
		return nil, fmt.Errorf("%q is inside the backup; choose another directory", dir)
	}
	info, err := os.Stat(source)
	if err != nil {
		return nil, err
	}
	if err := vfs.MkdirAll(vfs.OS{}, filepath.ToSlash(dir)); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	return &Tree{source: info, folders: []folder{{Root: root}}}, nil
}

// Close makes the names of the new files durable.
func (t *Tree) Close() error { return t.leave(0) }

// leave syncs and closes all but the first n folders.
func (t *Tree) leave(n int) (err error) {
	for _, f := range t.folders[n:] {
		syncErr := vfs.OS{}.SyncDir(f.Name())
		err = errors.Join(err, syncErr, f.Close())
	}
	t.folders = t.folders[:n]
	return err
}

// enter opens a folder, and creates it and its parents if necessary.
func (t *Tree) enter(names []string) (*os.Root, error) {
	shared := 0
	for shared < min(len(names), len(t.folders)-1) && t.folders[shared+1].name == names[shared] {
		shared++
	}
	if err := t.leave(shared + 1); err != nil {
		return nil, err
	}
	for i := shared; i < len(names); i++ {
		parent, name := t.folders[i], names[i]
		if err := parent.Mkdir(name, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, nameError(name, err)
		}
		switch info, err := parent.Lstat(name); {
		case err != nil:
			return nil, err
		case !info.IsDir():
			return nil, fmt.Errorf("%w: %q is not a folder", ErrExists, path.Join(names[:i+1]...))
		case os.SameFile(info, t.source):
			return nil, fmt.Errorf("%w by the backup", ErrExists)
		}
		root, err := parent.OpenRoot(name)
		if err != nil {
			return nil, err
		}
		t.folders = append(t.folders, folder{root, name})
	}
	return t.folders[len(names)].Root, nil
}

// split refuses a key that is not a clean relative path, because another key could then mean the same file.
func split(key string) ([]string, error) {
	names := strings.Split(key, "/")
	unusable := func(name string) bool {
		return name == "." || !filepath.IsLocal(name) || strings.ContainsAny(name, "\x00"+string(filepath.Separator))
	}
	if slices.ContainsFunc(names, unusable) {
		return nil, ErrName
	}
	return names, nil
}

// nameError recognizes that the file system does not accept a name.
func nameError(name string, err error) error {
	if errors.Is(err, fs.ErrNotExist) && strings.ContainsFunc(name, isReservedOnFAT) { // as some drivers report it
		return fmt.Errorf("%w on this file system", ErrName)
	}
	for _, cause := range []error{syscall.ENAMETOOLONG, syscall.EINVAL, syscall.EILSEQ} {
		if errors.Is(err, cause) {
			return fmt.Errorf("%w: %w", ErrName, cause)
		}
	}
	if errors.Is(err, fs.ErrExist) {
		return ErrExists
	}
	return err
}

func isReservedOnFAT(r rune) bool { return r < ' ' || strings.ContainsRune(`"*:<>?\|`, r) }

// Mkdir creates a folder and its parents.
func (t *Tree) Mkdir(key string) error {
	names, err := split(key)
	if err == nil {
		_, err = t.enter(names)
	}
	return err
}

// File is what Add writes.
type File struct {
	Key      string
	Size     int64
	Modified time.Time
	Write    func(io.Writer) error
	Matches  func(io.Reader) bool // reports whether an existing file of the right size has the right content
}

// Add creates a file. It returns false and no error if the file already exists with the same content.
func (t *Tree) Add(f File) (created bool, _ error) {
	names, err := split(f.Key)
	if err != nil {
		return false, err
	}
	dir, err := t.enter(names[:len(names)-1])
	if err != nil {
		return false, err
	}
	name := names[len(names)-1]
	switch info, err := dir.Lstat(name); {
	case errors.Is(err, fs.ErrNotExist):
		err = f.create(dir, name)
		return err == nil, err
	case err != nil:
		return false, nameError(name, err)
	case !info.Mode().IsRegular():
		return false, fmt.Errorf("%w by a folder, a link or a special file", ErrExists)
	case info.Size() != f.Size || !f.isAt(dir, name):
		return false, fmt.Errorf("%w by a different file", ErrExists)
	}
	return false, nil
}

func (f File) isAt(dir *os.Root, name string) bool {
	existing, err := dir.Open(name)
	if err != nil {
		return false
	}
	defer existing.Close()
	return f.Matches(existing)
}

func (f File) create(dir *os.Root, name string) error {
	temp := tempName()
	out, err := dir.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Remove(temp) }() // if it stays, its name says what it is
	if err = f.Write(out); err == nil {
		err = out.Sync()
	}
	if err = errors.Join(err, out.Close()); err != nil {
		return err
	}
	_ = dir.Chtimes(temp, time.Time{}, f.Modified) // some network shares refuse this
	return nameError(name, publish(dir, temp, name))
}

// publish prefers a hard link, which fails if the name has been taken meanwhile. Not every file system has them.
func publish(dir *os.Root, temp, name string) error {
	if dir.Link(temp, name) == nil {
		return nil
	}
	switch _, err := dir.Lstat(name); {
	case err == nil:
		return fs.ErrExist
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return dir.Rename(temp, name)
}

func tempName() string { return ".partstore-" + rand.Text() + ".partial" }

// Scratch creates a temporary file in the directory. Call remove before Close.
func (t *Tree) Scratch() (_ *os.File, remove func(), _ error) {
	dir, name := t.folders[0], tempName()
	file, err := dir.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, nil, err
	}
	return file, func() { _, _ = file.Close(), dir.Remove(name) }, nil // if it stays, its name says what it is
}
