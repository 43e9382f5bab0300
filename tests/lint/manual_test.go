package lint

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// textFiles returns the content of the repository's files whose path matches a pattern.
func textFiles(t *testing.T, pattern string) map[string]string {
	t.Helper()
	files, wanted := map[string]string{}, regexp.MustCompile(pattern)
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (name == "bin" || name != "." && name != ".ci" && strings.HasPrefix(name, ".")):
			return fs.SkipDir
		case d.Type().IsRegular() && wanted.MatchString(name):
			text, err := os.ReadFile(filepath.Join(root, name))
			files[name] = string(text)
			return err
		}
		return nil
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("files that match %s: %d, %v", pattern, len(files), err)
	}
	return files
}

// exists reports whether a target such as "docs/guides/tls.md#renew" exists.
func exists(t *testing.T, target string) bool {
	t.Helper()
	name, anchor, _ := strings.Cut(target, "#")
	if _, err := os.Stat(filepath.Join(root, name)); err != nil || anchor == "" {
		return err == nil
	}
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(manual.Parse(name, string(text)), func(s manual.Section) bool {
		return s.Ref == target || strings.Contains(s.Prose, `<a id="`+anchor+`">`)
	})
}

func checkLink(t *testing.T, from, target string) {
	t.Helper()
	if !exists(t, target) {
		t.Errorf("%s links to %s, which does not exist", from, target)
	}
}

var markdownLink = regexp.MustCompile(`\]\(([^)#:]*)(#[^)]*)?\)`)

// linkTarget returns what a match of markdownLink on a page refers to, from the repository's root.
func linkTarget(page string, link []string) string {
	if link[1] != "" {
		page = path.Join(path.Dir(page), link[1])
	}
	return page + link[2]
}

func TestLinksBetweenPages(t *testing.T) {
	testtier.Gate(t)
	for name, text := range textFiles(t, `\.md$`) {
		for _, s := range manual.Parse(name, text) {
			for _, m := range markdownLink.FindAllStringSubmatch(s.Prose, -1) {
				checkLink(t, name, linkTarget(name, m))
			}
		}
	}
}

var manualPath = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)

// Alerts, help texts and comments name pages.
func TestLinksIntoTheManual(t *testing.T) {
	testtier.Gate(t)
	for name, text := range textFiles(t, `^(deploy|scripts|\.ci)/|^Makefile$|\.(go|yml|js|html)$`) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, target := range manualPath.FindAllString(text, -1) {
			checkLink(t, name, target)
		}
	}
}

func TestTheIndexListsEveryPage(t *testing.T) {
	testtier.Gate(t)
	index := textFiles(t, `^docs/README\.md$`)["docs/README.md"]
	for name := range textFiles(t, `^docs/(guides|reference|design)/[^/]*\.md$`) {
		if !strings.Contains(index, "("+strings.TrimPrefix(name, "docs/")+")") {
			t.Errorf("docs/README.md does not link to %s", name)
		}
	}
}

const guides = `^docs/(quick-start|concepts|guides/.*)\.md$`

var (
	generatedPage = regexp.MustCompile(`^docs/reference/(configuration|health-codes|metrics|partctl|partd)\.md$`)
	generatedPart = regexp.MustCompile(`(?s)<!-- [^>]*make generate.*`)
)

// The size of the manual is only reported, because a limit leads to cryptic sentences.
func TestReportTheSizeOfTheManual(t *testing.T) {
	testtier.Gate(t)
	pages := textFiles(t, `^(docs/.*|README|CHANGELOG|CONTRIBUTING|SECURITY)\.md$`)
	var forUsers, forContributors int
	for name, text := range pages {
		if generatedPage.MatchString(name) {
			text = generatedPart.ReplaceAllString(text, "")
		}
		if words := len(strings.Fields(text)); name == "CONTRIBUTING.md" || strings.HasPrefix(name, "docs/design/") {
			forContributors += words
		} else {
			forUsers += words
		}
	}
	t.Logf("NOTE: the manual has %d words without the generated references; the pages for contributors have %d", forUsers, forContributors)
}

// forbid fails for each match of a pattern in the pages.
func forbid(t *testing.T, pages map[string]string, pattern, advice string) {
	t.Helper()
	forbidden := regexp.MustCompile(pattern)
	for name, text := range pages {
		for _, found := range forbidden.FindAllString(text, -1) {
			t.Errorf("%s has %q; %s", name, found, advice)
		}
	}
}

func TestOnlyTheChangelogNamesClusterVersions(t *testing.T) {
	testtier.Gate(t)
	pages := textFiles(t, guides+`|^docs/reference/.*\.md$`)
	forbid(t, pages, `(?i)cluster\s+versions?(\]\([^)]*\))?\s+\d+`, "describe the current release, and put what differs in CHANGELOG.md")
}

// A setting that is appended twice keeps the node from starting.
func TestNoGuideAppendsToTheSettingsFile(t *testing.T) {
	testtier.Gate(t)
	forbid(t, textFiles(t, guides), `(>>|\btee\s+(-a|--append))\s*\S*partstore\.ya?ml`, `use "partd config set"`)
}

func TestNoPageOnlyPointsToAnother(t *testing.T) {
	testtier.Gate(t)
	forbid(t, textFiles(t, `^docs/.*\.md$`), `(?i)this\s+page\s+has\s+moved`, "delete the page, and correct the links to it")
}

func TestOneTableSaysWhatHasBeenTried(t *testing.T) {
	testtier.Gate(t)
	pages := textFiles(t, guides+`|^docs/reference/.*\.md$`)
	forbid(t, pages, `(?i)\bone\s+trial\b|with\s+Partstore\s+\d`, "add a row to docs/reference/tested.md")
}
