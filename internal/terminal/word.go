package terminal

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Word shows text that clients chose, such as a key, which holds any byte. People
// copy it into commands, so it is a word of the shell that means that text, and a
// terminal shows all of it and obeys none of it.
func Word(text string) string {
	switch {
	case strings.ContainsFunc(text, func(r rune) bool { return r == utf8.RuneError || r != ' ' && !unicode.IsPrint(r) }):
		return "$'" + escaped(text) + "'"
	case text == "" || strings.ContainsFunc(text, special):
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	return text
}

// Command returns the command line from which a shell reads the given words.
func Command(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Word(word)
	}
	return strings.Join(quoted, " ")
}

// special reports whether a shell may take more out of r than r, somewhere in a word.
func special(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("@%+:,./_-", r)
}

// escaped writes text for between $' and ', which bash, zsh and ksh know.
func escaped(text string) string {
	var b strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == '\'' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case r != utf8.RuneError && unicode.IsPrint(r):
			b.WriteRune(r)
		default:
			for _, c := range []byte(text[:size]) {
				fmt.Fprintf(&b, `\%03o`, c) // as many digits as there can be: the next character may be one
			}
		}
		text = text[size:]
	}
	return b.String()
}
