package registrybackup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// tightDrive has space for so many files of one size in a directory.
type tightDrive struct {
	vfs.OS
	files, size int
}

func (d *tightDrive) Space(dir string) (vfs.Space, error) {
	entries, err := os.ReadDir(dir)
	free := int64(maxReserve + d.files*d.size)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			free -= info.Size()
		}
	}
	return vfs.Space{Capacity: 1 << 40, Free: free}, err
}

func TestACopyReplacesOnlyWhatItMay(t *testing.T) {
	intact, err := os.ReadFile("../../../metadata/internal/catalog/testdata/backup.golden")
	if err != nil {
		t.Fatal(err)
	}
	damaged := make([]byte, len(intact))
	drive := &tightDrive{size: len(intact)}
	cfg, dir := daily(drive, 1), t.TempDir()
	cfg.Dir = t.TempDir()
	var copies []string
	for i, step := range []struct {
		name        string
		cluster     byte
		content     []byte
		spaceFor    int
		keepEarlier bool
		want        []int // the steps whose copies are left
	}{
		{"first", 1, intact, 9, false, []int{0}},
		{"damaged", 1, damaged, 9, false, []int{0}},
		{"damaged, on a full drive", 1, damaged, 1, false, []int{0}},
		{"too large", 1, intact, 0, false, []int{0}},
		{"on a full drive", 1, intact, 1, false, []int{4}},
		{"after a restore", 2, intact, 9, true, []int{4, 5}},
		{"during the hold", 2, intact, 9, true, []int{4, 6}},
		{"after the release", 2, intact, 9, false, []int{7}},
	} {
		cfg.Cluster, drive.files = layout.ClusterID{step.cluster}, step.spaceFor
		s := New(cfg)
		file := s.file(time.Unix(int64(i), 0))
		copies = append(copies, filepath.Join(dir, filepath.Base(file)))
		err := errors.Join(os.WriteFile(file, step.content, 0o600), s.CopyTo(t.Context(), file, dir, step.keepEarlier))
		got, _ := filepath.Glob(dir + "/*")
		same := slices.EqualFunc(got, step.want, func(file string, step int) bool { return file == copies[step] })
		if !same || (err == nil) != slices.Contains(step.want, i) {
			t.Fatalf("%s: %v, %q; want the copies of steps %v", step.name, err, got, step.want)
		}
	}
}
