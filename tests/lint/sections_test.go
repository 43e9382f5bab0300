package lint

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// sectionScripts returns the scripts that decide which tests run, without their comments.
func sectionScripts(t *testing.T) string {
	t.Helper()
	scripts := textFiles(t, `^(\.ci/run|scripts/(test|lint|slow|soak|lib-sections|smoke|clients|machines)|tests/pinned\.txt)$`)
	return regexp.MustCompile(`(?m)(^|\s)#.*$`).ReplaceAllString(strings.Join(slices.Collect(maps.Values(scripts)), "\n"), "")
}

func TestEverySuiteIsInASection(t *testing.T) {
	testtier.Gate(t)
	scripts := sectionScripts(t)
	for name := range textFiles(t, `^tests/.*_test\.go$`) {
		if suite := strings.Split(name, "/")[1]; !regexp.MustCompile(`tests/` + suite + `\b`).MatchString(scripts) {
			t.Errorf("neither .ci/run nor scripts/slow runs %s", name)
		}
	}
}

// The report of a release run takes a soak test's word that the soak runs it.
func TestTheSoakRunsEverySoakTest(t *testing.T) {
	testtier.Gate(t)
	script := textFiles(t, `^scripts/soak$`)["scripts/soak"]
	selected := regexp.MustCompile(`\w+`).FindAllString(regexp.MustCompile(`-skip "[^"]*"`).ReplaceAllString(script, ""), -1)
	declaration := regexp.MustCompile(`(?m)^\t+(testtier\.Soak|soakTier)\(t\)$`)
	for name, text := range textFiles(t, `_test\.go$`) {
		suite := path.Dir(name) // which a section names itself, or through the script of the same name
		if declaration.MatchString(text) && !regexp.MustCompile(` (\./`+suite+`|scripts/`+path.Base(suite)+`)[ ;\n]`).MatchString(script) {
			t.Errorf("scripts/soak does not run the soak tests of %s", name)
		}
		for function := range strings.SplitSeq(text, "\nfunc ") {
			test, _, _ := strings.Cut(function, "(")
			if strings.HasPrefix(test, "Test") && declaration.MatchString(function) && !slices.Contains(selected, test) {
				t.Errorf("no section of scripts/soak selects %s of %s with -run", test, name)
			}
		}
	}
}

// A renamed test would silently drop out of its section.
func TestSectionsNameTestsThatExist(t *testing.T) {
	testtier.Gate(t)
	tests := slices.Collect(maps.Values(textFiles(t, `_test\.go$`)))
	for _, name := range regexp.MustCompile(`\bTest[A-Z]\w*`).FindAllString(sectionScripts(t), -1) {
		if !slices.ContainsFunc(tests, func(text string) bool { return strings.Contains(text, "\nfunc "+name+"(") }) {
			t.Errorf("a section names %s, which does not exist", name)
		}
	}
}

// Otherwise a test of these suites would become part of "go test ./...".
func TestSystemTestsDeclareATier(t *testing.T) {
	testtier.Gate(t)
	test := regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\) \{(\n\ttesttier\.(Gate|Slow|Soak)\()?`)
	modules := textFiles(t, `^tests/[^/]+/go\.mod$`)
	for name, text := range textFiles(t, `^tests/[^/]+/[^/]+_test\.go$`) {
		if _, ownModule := modules[path.Dir(name)+"/go.mod"]; ownModule {
			continue
		}
		for _, match := range test.FindAllStringSubmatch(text, -1) {
			if match[2] == "" {
				t.Errorf("%s: %s must begin with testtier.Gate(t), Slow(t) or Soak(t)", name, match[1])
			}
		}
	}
}

// tests/tally reads only the first statement.
func TestATestDeclaresOneTier(t *testing.T) {
	testtier.Gate(t)
	const afterAStatement = `(?m)^\t.*\n\ttesttier\.(Gate|Slow|Soak)\(`
	forbid(t, textFiles(t, `_test\.go$`), afterAStatement, "declare the tier once, in the first statement")
}

// tests/tally cannot find a test that a build tag hides.
func TestNoBuildTagSelectsTests(t *testing.T) {
	testtier.Gate(t)
	forbid(t, textFiles(t, `_test\.go$`), `(?m)^//go:build .*\b(system|integration|slow|gate|e2e|ignore)\b`, "declare a tier with testtier")
}

// A function without a line in the table would never run, and other sections may hide that by running the same tests.
func TestTheTableHasEverySection(t *testing.T) {
	testtier.Gate(t)
	files := textFiles(t, `^(\.ci/run|scripts/(slow|soak)|tests/sections\.txt)$`)
	names := func(pattern, text string) (found []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			found = append(found, strings.ReplaceAll(match[1], "_", "-"))
		}
		return slices.Sorted(slices.Values(found))
	}
	for tier, script := range map[string]string{"gate": ".ci/run", "slow": "scripts/slow", "soak": "scripts/soak"} {
		functions := slices.DeleteFunc(names(`(?m)^section_(\w+)\(\)`, files[script]), func(name string) bool { return name == "setup" })
		if lines := names(`(?m)^`+tier+` +(\S+)`, files["tests/sections.txt"]); !slices.Equal(functions, lines) {
			t.Errorf("%s has the sections %q, but tests/sections.txt has %q", script, functions, lines)
		}
	}
}
