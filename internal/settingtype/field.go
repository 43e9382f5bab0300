// Package settingtype has the types of settings: how each is parsed and shown. The settings of a node and those of the cluster
// share them, so that a value means the same in both places.
package settingtype

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/units"
)

// Field connects a setting to its place in a struct C.
type Field[C any] struct {
	Set    func(c *C, text string) error // changes nothing if it fails
	Get    func(*C) string               // as Set takes it
	Assign func(to, from *C)
}

// New returns a field of any type.
func New[C, T any](of func(*C) *T, parse func(string) (T, error), show func(T) string) Field[C] {
	return Field[C]{
		Set: func(c *C, text string) error {
			parsed, err := parse(text)
			if err == nil {
				*of(c) = parsed
			}
			return err
		},
		Get:    func(c *C) string { return show(*of(c)) },
		Assign: func(to, from *C) { *of(to) = *of(from) },
	}
}

// Text returns a field that takes any text.
func Text[C any, T ~string](of func(*C) *T) Field[C] {
	return New(of, func(s string) (T, error) { return T(s), nil }, func(v T) string { return string(v) })
}

// List returns a field whose items are separated by commas.
func List[C any](of func(*C) *[]string) Field[C] {
	return New(of, func(s string) ([]string, error) { return Items(s), nil }, func(items []string) string { return strings.Join(items, ",") })
}

// Boolean returns a field for true or false.
func Boolean[C any](of func(*C) *bool) Field[C] { return New(of, units.ParseBool, strconv.FormatBool) }

// Count returns a field for a number of at least 1.
func Count[C any](of func(*C) *int) Field[C] { return New(of, ParseCount, strconv.Itoa) }

// Size returns a field for a number of bytes.
func Size[C any](of func(*C) *int) Field[C] { return New(of, ParseSize, ShowSize) }

// Duration returns a field for a duration above zero.
func Duration[C any](of func(*C) *time.Duration) Field[C] {
	return New(of, ParseDuration, units.FormatDuration)
}

// Items splits a list at its commas, and drops the spaces around them and empty items.
func Items(s string) (items []string) {
	for item := range strings.SplitSeq(s, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// ParseCount parses a number of at least 1.
func ParseCount(s string) (int, error) {
	n, err := strconv.Atoi(strings.TrimSpace(s))
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%.64q is not a whole number of at least 1", s)
	}
	return n, nil
}

// ParseSize parses a size of at least one byte, with or without a unit.
func ParseSize(s string) (int, error) {
	n, err := units.ParseBytes(s)
	if err == nil && n == 0 {
		return 0, fmt.Errorf("%.64q is too small", s)
	}
	return int(n), err
}

// ShowSize returns an exact size in the largest unit that divides it.
func ShowSize(n int) string {
	unit := ""
	for _, larger := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if n == 0 || n%1024 != 0 {
			break
		}
		n, unit = n/1024, larger
	}
	return strconv.Itoa(n) + unit
}

// ParseDuration parses a duration above zero.
func ParseDuration(s string) (time.Duration, error) {
	d, err := units.ParseDuration(s)
	if err == nil && d <= 0 {
		return 0, fmt.Errorf("%.64q is not a duration above zero; leave the setting out to use its default", s)
	}
	return d, err
}
