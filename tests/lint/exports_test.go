package lint

import (
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// userPackages are meant for other modules. All other importable packages are kept for compatibility.
var userPackages = []string{"node", "node/admin", "partstoretest"}

const (
	userLabel          = "This package is meant for use in other modules."
	compatibilityLabel = "This package is importable only for compatibility."
	newExportsFile     = "testdata/new-exports.txt"
)

func isInternal(path string) bool { return strings.Contains("/"+path+"/", "/internal/") }

func TestImportablePackagesAreLabelled(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		if s.test || s.file.Doc == nil || s.file.Name.Name == "main" || isInternal(s.dir) || strings.HasPrefix(s.dir, "tests/") {
			continue
		}
		label := compatibilityLabel
		if slices.Contains(userPackages, s.dir) {
			label = userLabel
		}
		if !strings.Contains(s.file.Doc.Text(), label) {
			t.Errorf("%s: the package comment must say %q", s.path, label)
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

func TestNewExportsAreListed(t *testing.T) {
	testtier.Gate(t)
	sources(t) // read them, so that "go test" does not use a cached result after they change
	var released []string
	for _, lines := range releasedAPIs(t) {
		released = append(released, lines...)
	}
	prefix, packages := importablePackages(t, root)
	unlisted, stale := checkExports(prefix, packages, released, readList(t, newExportsFile))
	for _, name := range unlisted {
		t.Errorf("%s is a new export; move it to an internal package, or add it to tests/lint/%s", name, newExportsFile)
	}
	for _, name := range stale {
		t.Errorf("%s is released or gone; remove it from tests/lint/%s", name, newExportsFile)
	}
}

// checkExports compares a list with the unreleased exports outside userPackages: packages, declarations, and the
// fields and methods of released types.
func checkExports(module string, packages []*types.Package, released, listed []string) (unlisted, stale []string) {
	added := map[string]bool{}
	for line := range listAPI(module, packages, released).lines {
		added[subject(line)] = true
	}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) {
				added[strings.TrimPrefix(p.Path(), module)+"."+name] = true
			}
		}
	}
	for _, line := range released {
		delete(added, subject(line))
	}
	maps.DeleteFunc(added, func(name string, _ bool) bool {
		dir, _, _ := strings.Cut(name, ".")
		return dir == "_" || slices.Contains(userPackages, dir) // "_" has the types that callers cannot name
	})
	for _, name := range listed {
		if !added[name] {
			stale = append(stale, name)
		}
		delete(added, name)
	}
	return slices.Sorted(maps.Keys(added)), stale
}

func TestNewExportsAreRecognized(t *testing.T) {
	testtier.Gate(t)
	const before = "type T struct{}"
	released := listAPI("m/", apiFixture(t, before), nil).sorted()
	for _, c := range []struct{ name, after, newPackage, listed, unlisted, stale string }{
		{name: "unexported", after: "type T struct{ f int }; func f() {}"},
		{name: "function", after: before + "; func F() {}", unlisted: "p.F"},
		{name: "field", after: "type T struct{ F int }", unlisted: "p.T.F"},
		{name: "method behind an alias", after: before + "; func (T) M() {} --- type T = in.T", unlisted: "p.T.M"},
		{name: "alias", after: before + "; type A = T", unlisted: "p.A"},
		{name: "package", after: before, newPackage: "q", unlisted: "q"},
		{name: "package for users", after: before, newPackage: "node"},
		{name: "listed type", after: before + "; type U struct{ F int }", listed: "p.U"},
		{name: "listed but gone", after: before, listed: "p.F", stale: "p.F"},
		{name: "listed but released", after: before, listed: "p.T", stale: "p.T"},
	} {
		t.Run(c.name, func(t *testing.T) {
			packages := apiFixture(t, c.after)
			if c.newPackage != "" {
				packages = append(packages, types.NewPackage("m/"+c.newPackage, c.newPackage))
			}
			unlisted, stale := checkExports("m/", packages, released, strings.Fields(c.listed))
			if strings.Join(unlisted, " ") != c.unlisted || strings.Join(stale, " ") != c.stale {
				t.Errorf("got unlisted %q and stale %q, want %q and %q", unlisted, stale, c.unlisted, c.stale)
			}
		})
	}
}
