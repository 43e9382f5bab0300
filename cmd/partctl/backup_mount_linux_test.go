package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/datadir"
)

// mountFUSE runs a file system in the foreground, and returns its mount point, which is its last argument.
func (n realNode) mountFUSE(program string, args ...string) string {
	n.t.Helper()
	at := n.t.TempDir()
	cmd := exec.Command(program, append(args, at)...)
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err == nil {
		device.Close()
		err = cmd.Start()
	}
	if err != nil {
		n.t.Skip("SKIPPED: nothing can be mounted here:", err)
	}
	n.t.Cleanup(func() {
		syscall.Unmount(at, syscall.MNT_DETACH)
		cmd.Process.Kill()
		cmd.Wait()
	})
	n.cluster.Eventually(program+" has mounted", func() bool { return datadir.OnOtherDrive(at, filepath.Dir(at)) })
	return at
}

func (n realNode) wantNewDirectoryRefused(mount, advice string) {
	n.t.Helper()
	for range 2 { // the first attempt must not make the directory an existing one
		n.want(1, advice, "backup create", filepath.Join(mount, "new"))
	}
	if entries, err := os.ReadDir(mount); err != nil || len(entries) > 0 {
		n.t.Errorf("the refused backup has left %v, %v", entries, err)
	}
}

func TestBackupsOnUnsafeMounts(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	cluster := testcluster.Start(t, 1, layout.Scheme{})
	t.Run("no file modes", func(t *testing.T) { testBackupWithoutModes(realNode{t, cluster}) })
	t.Run("write cache", func(t *testing.T) { testBackupToWriteCache(realNode{t, cluster}) })
}

func testBackupWithoutModes(n realNode) {
	drive := n.t.TempDir()
	open := n.mountFUSE("bindfs", "-f", "--perms=a+rX", drive)
	n.wantNewDirectoryRefused(open, "perms=go-rwx")

	private := n.mountFUSE("bindfs", "-f", "--perms=go-rwx", drive)
	n.want(0, "complete and verified", "backup create", filepath.Join(private, "store"))
	n.await(false, "backup_exposed", "health")
	n.want(0, "other accounts can read the root key", "backup create", filepath.Join(open, "store"))
	n.await(true, `"code": "backup_exposed"`, "-o json health")
	n.must("backup create", filepath.Join(private, "store"))
	n.await(false, "backup_exposed", "health")
}

func testBackupToWriteCache(n realNode) {
	remote := n.t.TempDir()
	rclone := func(flags string) string {
		return n.mountFUSE("rclone", append(strings.Fields("mount --config= "+flags), "--cache-dir", n.t.TempDir(), remote)...)
	}
	const cached = "--vfs-cache-mode writes --vfs-write-back 1h --umask 077"
	empty := rclone(cached)
	n.wantNewDirectoryRefused(empty, "write cache")
	n.wantNewDirectoryRefused(n.mountFUSE("bindfs", "-f", empty), "write cache")

	n.must("backup create --keep 1", filepath.Join(remote, "store"))
	dir := filepath.Join(rclone(cached), "store")
	n.want(3, "Backup 2 CANNOT BE CHECKED", "backup create --every 24h", dir)
	n.await(true, "backup_failed", "health")
	n.want(0, `"number": 1,`, "-o json status")
	n.want(3, "Backup 2 CANNOT BE CHECKED", "backup verify", dir)
	if out := n.must("-o json backup list", dir); strings.Contains(out, "last_verified") {
		n.t.Errorf("the list calls a backup verified:\n%s", out)
	}
	n.want(0, "Backup 1 is intact", "backup verify", filepath.Join(rclone("--read-only"), "store")) // it was not pruned
}
