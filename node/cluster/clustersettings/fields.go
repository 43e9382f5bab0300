package clustersettings

import (
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/settingtype"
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
	settingtype.Field[Values]
	bounds func(*Values) error // of a new cluster value; optional
}

func text(of func(*Values) *string) field   { return field{Field: settingtype.Text(of)} }
func list(of func(*Values) *[]string) field { return field{Field: settingtype.List(of)} }
func boolean(of func(*Values) *bool) field  { return field{Field: settingtype.Boolean(of)} }
func count(of func(*Values) *int) field     { return field{Field: settingtype.Count(of)} }
func size(of func(*Values) *int) field      { return field{Field: settingtype.Size(of)} }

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
	return field{Field: settingtype.New(of, parse, strings.Clone)}
}

func bandwidth(of func(*Values) *int) field {
	parse := func(s string) (int, error) {
		if n, err := settingtype.ParseCount(s); err == nil {
			return n, nil
		}
		return settingtype.ParseSize(strings.TrimSuffix(strings.TrimSpace(s), "/s"))
	}
	f := field{Field: settingtype.New(of, parse, settingtype.ShowSize)}
	f.bounds = func(v *Values) error {
		if n := *of(v); n != 0 && n < minBandwidth {
			return fmt.Errorf("%d bytes per second is less than %s; add a unit, such as 64MiB", n, settingtype.ShowSize(minBandwidth))
		}
		return nil
	}
	return f
}

func duration(of func(*Values) *time.Duration) field {
	f := field{Field: settingtype.Duration(of)}
	f.bounds = func(v *Values) error {
		if d := *of(v); d != 0 && (d < minDuration || d > maxDuration) {
			return fmt.Errorf("%s is not between %s and %dd", units.FormatDuration(d), minDuration, maxDuration/(24*time.Hour))
		}
		return nil
	}
	return f
}
