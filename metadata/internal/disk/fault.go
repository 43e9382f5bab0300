package disk

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

// ErrFault reports that the disk did not do as it was told. Unlike damage it may
// pass.
var ErrFault = errors.New("disk fault")

// Fault makes ErrFault of an error of the disk that is no damage.
func Fault(err error) error {
	var errno syscall.Errno
	if !errors.As(err, &errno) || errors.Is(err, ErrDamaged) || errors.Is(err, ErrFault) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrFault, err)
}

// OpenFault is Fault where files are looked for and opened: there, most
// errors mean that an operator is needed.
func OpenFault(err error) error {
	if IsFault(err) {
		return Fault(err)
	}
	return err
}

// IsFault reports an error that says that a disk, or the way to it, is broken.
func IsFault(err error) bool {
	faults := []error{syscall.EIO, syscall.EROFS, syscall.ENODEV, syscall.ENXIO}
	return slices.ContainsFunc(faults, func(fault error) bool { return errors.Is(err, fault) })
}

// IsFull reports an error for want of room.
func IsFull(err error) bool { return vfs.IsFull(err) }

// IsOutOfFiles reports an error for want of file descriptors.
func IsOutOfFiles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// IsRefusal reports an error that says nothing about the contents of a file: the process lacks
// a permission or a resource.
func IsRefusal(err error) bool {
	return errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.EROFS) || IsOutOfFiles(err) || IsFull(err)
}
