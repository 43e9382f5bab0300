// Package settingtype has the types of settings: how each is parsed and shown. The settings of a node and those of the cluster
// share them, so that a value means the same in both places.
package settingtype

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
)

// Field connects a setting to its place in a struct C.
type Field[C any] struct {
	Set    func(c *C, text string) error // changes nothing if it fails
	Get    func(*C) string               // as Set takes it
	Assign func(to, from *C)

	Measure func(*C) Quantity // nil unless the field is a quantity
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
func Count[C any](of func(*C) *int) Field[C] {
	return quantity(of, ParseCount, strconv.Itoa, strconv.Itoa)
}

// Size returns a field for a number of bytes.
func Size[C any](of func(*C) *int) Field[C] { return quantity(of, ParseSize, ShowSize, spellSize) }

// Bandwidth returns a field for a number of bytes per second.
func Bandwidth[C any](of func(*C) *int) Field[C] {
	parse := func(s string) (int, error) {
		if n, err := ParseCount(s); err == nil {
			return n, nil
		}
		return aboveZero(s, units.ParseBandwidth)
	}
	return quantity(of, parse, ShowSize, func(n int) string { return spellSize(n) + " per second" })
}

// Mebibytes returns a field for a size that is stored in MiB. A number without a unit is MiB too.
func Mebibytes[C any](of func(*C) *int) Field[C] {
	parse := func(s string) (int, error) {
		if n, err := ParseCount(s); err == nil {
			return n, nil
		}
		n, err := units.ParseBytes(s)
		if err == nil && (n == 0 || n%(1<<20) != 0) {
			err = fmt.Errorf("%q is not a whole number of MiB, at least 1MiB", s)
		}
		return int(n >> 20), err
	}
	return quantity(of, parse, strconv.Itoa, func(n int) string { return strconv.Itoa(n) + " MiB" })
}

// Duration returns a field for a duration above zero.
func Duration[C any](of func(*C) *time.Duration) Field[C] {
	return quantity(of, ParseDuration, units.FormatDuration, spellDuration)
}

func quantity[C any, T int | time.Duration](of func(*C) *T, parse func(string) (T, error), show, spell func(T) string) Field[C] {
	f := New(of, parse, show)
	f.Measure = func(c *C) Quantity { return Quantity{int64(*of(c)), spell(*of(c))} }
	return f
}

func spellSize(n int) string {
	if n%1024 != 0 {
		return words.Count(n, "byte")
	}
	return ShowSize(n)
}

func spellDuration(d time.Duration) string {
	spelled := units.Roughly(d.Seconds())
	if exact, err := units.ParseDuration(spelled); err == nil && exact == d {
		return spelled
	}
	return units.FormatDuration(d)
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
	n, err := units.ParseInt[int](s)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%.64q is not a whole number of at least 1", s)
	}
	return n, nil
}

// ParseSize parses a size of at least one byte, with or without a unit.
func ParseSize(s string) (int, error) { return aboveZero(s, units.ParseBytes) }

func aboveZero(s string, parse func(string) (int64, error)) (int, error) {
	n, err := parse(s)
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
