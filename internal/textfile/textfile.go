// Package textfile reads small hand-written files, such as secrets. The result does not depend on
// the encoding or line endings that the editor or shell used.
package textfile

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Read returns the one text that a file holds, without the white space around
// it. A byte-order mark in front says how the text is encoded and is no part of
// it. Bytes that are no text lose only the line ends behind them.
func Read(path string) (string, error) { return ReadAtMost(path, MaxMiB) }

// ReadAtMost is Read with another limit than MaxMiB.
func ReadAtMost(path string, limitMiB int64) (string, error) {
	b, err := ReadBytes(path, limitMiB)
	if err != nil {
		return "", err
	}
	text, err := Decode(b)
	if err != nil || strings.ContainsRune(text, utf8.RuneError) {
		return strings.TrimRight(string(b), "\r\n"), nil
	}
	return strings.TrimSpace(text), nil
}

// Decode returns the text of a file in UTF-8, or in UTF-16 with a byte-order mark. It keeps all
// white space, so that line numbers stay correct. Any other encoding is an error.
func Decode(b []byte) (string, error) {
	text := strings.TrimPrefix(string(b), "\ufeff")
	utf16 := strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff")
	if utf16 {
		var err error
		if text, _, err = transform.String(unicode.BOMOverride(transform.Nop), text); err != nil {
			return "", fmt.Errorf("invalid UTF-16: %w", err)
		}
	}
	line, column := 1, 1
	for i, r := range text {
		if r == utf8.RuneError && (utf16 || !strings.HasPrefix(text[i:], "\ufffd")) {
			return "", fmt.Errorf("line %d, column %d: invalid character encoding; save the file as UTF-8", line, column)
		}
		if column++; r == '\n' {
			line, column = line+1, 1
		}
	}
	return text, nil
}
