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

func TestTestsFollowTheRules(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		if slices.Contains([]string{"internal/test/testtier", "internal/test/testrace"}, s.dir) {
			continue
		}
		if s.path == "tests/deploy/tier_test.go" { // does the work of testtier in a module that cannot import it
			continue
		}
		for _, mistake := range testMistakes(s.file) {
			t.Errorf("%s: %s", s.path, mistake)
		}
	}
}

func TestMistakesInTestsAreRecognized(t *testing.T) {
	testtier.Gate(t)
	for code, want := range map[string]int{
		`t.Skip("no strace")`:               1,
		`b.Skipf("%s", out)`:                1,
		`c.T.SkipNow()`:                     1,
		`t.Skip()`:                          1,
		`t.Skipf("SKIPPED: mount: %v", e)`:  0,
		`t.Skip("tier: slow")`:              1,
		`testing.Short()`:                   1,
		`testrace.Skip(t, "slow")`:          0,
		`t.Skip("opt-in: run make alerts")`: 0,
		`schedule.Skip()`:                   0,
	} {
		call, err := parser.ParseExpr(code)
		if err != nil {
			t.Fatal(err)
		}
		if got := testMistakes(call); len(got) != want {
			t.Errorf("%s: found %q, want %d", code, got, want)
		}
	}
}

var (
	skipCall   = regexp.MustCompile(`(^|\.)([tTbf]|tb)\.Skip(f|Now)?$`)
	skipReason = regexp.MustCompile("^[\"`](SKIPPED|opt-in|helper):")
)

// testMistakes finds skips without a reason, and uses of -short.
func testMistakes(code ast.Node) (mistakes []string) {
	for n := range ast.Preorder(code) {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			continue
		}
		switch name := types.ExprString(call.Fun); {
		case name == "testing.Short":
			mistakes = append(mistakes, "declare a tier with testtier instead of reading -short")
		case skipCall.MatchString(name) && (len(call.Args) == 0 || !skipReason.MatchString(types.ExprString(call.Args[0]))):
			mistakes = append(mistakes, types.ExprString(call)+` must start with "SKIPPED: ", "opt-in: " or "helper: "`)
		}
	}
	return mistakes
}
