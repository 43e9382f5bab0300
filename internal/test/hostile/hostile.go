// Package hostile has malicious strings that a client could send as a key, name, header or file
// name. Tests check that every output of the programs escapes them.
package hostile

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Texts are named for what they are after.
var Texts = map[string]string{
	"the title of the terminal":  "\x1b]0;forged\a",
	"the screen":                 "\u009b2J\x1b[2J",
	"what was written before":    "forged\rforged\b\b\b",
	"another line":               "a\nforged level=ERROR\r\nforged: 1",
	"another line of Unicode":    "a\u2028forged\u0085forged",
	"the order of letters":       "a\u202egnp.exe",
	"letters that nobody sees":   "a\u200b\U000e0041\ufeff",
	"a decoder":                  "\xff\xfe\xc0\x80\xed\xa0\x80",
	"a shell":                    "';$(touch forged)`touch forged`\";touch forged #",
	"another field of a log":     `a" level=ERROR forged="`,
	"another field of JSON":      `a","forged":"b\`,
	"another sample of a metric": "a\"} 1\nforged{a=\"",
	"a page":                     `"><script>forged()</script>`,
	"what formats text":          "%s%d%[9]v%n",
}

// Harm says what one of Texts did to an output that people read: characters that a
// terminal obeys or does not show, a line of its own, or a format that was obeyed. It
// returns nil if there is nothing of the kind.
func Harm(output string) error {
	if !utf8.ValidString(output) {
		return fmt.Errorf("no text: %q", output)
	}
	if i := strings.IndexFunc(output, func(r rune) bool { return r != '\n' && r != '\t' && !unicode.IsPrint(r) }); i >= 0 {
		return fmt.Errorf("%q is not for people's eyes, in %q", []rune(output[i:])[0], output[max(0, i-100):min(len(output), i+100)])
	}
	for line := range strings.Lines(output) {
		if strings.HasPrefix(strings.TrimLeft(line, " \t│"), "forged") {
			return fmt.Errorf("a line is forged: %q", line)
		}
		if strings.Contains(line, "%!") {
			return fmt.Errorf("text was taken for a format: %q", line)
		}
	}
	return nil
}
