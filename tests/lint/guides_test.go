package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

var notTested = regexp.MustCompile(`<!-- Not tested: needs \S`)

// A section with commands is run by a test that names it, or says what CI lacks to run it.
// A mark below the title covers the page.
func TestEveryGuideIsRunByATest(t *testing.T) {
	testtier.Gate(t)
	packages, used := map[string][]string{}, map[string]bool{}
	for name, text := range textFiles(t, `^tests/.*_test\.go$`) {
		packages[path.Dir(name)] = append(packages[path.Dir(name)], text)
	}
	for _, files := range packages {
		maps.Copy(used, stringsUsedByTests(t, files...))
	}
	for name, text := range textFiles(t, guides) {
		sections := manual.Parse(strings.TrimPrefix(name, "docs/"), text)
		if notTested.MatchString(sections[0].Prose + sections[1].Prose) {
			continue
		}
		for _, s := range sections {
			if len(s.Commands()) > 0 && !notTested.MatchString(s.Prose) && !used[s.Ref] {
				t.Errorf("no test runs the commands of %q", s.Ref)
			}
		}
	}
}

func TestOnlyUsedReferencesToGuidesCount(t *testing.T) {
	testtier.Gate(t)
	for code, want := range map[string]bool{
		`func TestA() { follow("ref") }`:                                        true,
		`func TestA() { const a, b = "other", "ref"; follow(b) }`:               true,
		`func TestA() { m.walk() }; func (m M) walk() { m.walk(); run("ref") }`: true,
		`var table = []row{{guide: "ref"}}; func TestA() { run(table) }`:        true,
		`func TestA() { t.Log(follow("ref")) }`:                                 true,
		`func TestA() { /* follow("ref") */ }`:                                  false,
		`func TestA() {}; func unused() { follow("ref") }`:                      false,
		`const a = "ref"; func TestA() {}`:                                      false,
		`func TestA() { const a, b = "other", "ref"; follow(a) }`:               false,
		`func TestA() { const a = "ref" }; func TestB(a string) { follow(a) }`:  false,
		`func TestA() { _ = "ref"; var _ = "ref" }`:                             false,
		`func TestA() { a := "ref"; _ = a }`:                                    false,
		`func TestA() { t.Log("ref"); t.Skipf("%s", "ref"); t.Run("ref", f) }`:  false,
	} {
		if got := stringsUsedByTests(t, "package p; "+code)["ref"]; got != want {
			t.Errorf("%s: the reference counts: %t, want %t", code, got, want)
		}
	}
}

// stringsUsedByTests returns the string literals that the tests of one package reach, except those
// that are only printed or discarded. It resolves names without type information.
func stringsUsedByTests(t *testing.T, files ...string) map[string]bool {
	t.Helper()
	w := stringWalker{globals: definitions{}, used: map[string]bool{}}
	for _, text := range files {
		f, err := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				w.globals.add(n.Name, n.Body)
			case *ast.ValueSpec:
				for i, value := range n.Values {
					w.globals.add(n.Names[i], value)
				}
			default:
				return true
			}
			return false
		})
	}
	for _, name := range slices.Collect(maps.Keys(w.globals)) {
		if strings.HasPrefix(name, "Test") {
			w.use(name, nil)
		}
	}
	return w.used
}

// definitions holds the code behind each name that has not been used yet.
type definitions map[string][]ast.Node

func (d definitions) add(name ast.Expr, code ast.Node) {
	if key := types.ExprString(name); key != "_" {
		d[key] = append(d[key], code)
	}
}

type stringWalker struct {
	globals definitions
	used    map[string]bool
}

func (w stringWalker) use(name string, locals definitions) {
	local, global := locals[name], w.globals[name]
	delete(locals, name)
	delete(w.globals, name)
	for _, code := range local {
		w.walk(code, locals)
	}
	for _, code := range global {
		w.walk(code, definitions{})
	}
}

var printingCall = regexp.MustCompile(`\.(Log|Skip|Error|Fatal|Print)(f|ln)?$`)

func (w stringWalker) walk(code ast.Node, locals definitions) {
	ignored := map[ast.Node]bool{}
	// A literal or name that is assigned counts only once the new name is used.
	assign := func(name, value ast.Expr) {
		if _, ok := name.(*ast.Ident); ok && isLiteralOrName(value) {
			locals.add(name, value)
			ignored[name], ignored[value] = true, true
		}
	}
	for n := range ast.Preorder(code) {
		if ignored[n] {
			continue
		}
		switch n := n.(type) {
		case *ast.ValueSpec:
			for i, value := range n.Values {
				assign(n.Names[i], value)
			}
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				assign(n.Lhs[i], value)
			}
		case *ast.CallExpr:
			callee := types.ExprString(n.Fun)
			for i, arg := range n.Args {
				ignored[arg] = isLiteralOrName(arg) && (printingCall.MatchString(callee) || callee == "t.Run" && i == 0)
			}
		case *ast.Ident:
			w.use(n.Name, locals)
		case *ast.BasicLit:
			if text, err := strconv.Unquote(n.Value); err == nil {
				w.used[text] = true
			}
		}
	}
}

func isLiteralOrName(e ast.Expr) bool {
	switch e.(type) {
	case *ast.BasicLit, *ast.Ident:
		return true
	}
	return false
}
