package units

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
	year = 365 * day
)

// durationUnits has the names of each unit. Months are missing, because their length varies.
var durationUnits = map[time.Duration]string{
	time.Nanosecond:  "ns nsec nanosecond nanoseconds",
	time.Microsecond: "us µs μs usec microsecond microseconds",
	time.Millisecond: "ms msec millisecond milliseconds",
	time.Second:      "s sec secs second seconds",
	time.Minute:      "m min mins minute minutes",
	time.Hour:        "h hr hrs hour hours",
	day:              "d day days",
	week:             "w wk week weeks",
	year:             "y yr year years",
}

var (
	intervals    = map[string]time.Duration{"hourly": time.Hour, "daily": day, "nightly": day, "weekly": week}
	durationTerm = regexp.MustCompile(`^(\d+\.?\d*|\.\d+) *(\pL+) *`)
)

// unitNamed returns 0 for an unknown name.
func unitNamed(name string) time.Duration {
	for unit, names := range durationUnits {
		if slices.Contains(strings.Fields(names), strings.ToLower(name)) {
			return unit
		}
	}
	return 0
}

// ParseDuration accepts what time.ParseDuration does, and also days (24 hours), weeks, years (365 days), spaces, and the names
// of units in any letter case: "7d", "1.5d", "1h 30m", "30min", "1H", "7 days", "daily".
func ParseDuration(text string) (time.Duration, error) {
	rest := strings.TrimSpace(text)
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	if d, ok := intervals[strings.ToLower(rest)]; ok {
		return d, nil
	}
	invalid := fmt.Errorf("%.64q is not a duration: use a number and a unit (ms, s, m, h, d or w), such as 30s, 1h30m or 7d", text)
	if rest == "" || len(rest) > maxText {
		return 0, invalid
	}
	var total, previous time.Duration
	for rest != "" {
		term := durationTerm.FindStringSubmatch(rest)
		if term == nil {
			return 0, invalid
		}
		if term[2] == "M" && previous != time.Hour {
			return 0, fmt.Errorf("%q is ambiguous: write minutes as min, and months in days, such as 30d", text)
		}
		unit := unitNamed(term[2])
		if unit == 0 {
			return 0, invalid
		}
		base := min(unit, time.Hour) // the largest unit that time.ParseDuration knows
		times := unit / base
		d, err := time.ParseDuration(term[1] + strings.Fields(durationUnits[base])[0])
		if err != nil || d > (1<<63-1-total)/times {
			return 0, invalid
		}
		total, previous, rest = total+d*times, unit, rest[len(term[0]):]
	}
	return total, nil
}

var calendarPeriod = regexp.MustCompile(`^(\d{1,9}) *(\pL+)$`)

// ParseCalendar reads whole days, weeks or years, for a period that keeps years apart from days. It returns zeros for any other text.
func ParseCalendar(text string) (days, years int) {
	m := calendarPeriod.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return 0, 0
	}
	n, _ := strconv.Atoi(m[1]) // calendarPeriod matched
	if unit := unitNamed(m[2]); unit != year {
		return n * int(unit/day), 0
	}
	return 0, n
}
