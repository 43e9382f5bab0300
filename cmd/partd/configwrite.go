package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/textfile"
)

// maxSettingsFile limits the file that "partd config set" edits, and a value on standard input.
const maxSettingsFile = textfile.MaxMiB << 20

// updateFile replaces the content of the file that path leads to with what change makes of it.
// Readers see the old or the new content, also after a crash. Concurrent calls take turns.
func updateFile(path string, change func(old []byte) ([]byte, error)) error {
	path, err := filepath.EvalSymlinks(path)
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("the settings file does not exist; check its path, or create an empty file first: %w", err)
	} else if err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX); err != nil { // a lock on the file would not outlast the rename
		return fmt.Errorf("lock %s: %w", dir.Name(), err)
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() || info.Size() > maxSettingsFile {
		return fmt.Errorf("%s is not a regular file of at most %d MiB", path, maxSettingsFile>>20)
	}
	old, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	content, err := change(old)
	if err != nil || bytes.Equal(content, old) {
		return err
	}
	if err := replaceFile(path, info, content); err != nil {
		return fmt.Errorf("%s was not changed: %w; you need write access to the file and its directory, and the file must not be a mount point", path, err)
	}
	return dir.Sync()
}

func replaceFile(path string, info os.FileInfo, content []byte) (err error) {
	if err := unix.Access(path, unix.W_OK); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if f.Close(); err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()
	owner := info.Sys().(*syscall.Stat_t)
	if err := errors.Join(f.Chown(int(owner.Uid), int(owner.Gid)), f.Chmod(info.Mode())); err != nil {
		return err
	}
	copyAttributes(path, f.Name())
	if _, err := f.Write(content); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// copyAttributes copies the extended attributes, such as an ACL, that this account may set.
func copyAttributes(from, to string) {
	buffer := make([]byte, 64<<10) // the kernel's limit
	n, err := unix.Listxattr(from, buffer)
	if err != nil {
		return
	}
	for name := range strings.SplitSeq(string(buffer[:n]), "\x00") {
		if n, err := unix.Getxattr(from, name, buffer); err == nil {
			_ = unix.Setxattr(to, name, buffer[:n], 0)
		}
	}
}
