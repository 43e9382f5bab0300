package manifest

import (
	"errors"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/units"
)

// Quota has the limits of a bucket or user. A nil limit was omitted, and 0 removes one.
type Quota struct{ Bytes, Objects *int64 }

func (v value) quota() (q Quota) {
	if v.node.Kind != yaml.MappingNode {
		text := v.text()
		if text == "" || isNone(text) {
			return Quota{new(int64), new(int64)}
		}
		n, err := parseByteLimit(text)
		if err != nil || !strings.ContainsFunc(text, unicode.IsLetter) { // a bare number could count objects
			v.fail("expected none, a size with its unit, or limits such as {bytes: 100GiB, objects: 1000000}")
		}
		return Quota{Bytes: &n}
	}
	if given := v.read(fields{
		"bytes":   optional(&q.Bytes, limit(parseByteLimit, "a size above zero, such as 100GiB or 100GB")),
		"objects": optional(&q.Objects, limit(units.ParseCountLimit, "a whole number above zero")),
	}); len(given) == 0 {
		v.fail("bytes or objects is required")
	}
	return q
}

func isNone(text string) bool { return strings.EqualFold(strings.TrimSpace(text), "none") }

// parseByteLimit returns 0 for none.
func parseByteLimit(text string) (int64, error) {
	if isNone(text) {
		return 0, nil
	}
	n, err := units.ParseSIBytes(text)
	if err == nil && n == 0 {
		err = errors.New("a limit of 0 is ambiguous")
	}
	return n, err
}

func limit(parse func(string) (int64, error), expected string) func(value) int64 {
	return func(v value) int64 {
		text := v.text()
		n, err := parse(text)
		if err != nil && text != "" {
			v.fail("expected none, or %s", expected)
		}
		return n
	}
}
