package backup

import (
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestAFullDriveKeepsWhatARestoreNeeds(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	drive := t.TempDir()
	if err := syscall.Mount("drive", drive, "tmpfs", 0, "size=32m"); err != nil {
		t.Skip("SKIPPED: nothing can be mounted here:", err)
	}
	t.Cleanup(func() { syscall.Unmount(drive, syscall.MNT_DETACH) })
	dir, empty := filepath.Join(drive, "backup"), filepath.Join(t.TempDir(), "empty")
	body := strings.Repeat("x", 11<<20) // the drive has space for two, but not for three
	old := startSite(t, shape{3, 1})
	old.expect(http.StatusOK, "", "PUT /data", "")
	old.partctl(0, nil, "backup", "create", empty)
	for range 2 {
		old.expect(http.StatusOK, "", "PUT /data/object", body)
		old.partctl(0, nil, "backup", "create", dir, "--keep", "2")
	}
	old.destroy()

	awaiting := old.restoreMetadata(dir, shape{1, 1})
	awaiting.partctl(exitIncomplete, nil, "backup", "repair", empty)
	awaiting.partctl(0, nil, "registry", "release")
	awaiting.expect(http.StatusOK, "", "PUT /data/new", body)
	awaiting.refuses("finish the restore", "backup", "create", dir)
	awaiting.wantBackups(dir, 1, 2)

	held := old.restoreMetadata(dir, shape{1, 1})
	held.partctl(0, nil, "backup", "repair", dir)
	held.refuses("release its hold", "backup", "create", dir)
	held.wantBackups(dir, 1, 2)
	held.partctl(0, nil, "backup", "verify", dir, "--backup", "1")

	held.partctl(0, nil, "registry", "release")
	held.partctl(0, nil, "backup", "create", dir)
	held.wantBackups(dir, 2, 3)
}
