// Package disk classifies the storage errors of the registry, the cluster's metadata store, and writes files
// durably. It distinguishes damage from faults. Damage means that stored data differs from what was written, and
// is permanent. A fault is a failed disk operation, and may be temporary.
package disk

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"

	"github.com/partstore/partstore/internal/vfs"
)

// ErrDamaged reports stored data that is corrupt or missing. A failed write and a full disk are not damage.
var ErrDamaged = errors.New("registry damaged")

// ErrLost reports that this node's copy of the registry should exist, but is missing entirely.
var ErrLost = errors.New("the registry is missing")

// Damaged returns an error that wraps both ErrDamaged and err. `what` is the name of the damaged file or
// structure.
func Damaged(what string, err error) error {
	if errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%s: %w", what, err)
	}
	return fmt.Errorf("%w: %s: %w", ErrDamaged, what, err)
}

// ReadError is like Damaged, unless err only says that the file could not be read at the moment.
func ReadError(what string, err error) error {
	if vfs.Inconclusive(err) || IsRefusal(err) {
		return fmt.Errorf("%s: %w", what, err)
	}
	return Damaged(what, err)
}

// Damagef is like Damaged, but formats the underlying error with fmt.Errorf.
func Damagef(what, format string, args ...any) error {
	return Damaged(what, fmt.Errorf(format, args...))
}

// Guarded runs f, and converts a panic or memory fault in f into ErrDamaged. It is meant for third-party code that
// parses stored data, possibly in a memory-mapped file, and that crashes if the data is corrupt.
func Guarded(what string, f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = Damagef(what, "%v", p)
		}
	}()
	return f()
}

// Unexpected turns io.EOF into io.ErrUnexpectedEOF, for input that must not end here.
func Unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
