package vfs

import (
	"errors"
	"fmt"
)

// DropCache removes the clean pages of a file from the page cache, so that later reads come from the drive. The
// error wraps errors.ErrUnsupported if the file cannot do that.
func DropCache(f File) error {
	if cached, ok := f.(interface{ DropCache() error }); ok {
		return cached.DropCache()
	}
	return fmt.Errorf("drop the cached pages of a file: %w", errors.ErrUnsupported)
}

func (f *faultFile) DropCache() error     { return DropCache(f.File) }
func (f *revocableFile) DropCache() error { return DropCache(f.File) }
