package manifest

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/units"
)

const (
	day         = 24 * time.Hour
	daysPerYear = 365
	maxDays     = 100_000 // fits a time.Duration
)

var calendarPeriod = regexp.MustCompile(`^(\d{1,6}) *(d|days?|w|weeks?|y|years?)$`)

// parseCalendar reads whole days, weeks or years. It returns zeros for any other text.
func parseCalendar(text string) (days, years int) {
	m := calendarPeriod.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if m == nil {
		return 0, 0
	}
	n, _ := strconv.Atoi(m[1]) // calendarPeriod matched
	switch m[2][0] {
	case 'y':
		return 0, n
	case 'w':
		return 7 * n, 0
	}
	return n, 0
}

// parsePeriod reads a duration above zero, which can also be in years.
func parsePeriod(text string) (_ time.Duration, ok bool) {
	days, years := parseCalendar(text)
	if days += years * daysPerYear; days > 0 && days <= maxDays {
		return time.Duration(days) * day, true
	}
	d, err := units.ParseDuration(text)
	return d, err == nil && d > 0
}

// days reads a period of whole days. A bare number counts days, as in the S3 API.
func (v value) days() int {
	text := v.text()
	period := text
	if _, err := strconv.Atoi(text); err == nil {
		period += "d"
	}
	d, ok := parsePeriod(period)
	if text != "" && (!ok || d%day != 0) {
		v.fail("expected 1 to %d whole days, such as 30d, 2w or 1y", maxDays)
	}
	return int(d / day)
}
