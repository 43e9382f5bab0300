package newdisk

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestOnlyAFileSystemOfItsOwnIsADisk(t *testing.T) {
	const root = "1 0 0:30 /@ / rw - btrfs /dev/sda rw,subvol=/@\n"
	for mount, want := range map[string]bool{
		"2 1 8:16 / /mnt/d rw - xfs /dev/sdb rw":                         true,
		"2 1 0:31 /v /mnt/d rw - btrfs /dev/sdb rw,subvolid=9,subvol=/v": true,
		"2 1 0:31 /v/empty /mnt/d rw - btrfs /dev/sdb rw,subvol=/v":      false,
		"2 1 0:30 /v /mnt/d rw - btrfs /dev/sda rw,subvol=/v":            false,
		"2 1 8:16 /empty /mnt/d rw - xfs /dev/sdb rw":                    false,
		"2 1 8:16 / /mnt rw - xfs /dev/sdb rw":                           false,

		"2 1 0:40 / /mnt/d rw - autofs systemd-1 rw\n3 2 8:16 / /mnt/d rw - xfs /dev/sdb rw":  true,
		"2 1 8:16 / /mnt/d rw - xfs /dev/sdb rw\n3 2 8:32 /empty /mnt/d rw - xfs /dev/sdc rw": false,
	} {
		if got := isOwnFileSystem(root+mount, "/mnt/d"); got != want {
			t.Errorf("%s: %t, want %t", mount, got, want)
		}
	}
}

func TestABindMountIsGivenOnlyOnRequest(t *testing.T) {
	testtier.Gate(t) // it needs root
	mount := func(source, kind string, flags uintptr, options string) string {
		dir := t.TempDir()
		if err := syscall.Mount(source, dir, kind, flags, options); err != nil {
			t.Fatalf("cannot mount: %v", err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
		return dir
	}
	disk, user := mount("disk", "tmpfs", 0, "size=1m,mode=755"), User{"node", 4711, 4711}
	if _, isNew := At(disk, user); !isNew {
		t.Error("an empty file system is no new disk")
	}
	if err := os.Mkdir(filepath.Join(disk, "empty"), 0o700); err != nil {
		t.Fatal(err)
	}
	bound := mount(filepath.Join(disk, "empty"), "", syscall.MS_BIND, "")
	if _, isNew := At(bound, user); isNew {
		t.Error("a bind mount of a directory counts as a new disk")
	}
	if err := (Disk{Mount: bound, Dir: bound}).Give(user, nil); err != nil {
		t.Errorf("the volume of a pod: %v", err)
	}
}
