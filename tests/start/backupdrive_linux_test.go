package start

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// mountDrive mounts an empty file system of so many MiB, until the test ends.
func mountDrive(t *testing.T, dir string, mib int) string {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	if err := unix.Mount("drive", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mib)); err != nil {
		t.Skip("SKIPPED: nothing can be mounted here:", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }) // the test may have done it
	return dir
}

func (m machine) wantBackups(dir, want string) {
	m.t.Helper()
	var listed []struct{ Number int }
	must(m.t, json.Unmarshal([]byte(m.ctl(0, words("backup", "list", dir, "-o", "json"))), &listed))
	if fmt.Sprint(listed) != want {
		m.t.Fatalf("the directory has the backups %v, want %s", listed, want)
	}
}

// wantRestored restores the newest backup in dir on m, and compares the objects that putAll stored.
func (m machine) wantRestored(dir string, root s3User, n, seed, size int) {
	m.t.Helper()
	m.ctl(0, words("backup", "restore", dir, "--data-dir", m.dir))
	m.partd("serve").ready()
	root.on(m).wantAll(n, seed, size)
}

func TestNoBackupIsWrittenWhereItsDriveIsNotMounted(t *testing.T) {
	m, listed := exclusiveMachines(t, 1)[0], t.TempDir()
	replaceFile(t, "/etc/fstab", "LABEL=backup "+listed+" ext4 noauto 0 2\n")
	p := m.partd("serve", "--backup-dir", filepath.Join(listed, "scheduled")).ready()
	unlisted := mountDrive(t, t.TempDir(), 16)
	m.ctl(0, words("backup", "create", filepath.Join(unlisted, "node1")))
	must(t, unix.Unmount(unlisted, unix.MNT_DETACH))

	p.Eventually("a failed scheduled backup", func() bool {
		out, _ := m.ask("health")
		return strings.Contains(out, "backup_old") && strings.Contains(out, "not mounted")
	})
	for _, dir := range []string{listed, unlisted} {
		m.ctl(1, words("backup", "create", filepath.Join(dir, "node1")), "not mounted")
		m.ctl(1, words("registry", "backup", filepath.Join(dir, "file")), "not mounted")
		if entries, _ := os.ReadDir(dir); len(entries) > 0 {
			t.Errorf("%s has %v", dir, entries)
		}
	}
	mountDrive(t, listed, 16)
	m.ctl(0, words("backup", "create", filepath.Join(listed, "node1")))
	must(t, os.Remove(filepath.Join(m.dir, "backup-mounts")))
	m.ctl(0, words("backup", "create", filepath.Join(unlisted, "node1")), "same file system")
}

func TestABackupDoesNotFillTheDriveOfTheRegistry(t *testing.T) {
	m, ssd := machines(t, 1)[0], mountDrive(t, t.TempDir(), 100)
	m.dir = filepath.Join(ssd, "data")
	m.partd("serve", "--store-dirs", mountDrive(t, t.TempDir(), 200), "--chunks-in-data-dir=false").ready()
	root, dir := m.root(), filepath.Join(ssd, "backup")
	root.ok(http.MethodPut, "/objects", "")
	m.ctl(0, words("backup", "create", dir), "same file system as "+m.dir)
	root.putAll(80, 0, 1<<20)
	if out := m.ctl(1, words("backup", "create", dir), "needs the remaining space"); strings.Contains(out, "Copying and verifying data") {
		t.Errorf("the backup began to copy:\n%s", out)
	}
	root.ok(http.MethodPut, "/objects/later", "text")
}

func TestAFullBackupDriveRecoversAndKeepsAGoodBackup(t *testing.T) {
	all, drive := machines(t, 2), mountDrive(t, t.TempDir(), 32)
	m, dir := all[0], filepath.Join(drive, "node1")
	m.partd("serve").ready()
	root := m.root()
	root.ok(http.MethodPut, "/objects", "")
	const objects, size = 10, 1 << 20 // two backups fit, but not three
	for round := 1; round <= 3; round++ {
		root.putAll(objects, round*100, size)
		m.ctl(0, words("backup", "create", dir, "--keep", "2"))
	}
	m.wantBackups(dir, "[{2} {3}]")

	before := usage(t, dir)
	for i := range 8 {
		root.ok(http.MethodPut, fmt.Sprint("/objects/large", i), noise(1000+i, 4<<20))
	}
	m.ctl(1, words("backup", "create", dir), "is full")
	if m.wantBackups(dir, "[{2} {3}]"); usage(t, dir) > before+size {
		t.Errorf("a failed backup left %d bytes", usage(t, dir)-before)
	}

	// The newest backup has lost an object, so the one before it must stay.
	flip(t, dir, noise(301, 64))
	root.putAll(objects, 400, size)
	m.ctl(1, words("backup", "create", dir, "--keep", "1"), "is full")
	m.ctl(0, words("backup", "verify", dir, "--backup", "2"), "is intact")

	// Now it cannot be restored, so it goes although it is the newest. The drive has no byte left.
	flip(t, filepath.Join(dir, "3.json"), "sealing_keys")
	for i := range 8 {
		root.ok(http.MethodDelete, fmt.Sprint("/objects/large", i), "")
	}
	root.putAll(objects/2, 500, size/2)
	if err := os.WriteFile(filepath.Join(dir, "9.registry.partial"), make([]byte, 32<<20), 0o600); err == nil {
		t.Fatal("the drive is not full")
	}
	m.ctl(0, words("backup", "create", dir, "--keep", "2"), "Deleted the old backup 3")
	m.wantBackups(dir, "[{2} {4}]")
	all[1].wantRestored(dir, root, objects/2, 500, size/2)
}

func TestBackupsSurviveABadSectorInEveryFileThatTheyShare(t *testing.T) {
	all, dir := machines(t, 2), filepath.Join(t.TempDir(), "backup")
	m := all[0]
	p := m.partd("serve").ready()
	root := m.root()
	root.ok(http.MethodPut, "/objects", "")
	root.putAll(20, 0, 3000)
	m.ctl(0, words("backup", "create", dir))
	m.ctl(0, words("backup", "create", dir))
	spoil := func(path string) {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		must(t, err)
		info, err := f.Stat()
		must(t, err)
		_, err = f.WriteString(strings.Repeat("\xff", int(min(4096, info.Size()))))
		must(t, err)
		must(t, f.Close())
	}

	spoil(filepath.Join(dir, "1.registry.copy"))
	m.ctl(3, words("backup", "verify", dir), "1.registry.copy is damaged")
	m.ctl(0, words("backup", "create", dir), "1.registry.copy was damaged")
	p.Stop(syscall.SIGTERM)

	spoil(filepath.Join(dir, "1.registry"))
	spoil(filepath.Join(dir, "partstore-backup"))
	must(t, filepath.WalkDir(filepath.Join(dir, "chunks"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && d.Name() != "store" { // TestDamageInABackupIsReportedAndRepaired has that one
			spoil(path)
		}
		return err
	}))
	m.ctl(0, words("backup", "list", dir), "1.registry is damaged")
	all[1].wantRestored(dir, root, 20, 0, 3000)
}
