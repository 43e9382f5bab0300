package lint

import (
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// userPackages are meant for other modules. All other packages may change in any release.
var userPackages = []string{"node", "node/admin", "partstoretest"}

const userLabel = "This package is meant for use in other modules."

func isInternal(path string) bool { return strings.Contains("/"+path+"/", "/internal/") }

func TestOnlyUserPackagesAreLabelledForUse(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		if s.test || s.file.Doc == nil {
			continue
		}
		if labelled := strings.Contains(s.file.Doc.Text(), userLabel); labelled != slices.Contains(userPackages, s.dir) {
			t.Errorf("%s: the comments of %v, and of no other package, must say %q", s.path, userPackages, userLabel)
		}
	}
}

// This is the quick check. tests/gomodule builds the examples in another module.
func TestUserPackagesHaveExamplesWithoutInternalImports(t *testing.T) {
	testtier.Gate(t)
	all := sources(t)
	for _, dir := range userPackages {
		path := dir + "/example_test.go"
		i := slices.IndexFunc(all, func(s source) bool { return s.path == path })
		if i < 0 || !strings.HasSuffix(all[i].file.Name.Name, "_test") {
			t.Errorf("%s must exist, in an external test package", path)
			continue
		}
		for _, imp := range importsOf(all[i].file) {
			if isInternal(imp) {
				t.Errorf("%s imports %s, which other modules cannot import; add a type alias", path, imp)
			}
		}
	}
}
