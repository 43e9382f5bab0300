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
	return Secret(b), nil
}

// Secret is Read for the contents of a file. Nodes of all releases must get the same result, so its rule never changes.
func Secret(b []byte) string {
	text, err := Decode(b)
	if err != nil || strings.ContainsRune(text, utf8.RuneError) {
		return strings.TrimRight(string(b), "\r\n")
	}
	return strings.TrimSpace(text)
}

// Decode returns the text of a file in UTF-8, or in UTF-16 with a byte-order mark. It keeps all
// white space, so that line numbers stay correct. Any other encoding is an error.
func Decode(b []byte) (string, error) {
	text, _, err := transform.String(unicode.BOMOverride(transform.Nop), string(b))
	if at := strings.IndexRune(text, utf8.RuneError); at >= 0 && !utf8.Valid(b) { // IndexRune also finds invalid bytes
		before := text[:at]
		line, column := strings.Count(before, "\n")+1, utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])+1
		return "", fmt.Errorf("line %d, column %d: invalid character encoding; save the file as UTF-8", line, column)
	}
	return text, err
}
