package backup

import (
	"bytes"
	"crypto/rand"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/auth/transit/transittest"
)

func TestObjectsAreExtractedWithoutANode(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, shape := range []shape{{1, 3}, {3, 1}} {
		t.Run(shape.String(), func(t *testing.T) {
			vault := transittest.New(t)
			vault.CreateKey("outside")
			s := startSite(t, shape, "PARTSTORE_VAULT_ADDRESS="+vault.Config().Address, "PARTSTORE_VAULT_TOKEN_FILE="+vault.Config().TokenFile)
			c, dir := newClient(s, 1), filepath.Join(t.TempDir(), "backup")
			c.change(30)
			s.partctl(0, nil, "backup", "create", dir)
			c.change(40)
			files, skipped := c.putOddObjects()
			s.partctl(0, nil, "backup", "create", dir)
			s.destroy()

			c.checkExtractedVersions(dir)
			s.checkExtractedFiles(dir, files, skipped)
			s.checkExtractErrors(dir)
			s.damageFirst(dir, files["d/large"][:20])
			if shape.nodes > 1 { // a single node's backup has parity
				delete(files, "d/large")
				skipped["d/large"] = "damaged"
				s.partctl(1, nil, "backup", "extract", dir, "odd", "d/large", "--to", "-")
			}
			s.checkExtractedFiles(dir, files, skipped)
			if out, err := s.command("backup", "list", dir).CombinedOutput(); shape.nodes > 1 && !bytes.Contains(out, []byte("has damaged data")) {
				t.Errorf("the extraction has not recorded the damage: %s, %v", out, err)
			}
		})
	}
}

// putOddObjects returns the files that an extraction must write, and the reasons for the other keys.
func (c *client) putOddObjects() (files, skipped map[string]string) {
	c.partctl(0, nil, "bucket", "create", "odd")
	c.partctl(0, nil, "kms", "create", "outside", "--transit", "outside")
	put := func(key, body string, header ...string) {
		_, err := c.send(http.MethodPut, "/odd/"+url.PathEscape(key), body, header...)
		c.Must(err, key)
	}
	files = map[string]string{"a": "file", "empty": "", "d/large": rand.Text() + strings.Repeat("x", 200_000), "\x1b[2J\nx": "\x00\xff"}
	skipped = map[string]string{"a/b": "path_taken", "../\x1bx": "invalid_name", strings.Repeat("n", 300): "invalid_name"}
	for _, objects := range []map[string]string{files, skipped, {"d/": ""}} {
		for key, body := range objects {
			put(key, body)
		}
	}
	put("vault", "secret", "X-Amz-Server-Side-Encryption", "aws:kms", "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", "outside")
	skipped["vault"] = "encrypted"
	return files, skipped
}

// checkExtractedVersions compares every listed version with the ledger.
func (c *client) checkExtractedVersions(dir string) {
	want := maps.Clone(c.current())
	maps.DeleteFunc(want, func(it item, _ content) bool { return it.upload != "" })
	for _, bucket := range buckets {
		var listing struct {
			Objects []struct {
				Key     string
				Version string `json:"version_id"`
				Current bool
				Marker  bool `json:"delete_marker"`
			}
		}
		c.partctl(0, &listing, "backup", "ls", dir, bucket, "--versions")
		previous, current := "", map[string]string{}
		for _, v := range listing.Objects {
			it := item{path: "/" + bucket + "/" + v.Key, version: v.Version}
			stored, known := want[it]
			if !known || v.Key < previous || v.Current != (v.Key != previous) || v.Marker != (stored == deleteMarker) {
				c.T.Errorf("unexpected after %q: %+v", previous, v)
			}
			body, err := c.command("backup", "extract", dir, bucket, v.Key, "--version-id", v.Version, "--to", "-").Output()
			if (err != nil) != v.Marker || string(body) != stored.body {
				c.T.Errorf("%+v: %d of %d bytes, %v", v, len(body), len(stored.body), err)
			}
			if v.Current && !v.Marker {
				current[v.Key] = stored.body
			}
			previous = v.Key
			delete(want, it)
		}
		to := c.T.TempDir()
		if c.partctl(0, nil, "backup", "extract", dir, bucket, "--to", to); !maps.Equal(c.filesIn(to), current) {
			c.T.Errorf("the files of %s are not its current objects", bucket)
		}
	}
	if len(want) > 0 {
		c.T.Errorf("not listed: %v", slices.Collect(maps.Keys(want)))
	}
}

func (s *site) checkExtractedFiles(dir string, files, skipped map[string]string) {
	to := filepath.Join(s.T.TempDir(), "new")
	for _, args := range [][]string{{"backup", "ls", dir, "odd"}, {"backup", "extract", dir, "odd", "--to", to}} {
		out, _ := s.command(args...).CombinedOutput()
		if s.T.Logf("%s", out); bytes.ContainsRune(out, 0x1b) || !bytes.Contains(out, []byte(`$'../\033x'`)) {
			s.T.Errorf("%v does not quote keys", args)
		}
	}
	var again struct {
		Unchanged int
		Skipped   []struct{ Key, Reason string }
	}
	s.partctl(exitIncomplete, &again, "backup", "extract", dir, "odd", "--to", to)
	reasons := map[string]string{}
	for _, o := range again.Skipped {
		reasons[o.Key] = o.Reason
	}
	if got := s.filesIn(to); !maps.Equal(got, files) || !maps.Equal(reasons, skipped) || again.Unchanged != len(files) {
		s.T.Errorf("files %q, result %+v", slices.Sorted(maps.Keys(got)), again)
	}
	s.Must(os.WriteFile(filepath.Join(to, "a"), []byte("mine"), 0o600))
	if s.partctl(exitIncomplete, nil, "backup", "extract", dir, "odd/a", "--to", to); s.filesIn(to)["a"] != "mine" {
		s.T.Error("an existing file was replaced")
	}
}

func (s *site) checkExtractErrors(dir string) {
	to := s.T.TempDir()
	for line, status := range map[string]int{
		"odd d/": 0, "odd --prefix d/l": 0, "odd d": 1, "absent": 1, "odd --prefix z": 1, "odd --backup 1": 1, "odd a --version-id 7": 1,
		"odd a --prefix a": 2, "odd --version-id null": 2, "odd --backup 0": 2, "odd --prefix=": 2,
	} {
		s.partctl(status, nil, append([]string{"backup", "extract", "--to", to, dir}, strings.Fields(line)...)...)
	}
	if got := slices.Collect(maps.Keys(s.filesIn(to))); !slices.Equal(got, []string{"d/large"}) {
		s.T.Errorf("the folder gave %q", got)
	}
	s.partctl(2, nil, "backup", "extract", dir, "odd", "--to", "-")
}

// damageFirst changes one occurrence of text in the files of dir.
func (s *site) damageFirst(dir, text string) {
	for name, content := range s.filesIn(dir) {
		if strings.Contains(content, text) {
			s.Must(os.WriteFile(filepath.Join(dir, name), []byte(strings.Replace(content, text, "!"+text[1:], 1)), 0o600))
			return
		}
	}
	s.T.Fatal("the backup does not contain the text")
}

func (s *site) filesIn(dir string) map[string]string {
	files := map[string]string{}
	s.Must(fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(content)
		return err
	}))
	return files
}
