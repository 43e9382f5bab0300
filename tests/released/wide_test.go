package released

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

// wideSince is the cluster version from which small parts of a wide scheme get fewer data chunks.
const wideSince = metadata.Version9

// The current code reads the parts of all sizes that a release stored with 12+4, although four drives are missing.
func TestDirectoriesWithAWideSchemeOpenWhole(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range releases(t)[wideSince-1:] {
		t.Run(r.String(), func(t *testing.T) {
			archive := filepath.Join("testdata", fmt.Sprintf("wide-%d.tar.gz", r.Version))
			if *update == r.Version {
				recordWide(t, programsOf(t, r), archive)
			}
			dir := t.TempDir()
			if err := unpack(archive, dir); err != nil {
				t.Fatal(err)
			}
			s := startWide(t, today, dir, 12)
			b, err := os.ReadFile(filepath.Join(dir, "told.json"))
			s.Must(err)
			s.Must(json.Unmarshal(b, s.ledger))
			s.complete(s.Open[0])
			s.checkEach()
			for key, scheme := range map[string]string{"small": "1+4", "replaced": "4+4", "dir/large": "12+4"} {
				if out, _ := s.ctl(today.partctl, 1, "object", "inspect", bucket, key); !strings.Contains(string(out), scheme) {
					t.Errorf("%s does not have the scheme %s:\n%s", key, scheme, out)
				}
			}
		})
	}
}

// startWide starts a single node with the scheme 12+4. The data directory is the first of its drives.
func startWide(t *testing.T, p programs, dir string, drives int) *shelf {
	t.Helper()
	var paths []string
	for i := 2; i <= drives; i++ {
		path := filepath.Join(dir, fmt.Sprint("drive", i))
		if err := os.MkdirAll(path, 0o700); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	c := startAlone(t, p.partd, dir, "PARTSTORE_SCHEME=12+4", "PARTSTORE_STORE_DIRS="+strings.Join(paths, ","))
	return &shelf{cluster: c, ledger: &ledger{Objects: map[string]object{}}}
}

func recordWide(t *testing.T, p programs, archive string) {
	dir := t.TempDir()
	s := startWide(t, p, dir, 16)
	s.rises(p.knows)
	s.healthy(1) // all drives are online, so that no part gets a smaller scheme
	s.Must(s.Client(1).CreateBucket(t.Context(), bucket))
	s.fill()
	s.obey(p.partctl, "wait --for clean")
	s.Must(s.Kill(1))
	b, err := json.MarshalIndent(s.ledger, "", " ")
	s.Must(err)
	s.Must(os.WriteFile(filepath.Join(dir, "told.json"), b, 0o600))
	s.Must(os.Remove(s.Log(1)))
	s.Must(pack(dir, archive))
}
