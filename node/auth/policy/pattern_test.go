package policy

import (
	"strings"
	"testing"
)

func TestLike(t *testing.T) {
	tests := []struct {
		pattern, s string
		want       bool
	}{
		{"", "", true}, {"", "a", false}, {"*", "", true}, {"*", "abc", true}, {"a*", "abc", true}, {"a*", "ba", false},
		{"*c", "abc", true}, {"*c", "abcd", false}, {"a*c", "ac", true}, {"a*c", "abcbc", true}, {"a*b*c", "a-b-b-c", true},
		{"a*b*c", "acb", false}, {"**", "x", true}, {"a**", "a", true}, {"?", "x", false}, {"[a]", "a", false},
		{"http://*.a.com/*", "http://x.a.com/y", true}, {"http://*.a.com/*", "http://a.com/y", false},
		{strings.Repeat("*a", 500), strings.Repeat("a", 1000) + "b", false}, {"ab*ba", "aba", false}, {"*ab*b", "aabab", true}, {"*ab*b", "aab", false},
	}
	for _, tc := range tests {
		if got := (&Effort{maxEffort}).Like(tc.pattern, tc.s); got != tc.want {
			t.Errorf("like(%.20q, %.20q) = %v", tc.pattern, tc.s, got)
		}
	}
}

// Every short pattern over two letters matches what its definition says.
func TestPatternsMatchByDefinition(t *testing.T) {
	var matches func(pattern, s string) bool
	matches = func(pattern, s string) bool {
		switch {
		case pattern == "":
			return s == ""
		case pattern[0] == '*':
			return matches(pattern[1:], s) || s != "" && matches(pattern, s[1:])
		}
		return s != "" && (s[0] == pattern[0] || pattern[0] == '?') && matches(pattern[1:], s[1:])
	}
	words := func(letters string, most int) []string {
		all := []string{""}
		for from := 0; len(all[from]) < most; from++ {
			for _, letter := range letters {
				all = append(all, all[from]+string(letter))
			}
		}
		return all
	}
	texts := words("ab", 6)
	for letters, match := range map[string]func(*Effort, string, string) bool{"ab*": (*Effort).Like, "a?*": (*Effort).Glob} {
		for _, pattern := range words(letters, 6) {
			for _, s := range texts {
				if got, want := match(&Effort{maxEffort}, pattern, s), matches(pattern, s); got != want {
					t.Fatalf("%q and %q match: %v, want %v", pattern, s, got, want)
				}
			}
		}
	}
}

func TestGlobTakesCharacters(t *testing.T) {
	long := strings.Repeat("a", maxFuzzy)
	for _, tc := range []struct {
		pattern, s string
		want       bool
	}{
		{"caf?", "café", true}, {"*?é*", "xé", true}, {"??", "é", false}, {"*" + long + "*", long, true},
		{"*" + long[1:] + "?*", long, true}, {"*" + long + "?*", long + "a", false}, {long + "?*", long + "a", true},
	} {
		if got := (&Effort{maxEffort}).Glob(tc.pattern, tc.s); got != tc.want {
			t.Errorf("%q and %q match: %v", tc.pattern, tc.s, got)
		}
	}
}
