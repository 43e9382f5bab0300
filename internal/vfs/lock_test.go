package vfs

import (
	"errors"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestALockEndsAlthoughAChildHasItsDescriptor(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	for range 2 {
		lock, err := OS{}.Lock(name)
		if err != nil {
			t.Fatal(err)
		}
		inherited, err := unix.Dup(int(lock.(interface{ Fd() uintptr }).Fd()))
		if err != nil {
			t.Fatal(err)
		}
		defer unix.Close(inherited)
		if err := lock.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestReadersShareALockOrTakeNone(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	writer, err := OS{}.Lock(name)
	if _, refused := LockShared(name); err != nil || !errors.Is(refused, ErrLocked) || writer.Close() != nil {
		t.Fatalf("beside a writer: %v, %v", err, refused)
	}
	for _, name := range []string{name, name, filepath.Join(name, "cannot be created")} {
		reader, err := LockShared(name)
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
	}
	if _, err := (OS{}).Lock(name); !errors.Is(err, ErrLocked) || !isHeld(unix.EACCES) {
		t.Errorf("a writer beside readers: %v", err)
	}
}
