package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/doc"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/partstore/partstore/internal/test/testtier"
)

// testName matches the functions that "go test" runs, apart from examples.
var testName = regexp.MustCompile(`^(Test|Fuzz)($|\P{Ll})`)

// findTests returns the tier of every test that the repository has for this platform. It reads the source and does not
// ask the go command, so it also finds tests that no script selects. The tests of a nested module are slow. A module
// inside such a module has programs that its tests run and judge.
func findTests(root string) (map[testID]testtier.Tier, error) {
	all := map[testID]testtier.Tier{}
	tree := os.DirFS(root)
	err := fs.WalkDir(tree, ".", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if name := entry.Name(); dir == "bin" || name == "testdata" || dir != "." && strings.ContainsAny(name[:1], "._") {
			return fs.SkipDir
		}
		depth := moduleDepth(tree, dir)
		if depth > 1 {
			return fs.SkipDir
		}
		tests, err := testsIn(root, dir, build.Default.MatchFile)
		if depth == 1 {
			for id := range tests {
				tests[id] = testtier.SlowTier
			}
		}
		maps.Copy(all, tests)
		return err
	})
	return all, err
}

// moduleDepth counts the nested modules that contain a directory.
func moduleDepth(tree fs.FS, dir string) (depth int) {
	for ; dir != "."; dir = path.Dir(dir) {
		if _, err := fs.Stat(tree, path.Join(dir, "go.mod")); err == nil {
			depth++
		}
	}
	return depth
}

func anyFile(_, _ string) (bool, error) { return true, nil }

// testsIn returns the tests in those files of a directory that wanted accepts.
func testsIn(root, dir string, wanted func(dir, name string) (bool, error)) (map[testID]testtier.Tier, error) {
	tests := map[testID]testtier.Tier{}
	names, err := fs.Glob(os.DirFS(filepath.Join(root, dir)), "*_test.go")
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		isWanted, err := wanted(filepath.Join(root, dir), name)
		if err != nil {
			return nil, err
		}
		if !isWanted {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, dir, name), nil, parser.ParseComments)
		if err != nil {
			return nil, fmt.Errorf("find the tests: %w", err)
		}
		for _, declaration := range file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && isTest(f) {
				tests[testID{dir, f.Name.Name}] = declaredTier(f)
			}
		}
		for _, example := range doc.Examples(file) {
			if example.Output != "" || example.EmptyOutput { // the others are only compiled
				tests[testID{dir, "Example" + example.Name}] = testtier.QuickTier
			}
		}
	}
	return tests, nil
}

func isTest(f *ast.FuncDecl) bool {
	return f.Recv == nil && f.Body != nil && f.Name.Name != "TestMain" && testName.MatchString(f.Name.Name)
}

// declaredTier reads the first statement of a test.
func declaredTier(f *ast.FuncDecl) testtier.Tier {
	if len(f.Body.List) == 0 {
		return testtier.QuickTier
	}
	statement, ok := f.Body.List[0].(*ast.ExprStmt)
	if !ok {
		return testtier.QuickTier
	}
	switch function, _, _ := strings.Cut(types.ExprString(statement.X), "("); function {
	case "testtier.Gate":
		return testtier.GateTier
	case "testtier.Slow":
		return testtier.SlowTier
	case "testtier.Soak":
		return testtier.SoakTier
	}
	return testtier.QuickTier
}
