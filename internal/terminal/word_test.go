package terminal

import (
	"os/exec"
	"strings"
	"testing"
	"unicode"
)

// A shell makes the text of its word, and nothing else.
func TestAWordOfTheShell(t *testing.T) {
	shell, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("SKIPPED: no bash here")
	}
	for text, want := range map[string]string{
		"photos/2026/a b.jpg": `'photos/2026/a b.jpg'`,
		"photos/é-1_x.jpg":    `photos/é-1_x.jpg`,
		"$(touch pwned)":      `'$(touch pwned)'`,
		"`id`;id|id&id>id<id": "'`id`;id|id&id>id<id'",
		"it's":                `'it'\''s'`,
		"":                    `''`,
		"~root/*?[a]{b,c}!#":  `'~root/*?[a]{b,c}!#'`,
		"a\\b":                `'a\b'`,
		"\x1b]0;title\a1":     `$'\033]0;title\0071'`,
		"it's\n\\":            `$'it\'s\012\\'`,
		"\xff\xfe":            `$'\377\376'`,
		"a\u202eb":            `$'a\342\200\256b'`, // turns the rest of a line round
	} {
		got := Word(text)
		if got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
		if i := strings.IndexFunc(got, func(r rune) bool { return !unicode.IsPrint(r) }); i >= 0 {
			t.Errorf("%q: %q would reach the terminal", text, got[i:])
		}
		said, err := exec.Command(shell, "-c", "printf %s "+got).Output()
		if err != nil || string(said) != text {
			t.Errorf("%q: the shell makes %q of %s, %v", text, said, got, err)
		}
	}
}
