package datadir

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestADirectoryIsReleasedAlthoughAChildHasItsLock(t *testing.T) {
	path := t.TempDir()
	for range 2 {
		d, err := Open(path, "node1")
		if err != nil {
			t.Fatal(err)
		}
		inherited, err := unix.Dup(int(d.lock.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		defer unix.Close(inherited)
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
