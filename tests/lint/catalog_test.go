package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

const catalogDir = "metadata/internal/catalog"

// rowWriters are the catalog's files that may write to Pebble: the one for primary rows, the one for
// their index, the one that loads a backup, which brings its own index rows, and the one that corrects
// its counters, on which the index does not depend.
var rowWriters = []string{catalogDir + "/txn/write.go", catalogDir + "/objects/indexwrite.go", catalogDir + "/verify/backup.go", catalogDir + "/verify/recompute.go"}

// pebbleWrites are the methods of pebble.Writer that change rows, with their numbers of arguments.
var pebbleWrites = map[string]int{
	"Set": 3, "Merge": 3, "Delete": 2, "DeleteSized": 3, "SingleDelete": 2, "DeleteRange": 3,
	"SetDeferred": 2, "MergeDeferred": 2, "DeleteDeferred": 1, "DeleteRangeDeferred": 2,
}

// A row that is written past Machine.Put and Machine.Delete would be missing from the index.
func TestCatalogWritesThroughPutAndDelete(t *testing.T) {
	testtier.Gate(t)
	allowed := 0
	for _, s := range sources(t) {
		if !strings.HasPrefix(s.dir, catalogDir) || s.test {
			continue
		}
		writes := directWrites(s.file)
		if slices.Contains(rowWriters, s.path) {
			allowed += len(writes)
		} else if len(writes) > 0 {
			t.Errorf("%s calls %v; use Put, Set or Delete of Machine, which maintain the index", s.path, writes)
		}
	}
	if allowed == 0 {
		t.Errorf("found no write in %v", rowWriters)
	}

	example, err := parser.ParseFile(token.NewFileSet(), "example.go", `package example
func _() { b := m.batch; b.Set(k, v, nil); m.db.Delete(k, nil); slices.Delete(s, 1, 2); m.set(k, v) }`, 0)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := directWrites(example), []string{"Set", "Delete"}; !slices.Equal(got, want) {
		t.Errorf("the check found %v in the example, want %v", got, want)
	}
}

func directWrites(f *ast.File) (methods []string) {
	ast.Inspect(f, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		if method, ok := call.Fun.(*ast.SelectorExpr); ok && len(call.Args) > 0 && pebbleWrites[method.Sel.Name] == len(call.Args) {
			methods = append(methods, method.Sel.Name)
		}
		return true
	})
	return methods
}
