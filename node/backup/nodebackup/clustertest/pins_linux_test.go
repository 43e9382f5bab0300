package clustertest

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

func TestPinsOnAFullOrReadOnlyDrive(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	drive := t.TempDir()
	if err := syscall.Mount("drive", drive, "tmpfs", 0, "size=32m"); err != nil {
		t.Skip("SKIPPED: nothing can be mounted here:", err)
	}
	t.Cleanup(func() { syscall.Unmount(drive, syscall.MNT_DETACH) })
	s := startSite(t, 1)
	s.dir = filepath.Join(drive, "backup")
	pin := func(number int) (p *nodebackup.RestorePin) {
		s.onBackup(number, func(d *nodebackup.Dir, m *nodebackup.Manifest) {
			var err error
			p, err = d.PinForRestore(m, t.TempDir())
			s.Must(err)
		})
		return p
	}
	s.put(11 << 20)
	for range 2 { // a third does not fit
		s.backUp(s.Admin(1), options{Keep: 2})
		s.put(11 << 20)
	}
	first := pin(1)
	if _, err := s.try(s.Admin(1), options{}); err == nil || !strings.Contains(err.Error(), "backup unpin") || len(s.lostKeys(1)) > 0 {
		t.Fatalf("a backup that needs the space of a pinned one ends with %v", err)
	}
	first.Finish()
	second := pin(2)
	s.write("1.pin-extract-running", nil)
	if b := s.backUp(s.Admin(1), options{}); !slices.Equal(b.Deleted, []int{1}) || len(s.lostKeys(2)) > 0 {
		t.Fatalf("a backup that must free space during the restore of another deletes %v", b.Deleted)
	}
	second.Finish()

	s.Must(syscall.Mount("", drive, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	if warning := pin(3).Warning; !strings.Contains(warning, "could not be pinned") {
		t.Errorf("on a read-only drive, the warning is %q", warning)
	}
	s.onBackup(3, func(d *nodebackup.Dir, m *nodebackup.Manifest) {
		if damage, warnings, err := d.VerifyAndRecord(t.Context(), m, noProgress); err != nil || damage.LostParts > 0 || len(warnings) != 1 {
			t.Errorf("verification: %+v, %q, %v", damage, warnings, err)
		}
	})
}
