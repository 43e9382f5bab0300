package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// looked are texts that operators see and look up, as the code declares them, and the
// pages under docs that say what they mean.
var looked = []struct {
	declared *regexp.Regexp
	page     string
}{
	{regexp.MustCompile(`\tEvent\w+ += "([a-z-]+)"`), "reference/logs.md"},
	{regexp.MustCompile(`\tReason\w+ += "([a-z_]+)"`), "reference/health-codes.md"},
}

func TestOperatorsFindWhatTheySee(t *testing.T) {
	testtier.Gate(t)
	all := sources(t)
	for _, l := range looked {
		page, err := os.ReadFile(filepath.Join(root, "docs", l.page))
		if err != nil {
			t.Fatal(err)
		}
		found := 0
		for _, s := range all {
			if s.test {
				continue
			}
			code, err := os.ReadFile(filepath.Join(root, s.path))
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range l.declared.FindAllStringSubmatch(string(code), -1) {
				found++
				if !strings.Contains(string(page), "`"+m[1]) && !strings.Contains(string(page), "# "+m[1]+"\n") {
					t.Errorf("%s: %s is not in docs/%s", s.path, m[1], l.page)
				}
			}
		}
		if found == 0 {
			t.Errorf("nothing is declared as %s", l.declared)
		}
	}
}

var sourceName = regexp.MustCompile("`([a-z0-9_/]+\\.go)`")

// A file is named from the root, or from the page's own directory.
func TestDocumentsNameFilesThatExist(t *testing.T) {
	testtier.Gate(t)
	for path, text := range textFiles(t, `\.md$`) {
		for _, m := range sourceName.FindAllStringSubmatch(text, -1) {
			_, fromRoot := os.Stat(filepath.Join(root, m[1]))
			_, fromPage := os.Stat(filepath.Join(root, filepath.Dir(path), m[1]))
			if fromRoot != nil && fromPage != nil {
				t.Errorf("%s names %s, which does not exist", path, m[1])
			}
		}
	}
}
