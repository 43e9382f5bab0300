//go:build linux

package chunkstore_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
)

// TestAFullBtrfsDriveIsEmptied checks that deletes free space on a real Btrfs file system: first when it is full
// of chunks, and then when another file has also taken the store's reserved space.
func TestAFullBtrfsDriveIsEmptied(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	if !withMounts(t) {
		return
	}
	const size, reserve = 200_000, 12 * mib
	drive := mountFormatted(t, 128, "mkfs.btrfs", "-q")
	free := func() int64 {
		var st unix.Statfs_t
		if err := unix.Statfs(drive.dir, &st); err != nil {
			t.Fatal(err)
		}
		return int64(st.Bavail) * int64(st.Frsize) //nolint:unconvert // the field's type differs between architectures
	}
	cfg := chunkstore.DiskConfig{Dir: filepath.Join(drive.dir, "store"), ReserveBytes: reserve}
	d := openDisk(t, cfg)
	d.Settle()
	ids := fillDrive(t, d, 0, size)
	kept := thinOut(t, d, ids, func(n int) bool { return n%3 != 0 })
	d.Settle()
	if got, deleted := free()-reserve, int64(len(ids)-len(kept))*size; got < deleted/2 {
		t.Errorf("%d bytes are free after %d were deleted", got, deleted)
	}

	filler, err := os.Create(filepath.Join(drive.dir, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	for block := make([]byte, mib); len(block) >= unit; {
		if _, err := filler.Write(block); err != nil {
			block = block[:len(block)/16]
		}
	}
	if err := filler.Sync(); err != nil {
		t.Fatal(err)
	}
	d = reopen(t, d, cfg)
	few := thinOut(t, d, kept, oneIn(10))
	d.Settle()
	if got, deleted := free(), int64(len(kept)-len(few))*size; got < deleted*3/4 || d.Fenced() != nil {
		t.Errorf("%d bytes are free after %d were deleted from a full drive; fenced: %v", got, deleted, d.Fenced())
	}
	checkChunks(t, reopen(t, d, cfg), few, size)
}
