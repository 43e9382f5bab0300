package disk

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

// ErrFault reports that a disk operation failed. Unlike ErrDamaged, which reports corrupt data, the condition may
// be temporary.
var ErrFault = errors.New("disk fault")

// Fault wraps a system call error in ErrFault. It returns err unchanged if err is not a system call error, or
// already wraps ErrDamaged or ErrFault.
func Fault(err error) error {
	var errno syscall.Errno
	if !errors.As(err, &errno) || errors.Is(err, ErrDamaged) || errors.Is(err, ErrFault) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrFault, err)
}

// OpenFault is like Fault, but wraps only the errors for which IsFault is true. It is used for errors from opening
// files. ErrFault makes the node retry, and a retry is pointless if a file cannot be opened for another reason,
// such as a missing permission.
func OpenFault(err error) error {
	if IsFault(err) {
		return Fault(err)
	}
	return err
}

// IsFault reports whether err indicates that a disk, or the connection to it, is broken.
func IsFault(err error) bool {
	faults := []error{syscall.EIO, syscall.EROFS, syscall.ENODEV, syscall.ENXIO}
	return slices.ContainsFunc(faults, func(fault error) bool { return errors.Is(err, fault) })
}

// IsFull reports whether err means that the disk has no free space.
func IsFull(err error) bool { return vfs.IsFull(err) }

// IsOutOfFiles reports whether err means that the process or system has run out of file descriptors.
func IsOutOfFiles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// IsRefusal reports whether err means that the process lacks a permission or a resource. Such an error does not
// imply that the file is damaged.
func IsRefusal(err error) bool {
	return errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.EROFS) || IsOutOfFiles(err) || IsFull(err)
}
