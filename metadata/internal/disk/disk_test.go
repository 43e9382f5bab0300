package disk

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Reading a sector returns the payload that was written last. If any byte of the file is changed, or the file is
// truncated to any length, it returns ErrDamaged.
func TestSectorDetectsCorruption(t *testing.T) {
	path := filepath.Join(t.TempDir(), "sector")
	read := func() ([]byte, error) {
		s, err := OpenSector(vfs.Default, path, "sector")
		if err != nil {
			return nil, err
		}
		defer s.Close()
		return s.Read()
	}
	if _, err := read(); !errors.Is(err, ErrDamaged) {
		t.Errorf("without a file: %v, want ErrDamaged", err)
	}
	if err := CreateSector(vfs.Default, path, []byte("first")); err != nil {
		t.Fatal(err)
	}
	s, err := OpenSector(vfs.Default, path, "sector")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Write([]byte("second"), true), s.Close()); err != nil {
		t.Fatal(err)
	}
	if b, err := read(); err != nil || !bytes.HasPrefix(b, []byte("second\x00")) || len(b) != SectorPayload {
		t.Errorf("read %q, %v", b, err)
	}
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for at := range intact {
		other := bytes.Clone(intact)
		other[at] ^= 1
		for _, b := range [][]byte{other, intact[:at]} {
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := read(); !errors.Is(err, ErrDamaged) {
				t.Fatalf("%d bytes, the one at %d changed: %v, want ErrDamaged", len(b), at, err)
			}
		}
	}
}

// Fault wraps every system call error in ErrFault, unless the error is already marked as damage. OpenFault wraps
// only errors that indicate a broken disk.
func TestErrorClassification(t *testing.T) {
	broken := &os.PathError{Op: "read", Path: "log", Err: syscall.EIO}
	for _, tc := range []struct {
		err             error
		damaged, opened bool // whether err is ErrDamaged, and whether OpenFault(err) is ErrFault
	}{
		{broken, false, true},
		{&os.PathError{Op: "open", Path: "log", Err: syscall.EACCES}, false, false},
		{ReadError("log", broken), false, true},
		{ReadError("log", syscall.ENOENT), true, false},
		{Damaged("log", broken), true, false},
		{Damaged("log", Damagef("entry", "is of %d bytes", 3)), true, false},
	} {
		if got := errors.Is(tc.err, ErrDamaged); got != tc.damaged {
			t.Errorf("%v is damage: %t", tc.err, got)
		}
		if got := errors.Is(Fault(tc.err), ErrFault); got == tc.damaged {
			t.Errorf("%v is a fault: %t", tc.err, got)
		}
		if got := errors.Is(OpenFault(tc.err), ErrFault); got != tc.opened {
			t.Errorf("%v is a fault where files are opened: %t", tc.err, got)
		}
	}
}
