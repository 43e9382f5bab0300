package vfs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func shell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func TestDiskOf(t *testing.T) {
	sys := t.TempDir()
	shell(t, sys, `mkdir -p sda/sda1 sda/sda2 sdb dm-0/slaves dm-1/slaves md0/slaves
		echo 1 >sda/sda1/partition; echo 2 >sda/sda2/partition
		ln -s sda/sda1 8:1; ln -s ../../sda/sda2 dm-0/slaves; ln -s ../../dm-0 dm-1/slaves; ln -s ../../sda/sda1 ../../sdb md0/slaves`)
	for device, want := range map[string]string{"sdb": "sdb", "8:1": "sda", "dm-0": "sda", "dm-1": "sda", "md0": "md0", "0:44": ""} {
		if got := diskOf(filepath.Join(sys, device)); got != want {
			t.Errorf("%s is on %q, want %q", device, got, want)
		}
	}
}

func TestZFSPool(t *testing.T) {
	const mounts = `30 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
41 30 0:44 / /tank rw shared:2 - zfs tank rw,xattr
42 41 0:45 / /tank/a\040b rw - zfs tank/a\040b rw,xattr
`
	for device, want := range map[string]string{"0:44": "zfs:tank", "0:45": "zfs:tank", "8:1": "", "0:4": ""} {
		if got := zfsPool(mounts, device); got != want {
			t.Errorf("%s is in %q, want %q", device, got, want)
		}
	}
}

func TestVolumesOfRealFileSystems(t *testing.T) {
	testtier.Gate(t)
	for _, tc := range []struct {
		name, mkfs, options, setup string
		sameSpace                  bool
	}{
		{"Btrfs subvolumes", "mkfs.btrfs", "loop", "btrfs subvolume create a; btrfs subvolume create b", true},
		{"projects without quotas", "mkfs.xfs", "loop", "mkdir a b; xfs_io -c 'chproj 1' -c 'chattr +P' a; xfs_io -c 'chproj 2' -c 'chattr +P' b", true},
		{"project quotas", "mkfs.xfs", "loop,prjquota", `mkdir a b; xfs_io -c 'chproj 1' -c 'chattr +P' a; xfs_io -c 'chproj 2' -c 'chattr +P' b
			xfs_quota -x -c 'limit -p bhard=50m 1' -c 'limit -p bhard=50m 2' .`, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			mount := exec.CommandContext(t.Context(), "bash", "-ec", "mkdir mnt; truncate -s 320M image; "+tc.mkfs+" -q image; mount -o "+tc.options+" image mnt")
			mount.Dir = dir
			if out, err := mount.CombinedOutput(); err != nil {
				t.Skipf("SKIPPED: cannot mount as user %d: %v: %s", os.Getuid(), err, out)
			}
			defer shell(t, dir, "umount mnt")
			shell(t, filepath.Join(dir, "mnt"), tc.setup)
			volume := func(name string) Volume {
				v, err := VolumeOf(filepath.Join(dir, name))
				if err != nil {
					t.Fatal(err)
				}
				return v
			}
			a, b, outside := volume("mnt/a"), volume("mnt/b"), volume(".")
			if a.FileSystem != b.FileSystem || a.Disk != b.Disk || (a.Space == b.Space) != tc.sameSpace || a.Disk == a.FileSystem || a.Disk == outside.Disk {
				t.Errorf("%+v and %+v, in an image on %+v", a, b, outside)
			}
		})
	}
}
