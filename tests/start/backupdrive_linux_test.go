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

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/datadir"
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
	testtier.Slow(t)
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
	testtier.Slow(t)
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
	testtier.Slow(t)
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
	flip(t, filepath.Join(dir, "3.json.copy"), "sealing_keys")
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
	testtier.Slow(t)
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

// fillDrive leaves no free space on a drive.
func fillDrive(t *testing.T, drive string) {
	t.Helper()
	f, err := os.CreateTemp(drive, "other")
	must(t, err)
	defer f.Close()
	for block := make([]byte, 4096); err == nil; {
		_, err = f.Write(block)
	}
}

func TestABackupWithADamagedIdentityIsReadFromAFullOrReadOnlyDrive(t *testing.T) {
	testtier.Slow(t)
	all, drive := machines(t, 2), mountDrive(t, t.TempDir(), 8)
	m, dir := all[0], filepath.Join(drive, "node1")
	m.partd("serve").ready()
	root := m.root()
	root.ok(http.MethodPut, "/objects", "")
	root.putAll(3, 0, 3000)
	for range 3 {
		m.ctl(0, words("backup", "create", dir))
	}
	flip(t, filepath.Join(dir, "chunks", "store"), "PSST")
	fillDrive(t, drive)
	m.ctl(0, words("backup", "verify", dir))
	must(t, unix.Mount("", drive, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	all[1].wantRestored(dir, root, 3, 0, 3000)
	must(t, unix.Mount("", drive, "", unix.MS_REMOUNT, ""))
	m.ctl(0, words("backup", "create", dir, "--keep", "1"))
	m.wantBackups(dir, "[{4}]")
}

func TestAFullDriveLosesBackupsOnlyForOneThatSucceeds(t *testing.T) {
	testtier.Slow(t)
	m, drive := machines(t, 1)[0], mountDrive(t, t.TempDir(), 20)
	dir := filepath.Join(drive, "node1")
	m.partd("serve").ready()
	root := m.root()
	root.ok(http.MethodPut, "/objects", "")
	const objects, size = 6, 1 << 20
	root.ok(http.MethodPut, "/objects/shared", noise(1, 600<<10))
	for round := 1; round <= 2; round++ {
		root.putAll(objects, round*100, size)
		m.ctl(0, words("backup", "create", dir))
	}
	root.putAll(objects, 300, size)

	// Backup 2 has lost an object, and the new one takes its space.
	flip(t, dir, noise(201, 64))
	m.ctl(0, words("backup", "create", dir), "Deleted the old backup 2")
	m.wantBackups(dir, "[{1} {3}]")

	// Not even the registry fits, and deleting a backup would not free enough.
	root.ok(http.MethodPut, "/objects/large", noise(2, 8<<20))
	fillDrive(t, drive)
	m.ctl(1, words("backup", "create", dir, "--keep", "1"), "lacks about")
	m.wantBackups(dir, "[{1} {3}]")

	// It would free enough, but no other backup is intact.
	root.ok(http.MethodDelete, "/objects/large", "")
	flip(t, dir, noise(1, 64))
	m.ctl(1, words("backup", "create", dir, "--keep", "1"), "lacks about", "[1 3] are damaged", "No backup is intact")
	m.wantBackups(dir, "[{1} {3}]")
}

func TestARestoredNodeStillExpectsItsBackupDrives(t *testing.T) {
	testtier.Slow(t)
	m, second := machines(t, 1)[0], mountDrive(t, t.TempDir(), 200)
	drives := []string{mountDrive(t, t.TempDir(), 16), mountDrive(t, t.TempDir(), 16)}
	p := m.partd("serve", "--store-dirs", second).ready()
	p.Eventually("a mirror", func() bool {
		_, err := os.Stat(filepath.Join(second, "mirror", "vote"))
		return err == nil
	})
	for _, drive := range drives {
		m.ctl(0, words("backup", "create", filepath.Join(drive, "node1")))
	}
	p.Stop(syscall.SIGTERM)
	wantRecorded := func(dataDir string, mounts ...string) {
		t.Helper()
		if text, err := os.ReadFile(filepath.Join(dataDir, "backup-mounts")); string(text) != strings.Join(mounts, "\n")+"\n" {
			t.Errorf("%s expects the drives %q, want %q: %v", dataDir, text, mounts, err)
		}
	}
	mirror, err := datadir.FindMirror([]string{second})
	must(t, err)
	recovered, fresh, from := t.TempDir(), t.TempDir(), filepath.Join(drives[0], "node1")
	_, err = mirror.Recover(t.Context(), recovered)
	must(t, err)
	wantRecorded(recovered, drives...)
	m.ctl(0, words("backup", "restore", from, "--data-dir", fresh, "--drive-dirs", t.TempDir()))
	wantRecorded(fresh, drives[0])
	m.ctl(0, words("backup", "restore", from, "--data-dir", m.dir, "--replace"))
	wantRecorded(m.dir, drives...)
}
