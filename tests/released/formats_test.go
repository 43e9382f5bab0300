package released

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testtier"
)

// readerOf is what is added to a release so that it answers what it makes of bytes, by
// its place there. testdata/reader-N has the files that are new or differ from release N
// on. Their names end with .txt, for here none of them compiles.
func readerOf(t *testing.T, r released.Release) map[string][]byte {
	t.Helper()
	add := map[string][]byte{}
	for version := 1; version <= r.Version; version++ {
		tree := os.DirFS(filepath.Join("testdata", fmt.Sprintf("reader-%d", version)))
		err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				add[strings.TrimSuffix(name, ".txt")], err = fs.ReadFile(tree, name)
			}
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
	return add
}

// Releases decide and read what today's program writes for clusters of their versions.
// The tests that compare are beside what they compare: all that begin with TestRelease.
func TestReleasesReadAndDecideTheSame(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	var programs []string
	for _, r := range runnableReleases(t) {
		program, err := r.Build("reader", readerOf(t, r))
		if errors.Is(err, released.ErrNoHistory) {
			t.Skipf("SKIPPED: %v", err)
		}
		if err != nil {
			t.Fatal(err)
		}
		programs = append(programs, fmt.Sprintf("%d=%s", r.Version, program))
	}
	out, err := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-v", "-run", "^TestRelease",
		"github.com/partstore/partstore/metadata", "github.com/partstore/partstore/metadata/internal/catalog",
		"github.com/partstore/partstore/metadata/internal/link", "github.com/partstore/partstore/metadata/internal/snapshot", "github.com/partstore/partstore/node/peer/gossip",
		"-readers", strings.Join(programs, ",")).CombinedOutput()
	if passed := strings.Count(string(out), "\n--- PASS: TestRelease"); err != nil || passed != 6 {
		t.Errorf("%d tests passed, want 6: %v\n%s", passed, err, out)
	}
}
