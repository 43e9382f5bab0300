package backup

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestACopyOfANearlyFullDriveFitsOnItsLike(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	const objects, size = 104, 500_000
	s, drive := startSite(t, shape{1, 1}), newShare(t, "64m")
	s.Must(drive.disappear())
	drive.image += "-without-journal"
	drive.run("mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-O", "^has_journal", drive.image, "64m")
	drive.run("mount", "-o", "loop", drive.image, drive.at)
	dir, body := filepath.Join(drive.at, "backup"), make([]byte, size)
	each := func(first, step int, method string) {
		for i := first; i < objects; i += step {
			if method == http.MethodDelete {
				s.expect(http.StatusNoContent, "", fmt.Sprint("DELETE /data/", i), "")
				continue
			}
			rand.Read(body)
			s.expect(http.StatusOK, "", fmt.Sprint("PUT /data/", i), string(body))
		}
		var b struct{ Warnings []string }
		if s.partctl(0, &b, "backup", "create", dir, "--keep", "1", "--quick"); strings.Contains(fmt.Sprint(b.Warnings), "space") {
			t.Fatal(b.Warnings)
		}
	}
	s.expect(http.StatusOK, "", "PUT /data", "")
	each(0, 1, http.MethodPut)
	for round := range 5 {
		each(round, 12, http.MethodDelete)
		each(round, 12, http.MethodPut)
	}
	copied := filepath.Join(mountTmpfs(t, t.TempDir(), "59m"), "copy")
	drive.run("cp", "-r", "--sparse=never", dir, copied)
	s.partctl(0, nil, "backup", "verify", copied)
}
