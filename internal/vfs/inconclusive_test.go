package vfs

import (
	"io"
	"io/fs"
	"syscall"
	"testing"
)

func TestInconclusive(t *testing.T) {
	for cause, want := range map[error]bool{
		syscall.EIO: true, syscall.ETIMEDOUT: true, syscall.ESTALE: true, syscall.EMFILE: true,
		syscall.ENOENT: false, syscall.EACCES: false, io.ErrUnexpectedEOF: false,
	} {
		if got := Inconclusive(&fs.PathError{Err: cause}); got != want {
			t.Errorf("%v: got %t", cause, got)
		}
	}
}
