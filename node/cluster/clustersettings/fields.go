package clustersettings

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/units"
)

// The range of a duration that is set for the cluster. Outside it, loops would spin or arithmetic would overflow, on all
// nodes at once.
const (
	minDuration = 10 * time.Millisecond
	maxDuration = 3650 * 24 * time.Hour
)

// minBandwidth catches a forgotten unit, which would stop healing on all nodes.
const minBandwidth = 1 << 10

// field connects a setting to its place in Values.
type field struct {
	parse  func(v *Values, text string) error
	show   func(*Values) string
	assign func(to, from *Values)
	bounds func(*Values) error // of a new cluster value; optional
}

func newField[T any](of func(*Values) *T, parse func(string) (T, error), show func(T) string) field {
	return field{
		parse: func(v *Values, text string) error {
			parsed, err := parse(text)
			if err == nil {
				*of(v) = parsed
			}
			return err
		},
		show:   func(v *Values) string { return show(*of(v)) },
		assign: func(to, from *Values) { *of(to) = *of(from) },
	}
}

func text(of func(*Values) *string) field {
	return newField(of, func(s string) (string, error) { return s, nil }, strings.Clone)
}

// word is one of a few choices, in any letter case. A boolean stands for on or off.
func word(of func(*Values) *string) field {
	parse := func(s string) (string, error) {
		switch on, err := units.ParseBool(s); {
		case err != nil:
			return strings.ToLower(s), nil
		case on:
			return "on", nil
		}
		return "off", nil
	}
	return newField(of, parse, strings.Clone)
}

func list(of func(*Values) *[]string) field {
	parse := func(s string) (items []string, _ error) {
		for item := range strings.SplitSeq(s, ",") {
			if item = strings.TrimSpace(item); item != "" {
				items = append(items, item)
			}
		}
		return items, nil
	}
	return newField(of, parse, func(items []string) string { return strings.Join(items, ",") })
}

func boolean(of func(*Values) *bool) field { return newField(of, units.ParseBool, strconv.FormatBool) }

func count(of func(*Values) *int) field { return newField(of, ParseCount, strconv.Itoa) }

func size(of func(*Values) *int) field { return newField(of, ParseSize, ShowSize) }

func bandwidth(of func(*Values) *int) field {
	parse := func(s string) (int, error) {
		if n, err := ParseCount(s); err == nil {
			return n, nil
		}
		return ParseSize(strings.TrimSuffix(strings.TrimSpace(s), "/s"))
	}
	f := newField(of, parse, ShowSize)
	f.bounds = func(v *Values) error {
		if n := *of(v); n != 0 && n < minBandwidth {
			return fmt.Errorf("%d bytes per second is less than %s; add a unit, such as 64MiB", n, ShowSize(minBandwidth))
		}
		return nil
	}
	return f
}

func duration(of func(*Values) *time.Duration) field {
	f := newField(of, ParseDuration, ShowDuration)
	f.bounds = func(v *Values) error {
		if d := *of(v); d != 0 && (d < minDuration || d > maxDuration) {
			return fmt.Errorf("%s is not between %s and %dd", ShowDuration(d), minDuration, maxDuration/(24*time.Hour))
		}
		return nil
	}
	return f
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

// ShowDuration returns an exact duration without trailing zeros: 10m, not 10m0s.
func ShowDuration(d time.Duration) string {
	s := strings.Replace(d.String(), "m0s", "m", 1)
	return strings.Replace(s, "h0m", "h", 1)
}
