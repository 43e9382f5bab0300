//go:build unix

package vfs

import (
	"io/fs"
	"os"
	"syscall"
)

// OpenToOverwrite opens a file for writing, in a way that lets it be deleted or replaced meanwhile.
func OpenToOverwrite(path string) (*os.File, error) { return os.OpenFile(path, os.O_WRONLY, 0) }

// IsUnlinked reports whether an open file has no name left.
func IsUnlinked(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink == 0
}
