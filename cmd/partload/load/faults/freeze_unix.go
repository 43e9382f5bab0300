//go:build unix

package faults

import (
	"errors"
	"os"
	"syscall"
)

func (d processDriver) freeze(node int) error { return d.Signal(node, syscall.SIGSTOP) }

func (d processDriver) thaw(node int) error {
	if err := d.Signal(node, syscall.SIGCONT); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}
