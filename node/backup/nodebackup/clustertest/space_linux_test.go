package clustertest

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestAClusterIsBackedUpToAFullDrive(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	drive := t.TempDir()
	if err := syscall.Mount("drive", drive, "tmpfs", 0, "size=32m"); err != nil {
		t.Skip("SKIPPED: nothing can be mounted here:", err)
	}
	t.Cleanup(func() { syscall.Unmount(drive, syscall.MNT_DETACH) })
	s := startSite(t, 3)
	s.dir = filepath.Join(drive, "backup")
	for range 3 { // two backups fit, but not three
		s.put(slices.Repeat([]int{1 << 20}, 11)...)
		s.backUp(s.Admin(1), options{Keep: 2})
	}

	s.put(slices.Repeat([]int{4 << 20}, 9)...)
	if _, err := s.try(s.Admin(1), options{}); err == nil || !strings.Contains(err.Error(), "lacks about") {
		t.Errorf("a backup that cannot fit ends with %v", err)
	}
	s.Must(syscall.Mount("", drive, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	if lost, parts := slices.Concat(s.lostKeys(2), s.lostKeys(3)), len(s.stored("parts")); len(lost) > 0 || parts != 22 {
		t.Errorf("the earlier backups have lost %q, and the directory has %d parts, want 22", lost, parts)
	}
}

func TestAFirstBackupThatCannotFitCopiesNoData(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	drive := t.TempDir()
	if err := syscall.Mount("drive", drive, "tmpfs", 0, "size=8m"); err != nil {
		t.Skip("SKIPPED: nothing can be mounted here:", err)
	}
	t.Cleanup(func() { syscall.Unmount(drive, syscall.MNT_DETACH) })
	s := startSite(t, 1)
	s.dir = filepath.Join(drive, "backup")
	s.put(2<<20, 9<<20)
	noData := s.intercept(map[string]func(*exchange){"chunks": func(*exchange) { t.Error("data was requested") }})
	if _, err := s.try(noData, options{}); err == nil || !strings.Contains(err.Error(), "first backup, which needs about 11") {
		t.Errorf("the backup ends with %v", err)
	}
	if _, err := s.try(s.Admin(1), options{SkipSpaceCheck: true}); err == nil || !strings.Contains(err.Error(), "is full") {
		t.Errorf("without the check, the backup ends with %v", err)
	}
	s.remove("1")
	s.backUp(s.Admin(1), options{})
}
