package lint

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// Each fixture is the source of package p, after that of an internal package "in" and "---" if it has one.
func TestAPICheckRules(t *testing.T) {
	testtier.Gate(t)
	const (
		aliased  = "type T struct{ F Row }; type Row struct{ N int }; func (*T) M() {} --- type T = in.T"
		isSealed = "type I interface{ m() }; type T int; func (T) m() {}"
	)
	for _, c := range []struct{ name, before, after, want string }{
		{"removed function", "func F() {}", "", "removed: p.F func()"},
		{"removed alias", aliased, "type T struct{} --- var _ in.T", "removed: p.T type struct"},
		{"removed second alias", "type A int; type B = A", "type A int", "removed: p.B type = p.A"},
		{"alias becomes a type", "type A int; type B = A", "type A int; type B int", "changed: p.B type = p.A"},
		{"removed method behind an alias", aliased, strings.Replace(aliased, "M()", "m()", 1), "removed: p.T.M pointer method()"},
		{"changed field of a reachable type", aliased, strings.Replace(aliased, "N int", "N uint", 1), "changed: _.Row.N field int"},
		{"changed parameter", "func F(int) {}", "func F(int64) {}", "changed: p.F func(int)"},
		{"changed result", "func F() (n int) { return }", "func F() {}", "changed: p.F func() (int)"},
		{"no longer variadic", "func F(...int) {}", "func F([]int) {}", "changed: p.F func([]int...)"},
		{"another type of the same name", "type T int; func F(T) {}", "type T int --- type T int; func F(in.T) {}", "changed: p.F func(p.T)"},
		{"interface gains a method", "type I interface{ A() }", "type I interface{ A(); B() }", "changed: p.I type interface{A}"},
		{"interface becomes sealed", "type I interface{ A() }", "type I interface{ A(); b() }", "changed: p.I type interface{A}"},
		{"embedded interface gains a method", "type i interface{ A() }; type I interface{ i }", "type i interface{ A(); B() }; type I interface{ i }", "changed: p.I type"},
		{"sealed interface loses a type", isSealed, "type I interface{ m() }; type T int", "changed: p.T implements p.I"},
		{"lost comparability", "type T struct{ a int }", "type T struct{ a []int }", "changed: p.T comparable"},
		{"generic type loses comparability", "type T[E any] struct{ a E }", "type T[E any] struct{ a []E }", "changed: p.T comparable"},
		{"receiver becomes a pointer", "type T int; func (T) M() {}", "type T int; func (*T) M() {}", "changed: p.T.M method()"},
		{"field becomes promoted", "type T struct{ F int }", "type e struct{ F int }; type T struct{ e }", "changed: p.T.F field int"},
		{"promoted field becomes ambiguous", "type a struct{ F int }; type T struct{ a }", "type a struct{ F int }; type b a; type T struct{ a; b }", "removed: p.T.F"},
		{"constant value", "const C = 1", "const C = 2", "changed: p.C value 1"},
		{"constant type", "const C = 1", "const C int = 1", "changed: p.C const untyped int"},
		{"variable type", "var V chan int", "var V <-chan int", "changed: p.V var chan(int)"},
		{"constraint", "func F[T ~int | string]() {}", "func F[T int | string]() {}", "changed: p.F func["},
		{"type argument of an alias", "type g[E any] []E; type T = g[int]", "type g[E any] []E; type T = g[uint]", "changed: p.T type = _.g[int]"},

		{"additions", "type T struct{ A int }", "type T struct{ A, B int }; func (T) M() {}; func F() {}", ""},
		{"renamed parameters", "func F[T any](a T, f func(b byte)) {}", "func F[U interface{}](x U, g func(uint8)) {}", ""},
		{"moved behind an alias", "type T struct{ F *T }; func F(T) {}", "type U struct{ F *U } --- type T = in.U; func F(in.U) {}", ""},
		{"generic type moved behind an alias", "type T[E any] struct{ F E }; func (T[E]) M(E) {}; var V T[int]",
			"type T[X any] struct{ F X }; func (T[Y]) M(Y) {} --- type T[E any] = in.T[E]; var V T[int]", ""},
		{"method moved to an embedded struct", "type T struct{}; func (*T) M() {}", "type E struct{}; func (*E) M() {} --- type T struct{ *in.E }", ""},
		{"reachable type gains a name", aliased, aliased + "; type Row = in.Row", ""},
		{"type gains an alias", "type T int; var V T", "type T int; type A = T; var V A", ""},
		{"sealed interface grows", isSealed, "type I interface{ m(); N() }; type T int; func (T) m() {}; func (T) N() {}", ""},
		{"unreachable internal change", "func F() {}; type T int --- type T = in.T", "type T int --- type T = in.T", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			release := listAPI("m/", apiFixture(t, c.before), nil).sorted()
			if breaks := apiBreaks("m/", apiFixture(t, c.before), release); len(breaks) > 0 {
				t.Fatalf("without a change: %q", breaks)
			}
			got := strings.Join(apiBreaks("m/", apiFixture(t, c.after), release), "\n")
			if !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestChangingConstantsKeepTheirType(t *testing.T) {
	testtier.Gate(t)
	release := []string{"metadata.Known const int", "metadata.Known value 7"}
	p := types.NewPackage("m/metadata", "metadata")
	p.Scope().Insert(types.NewConst(token.NoPos, p, "Known", types.Typ[types.Uint], constant.MakeInt64(8)))
	if got := apiBreaks("m/", []*types.Package{p}, release); len(got) != 1 || !strings.HasPrefix(got[0], "changed: "+release[0]) {
		t.Errorf("got %q, want only the change of type", got)
	}
}

func apiFixture(t *testing.T, text string) []*types.Package {
	t.Helper()
	var config types.Config
	check := func(path, text string) *types.Package {
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, "fixture.go", text, 0)
		if err != nil {
			t.Fatal(err)
		}
		p, err := config.Check(path, fset, []*ast.File{f}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	if internal, public, ok := strings.Cut(text, "---"); ok {
		config.Importer = onePackage{check("m/internal/in", "package in;"+internal)}
		text = `import "m/internal/in";` + public
	}
	return []*types.Package{check("m/p", "package p;"+text)}
}

// onePackage is an importer that knows a single package.
type onePackage struct{ p *types.Package }

func (o onePackage) Import(string) (*types.Package, error) { return o.p, nil }
