package vfs

import (
	"errors"
	"io/fs"
	"os"
)

// OpenToOverwrite fails, because Windows does not delete or replace an open file.
func OpenToOverwrite(string) (*os.File, error) { return nil, errors.ErrUnsupported }

// IsUnlinked returns false, for the same reason.
func IsUnlinked(fs.FileInfo) bool { return false }
