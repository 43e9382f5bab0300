//go:build system

package lint

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// sectionScripts returns the scripts that decide which tests run, without their comments.
func sectionScripts(t *testing.T) string {
	t.Helper()
	scripts := textFiles(t, `^(\.ci/run|scripts/(test|lint|slow|lib-sections|smoke|clients|machines))$`)
	return regexp.MustCompile(`(?m)(^|\s)#.*$`).ReplaceAllString(strings.Join(slices.Collect(maps.Values(scripts)), "\n"), "")
}

func TestEverySuiteIsInASection(t *testing.T) {
	scripts := sectionScripts(t)
	for name := range textFiles(t, `^tests/.*_test\.go$`) {
		if suite := strings.Split(name, "/")[1]; !regexp.MustCompile(`tests/` + suite + `\b`).MatchString(scripts) {
			t.Errorf("neither .ci/run nor scripts/slow runs %s", name)
		}
	}
}

// A renamed test would silently drop out of its section.
func TestSectionsNameTestsThatExist(t *testing.T) {
	tests := slices.Collect(maps.Values(textFiles(t, `_test\.go$`)))
	for _, name := range regexp.MustCompile(`\bTest[A-Z]\w*`).FindAllString(sectionScripts(t), -1) {
		if !slices.ContainsFunc(tests, func(text string) bool { return strings.Contains(text, "\nfunc "+name+"(") }) {
			t.Errorf("a section names %s, which does not exist", name)
		}
	}
}

// Without the tag, a suite would become part of "go test ./...".
func TestSystemSuitesHaveTheirBuildTag(t *testing.T) {
	modules := textFiles(t, `^tests/[^/]+/go\.mod$`)
	for name, text := range textFiles(t, `^tests/[^/]+/[^/]+_test\.go$`) {
		_, ownModule := modules[path.Dir(name)+"/go.mod"]
		if !ownModule && !strings.HasPrefix(text, "//go:build system\n") {
			t.Errorf(`%s must start with "//go:build system"`, name)
		}
	}
}

// The gate sets the tag, so it would not notice an untagged test that needs a tagged file.
func TestTheBuildTagCoversWholeTestPackages(t *testing.T) {
	texts := textFiles(t, `_test\.go$`)
	tagged := map[[2]string]bool{}
	for _, s := range sources(t) {
		if !s.test {
			continue
		}
		pkg := [2]string{s.dir, s.file.Name.Name}
		hasTag := strings.HasPrefix(texts[s.path], "//go:build system\n")
		if others, seen := tagged[pkg]; seen && others != hasTag {
			t.Errorf(`%s: all test files of package %s must have the build tag "system", or none`, s.path, s.file.Name.Name)
		}
		tagged[pkg] = hasTag
	}
}
