package backup

import (
	"net/http"
	"path/filepath"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func (s *site) wantBackups(dir string, want ...int) {
	s.T.Helper()
	var backups []struct{ Number int }
	s.partctl(0, &backups, "backup", "list", dir)
	var got []int
	for _, b := range backups {
		got = append(got, b.Number)
	}
	if !slices.Equal(got, want) {
		s.T.Fatalf("the directory has the backups %v, want %v", got, want)
	}
}

// The old and the new cluster both keep making backups while the older of two backups is restored.
func TestNightlyBackupsSpareWhatARestoreNeeds(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	old := startSite(t, shape{3, 1})
	dir, later := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "later")
	old.expect(http.StatusOK, "", "PUT /data", "")
	old.expect(http.StatusOK, "", "PUT /data/wanted", "text")
	old.partctl(0, nil, "backup", "create", dir, "--keep", "2")
	finished := old.restoreMetadata(dir, shape{1, 1})
	unfinished := old.restoreMetadata(dir, shape{1, 1})
	old.expect(http.StatusNoContent, "", "DELETE /data/wanted", "")
	old.partctl(0, nil, "backup", "create", dir)
	old.partctl(0, nil, "backup", "create", later)

	unfinished.refuses("restore is not finished", "backup", "create", dir)
	unfinished.partctl(exitIncomplete, nil, "backup", "repair", later)
	unfinished.refuses("restore is not finished", "backup", "create", dir)
	unfinished.partctl(0, nil, "registry", "release")
	unfinished.AwaitStatus(1, "the missing object is reported", func(s admin.Status) bool {
		return s.Health == admin.HealthDegraded && reports(s, admin.ReasonRestoreUnfinished)
	})
	unfinished.partctl(exitIncomplete, nil, "backup", "create", dir)
	old.wantBackups(dir, 1, 2, 3)

	finished.partctl(0, nil, "backup", "repair", dir)
	finished.expect(http.StatusOK, "text", "GET /data/wanted", "")
	finished.partctl(0, nil, "backup", "create", dir)
	old.refuses("was restored from this one", "backup", "create", dir)
	old.wantBackups(dir, 1, 2, 3, 4)

	finished.partctl(0, nil, "registry", "release")
	finished.partctl(0, nil, "backup", "create", dir)
	old.wantBackups(dir, 1, 4, 5)

	pins, err := filepath.Glob(filepath.Join(dir, "*.pin-*"))
	if err != nil || len(pins) != 1 {
		t.Fatalf("pins %q, %v; want only that of the unfinished restore", pins, err)
	}
	finished.partctl(0, nil, "backup", "unpin", dir, filepath.Base(pins[0]))
	finished.partctl(0, nil, "backup", "create", dir)
	old.wantBackups(dir, 5, 6)
}
