package manifest

import (
	"strconv"
	"time"

	"github.com/partstore/partstore/internal/units"
)

const (
	day     = 24 * time.Hour
	maxDays = 100_000 // fits a time.Duration
)

// parsePeriod reads a duration above zero.
func parsePeriod(text string) (_ time.Duration, ok bool) {
	d, err := units.ParseDuration(text)
	return d, err == nil && d > 0
}

// days reads a period of whole days. A bare number counts days, as in the S3 API.
func (v value) days() int {
	text := v.text()
	period := text
	if n, err := units.ParseInt[int](text); err == nil {
		period = strconv.Itoa(n) + "d"
	}
	d, ok := parsePeriod(period)
	if text != "" && (!ok || d%day != 0) {
		v.fail("expected 1 to %d whole days, such as 30d, 2w or 1y", maxDays)
	}
	return int(d / day)
}
