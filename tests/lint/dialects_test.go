package lint

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// belowDialects are the packages that serve every dialect alike, with those inside them.
var belowDialects = []string{"metadata", "chunkstore", "node/object", "internal/front", "internal/shares"}

// keptNames is where rows have names that are words of a dialect too.
const keptNames = "node/object/attributes.go"

// What lies below the dialects has none of their words: no headers of their own, no
// documents, no status codes.
func TestDialectsStayOnTop(t *testing.T) {
	testtier.Gate(t)
	found := 0
	for _, s := range sources(t) {
		if s.test || !slices.ContainsFunc(belowDialects, func(dir string) bool { return strings.HasPrefix(s.dir+"/", dir+"/") }) {
			continue
		}
		found++
		for _, imp := range importsOf(s.file) {
			if imp == "encoding/json" || imp == "encoding/xml" {
				t.Errorf("%s imports %s: documents are for dialects", s.path, imp)
			}
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.BasicLit:
				text := strings.ToLower(n.Value)
				if n.Kind == token.STRING && s.path != keptNames && (strings.Contains(text, "x-qs-") || strings.Contains(text, "x-amz-")) {
					t.Errorf("%s: %s is a word of a dialect", s.path, n.Value)
				}
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok && x.Name == "http" && strings.HasPrefix(n.Sel.Name, "Status") {
					t.Errorf("%s: http.%s: status codes are for dialects", s.path, n.Sel.Name)
				}
			}
			return true
		})
	}
	if found == 0 {
		t.Error("there is nothing below the dialects")
	}
}
