package lint

import (
	"go/ast"
	"go/parser"
	"go/types"
	"regexp"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// Go evaluates all arguments of errors.Join and cmp.Or, so a later one runs even if an earlier one has failed.
func TestNothingIrreversibleFollowsAnUncheckedError(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		if s.test || exemptFromSequences.MatchString(s.path) {
			continue
		}
		for _, call := range uncheckedSteps(s.file) {
			t.Errorf("%s: %s runs even if an earlier argument has failed; give it its own statement", s.path, call)
		}
	}
}

func TestUncheckedStepsAreRecognized(t *testing.T) {
	testtier.Gate(t)
	for code, want := range map[string]int{
		"return errors.Join(syncDir(a), clearRegistry(b))":                  1,
		"return cmp.Or(err, f.Sync(), wrap(os.Rename(a, b)))":               2,
		"return errors.Join(f.Sync(), f.Close())":                           0,
		"if err != nil { return errors.Join(err, os.Remove(a)) }":           0,
		"if err != nil { return errors.Join(err, w.Commit()) }":             1,
		"if err != nil {} else { return errors.Join(err, os.Remove(a)) }":   1,
		"if other != nil { return errors.Join(err, os.Remove(a)) }":         1,
		"for range all { err = errors.Join(err, os.Remove(a)) }":            0,
		"for range all { err = errors.Join(err, copyTo(b), os.Remove(a)) }": 1,
	} {
		f, err := parser.ParseExpr("func() { " + code + " }")
		if err != nil {
			t.Fatal(err)
		}
		if got := uncheckedSteps(f); len(got) != want {
			t.Errorf("%s: found %q, want %d", code, got, want)
		}
	}
}

var (
	// The state machine only fills a batch, which is dropped after an error. The others are test support.
	exemptFromSequences = regexp.MustCompile(`^(metadata/internal/catalog|tests|cmd/partload)/|test/`)

	deleting   = regexp.MustCompile(`(^|\.)(?i:remove|delete|unlink|clear|discard|truncate|trim|punch|prune)([A-Z]\w*)?$`)
	committing = regexp.MustCompile(`(^|\.)(?i:sync|rename|link|commit|propose|save|update|replace|relabel)([A-Z]\w*)?$`)
	pure       = regexp.MustCompile(`^(strings|bytes|slices|maps)\.`)
)

// uncheckedSteps returns the later arguments of errors.Join and cmp.Or that sync, rename, delete or commit, judging
// by their names. It accepts a deletion that cleans up after a failure, and a loop that collects independent errors.
func uncheckedSteps(code ast.Node) (calls []string) {
	ast.PreorderStack(code, nil, func(n ast.Node, stack []ast.Node) bool {
		name := calledName(n)
		if name != "errors.Join" && name != "cmp.Or" {
			return true
		}
		args := n.(*ast.CallExpr).Args
		if len(args) < 2 || len(args) == 2 && collectsInLoop(args[0], stack) {
			return true
		}
		for _, arg := range args[1:] {
			for inner := range ast.Preorder(arg) {
				name := calledName(inner)
				irreversible := committing.MatchString(name) || deleting.MatchString(name) && !hasFailed(args[0], stack)
				if irreversible && !pure.MatchString(name) {
					calls = append(calls, name)
				}
			}
		}
		return true
	})
	return calls
}

func calledName(n ast.Node) string {
	if call, ok := n.(*ast.CallExpr); ok {
		return types.ExprString(call.Fun)
	}
	return ""
}

// hasFailed reports whether err is known not to be nil.
func hasFailed(err ast.Expr, stack []ast.Node) bool {
	return calledName(err) == "fmt.Errorf" || slices.ContainsFunc(stack, func(n ast.Node) bool {
		branch, ok := n.(*ast.IfStmt)
		return ok && types.ExprString(branch.Cond) == types.ExprString(err)+" != nil" && slices.Contains(stack, ast.Node(branch.Body))
	})
}

// collectsInLoop reports whether the result is assigned to err again, in a loop.
func collectsInLoop(err ast.Expr, stack []ast.Node) bool {
	assignment, ok := stack[len(stack)-1].(*ast.AssignStmt)
	isErr := func(e ast.Expr) bool { return types.ExprString(e) == types.ExprString(err) }
	isLoop := func(n ast.Node) bool { _, ok := n.(*ast.RangeStmt); return ok }
	return ok && slices.ContainsFunc(assignment.Lhs, isErr) && slices.ContainsFunc(stack, isLoop)
}
