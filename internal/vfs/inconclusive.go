package vfs

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"syscall"
)

// This file tells a file operation that failed from one that found a file absent or unusable.

// answers are the errors that describe a path or its permissions. Repeating the operation gives the same one.
var answers = []syscall.Errno{
	syscall.ENOENT, syscall.ENOTDIR, syscall.EISDIR, syscall.ENAMETOOLONG, syscall.ELOOP, syscall.EINVAL, syscall.EACCES, syscall.EPERM,
}

// Inconclusive reports whether err comes from a system call whose failure says nothing about the file, such as an
// I/O error or the timeout of a network mount. Nothing may be deleted or replaced because of such an error.
func Inconclusive(err error) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && !slices.Contains(answers, errno)
}

// Exists reports whether there is a file at path. It returns an error if it cannot tell.
func Exists(path string) (bool, error) {
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return false, nil
	}
	return err == nil, err
}
