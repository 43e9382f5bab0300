package lint

import (
	"go/ast"
	"go/parser"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestProductSleepsWithTick(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		if s.test || s.dir == "internal/tick" || strings.HasPrefix(s.path, "tests/") {
			continue
		}
		for _, timer := range inlineSleeps(s.file) {
			t.Errorf("%s: use tick.Sleep instead of a select on a context and %s", s.path, timer)
		}
	}
}

func TestInlineSleepsAreRecognized(t *testing.T) {
	testtier.Gate(t)
	for cases, want := range map[string]int{
		"case <-ctx.Done(): return; case <-time.After(d):":       1,
		"case <-tick.EndOf(d): work(); case <-r.ctx.Done():":     1,
		"case <-ctx.Done(): case <-time.After(d): case <-other:": 0,
		"case v := <-result: case <-time.After(d):":              0,
	} {
		f, err := parser.ParseExpr("func() { select { " + cases + " } }")
		if err != nil {
			t.Fatal(err)
		}
		if got := inlineSleeps(f); len(got) != want {
			t.Errorf("%s: found %q, want %d", cases, got, want)
		}
	}
}

var timerReceive = regexp.MustCompile(`^<-(time\.After\(|tick\.EndOf\(|timer\.C$)`)

// inlineSleeps returns the timers of the selects that wait only for a timer or the end of a context.
func inlineSleeps(code ast.Node) (timers []string) {
	for n := range ast.Preorder(code) {
		s, ok := n.(*ast.SelectStmt)
		if !ok || len(s.Body.List) != 2 {
			continue
		}
		receives := make([]string, 2)
		for i, clause := range s.Body.List {
			if e, ok := clause.(*ast.CommClause).Comm.(*ast.ExprStmt); ok {
				receives[i] = types.ExprString(e.X)
			}
		}
		if i := slices.IndexFunc(receives, timerReceive.MatchString); i >= 0 && strings.HasSuffix(receives[1-i], ".Done()") {
			timers = append(timers, receives[i])
		}
	}
	return timers
}
