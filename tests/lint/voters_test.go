package lint

import (
	"go/ast"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// mayCountVoters lists the code that may tell voters from other members. The two files only translate between the registry's
// facts, the admin API and package safety.
const mayCountVoters = "internal/safety metadata node/admin/safety.go node/ops/status/nodes.go"

// countsVoters reports whether an expression reads a member's vote, or takes the length of a list of voters.
func countsVoters(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		return slices.Contains([]string{"Voter", "RoleVoter", "RoleNonvoter", "Suffrage"}, n.Sel.Name)
	case *ast.CallExpr:
		if f, ok := n.Fun.(*ast.Ident); !ok || f.Name != "len" {
			return false
		}
		list := n.Args[0]
		if call, ok := list.(*ast.CallExpr); ok {
			list = call.Fun
		}
		field, ok := list.(*ast.SelectorExpr)
		return ok && field.Sel.Name == "Voters"
	}
	return false
}

func TestOnlySafetyAndTheRegistryCountVoters(t *testing.T) {
	testtier.Gate(t)
	allowed := 0
	for _, s := range sources(t) {
		if s.test || supportsTests(s.dir) {
			continue
		}
		for n := range ast.Preorder(s.file) {
			switch {
			case !countsVoters(n):
			case longestFolder(mayCountVoters, s.path) > 0:
				allowed++
			default:
				t.Errorf("%s counts voters itself; use safety.Members and safety.Quorum", s.path)
			}
		}
	}
	if allowed == 0 {
		t.Error("the check does not recognize the code that counts voters")
	}
}
