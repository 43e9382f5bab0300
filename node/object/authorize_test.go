package object

import "testing"

// Callers of earlier releases could compare a Judge with == and use it as a map key. This test does
// not compile if Judge has a slice or map field.
func TestJudgeIsComparable(t *testing.T) {
	seen := map[Judge]bool{{}: true}
	if !seen[Judge{}] || seen[Judge{served: &rowFacts{}}] {
		t.Error("a Judge must equal its copy and differ from one that has looked up an object")
	}
}
