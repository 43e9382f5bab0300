package units

import (
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/words"
)

// FormatBytes rounds a size to one decimal place of its largest unit: "512 B", "12.0 GiB".
func FormatBytes(n int64) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	size, unit := float64(n)/1024, 0
	for ; size >= 1024; unit++ {
		size /= 1024
	}
	return fmt.Sprintf("%.1f %ciB", size, "KMGTPE"[unit])
}

// FormatDuration returns an exact duration without trailing zeros, which ParseDuration accepts: 10m, not 10m0s.
func FormatDuration(d time.Duration) string {
	s := strings.Replace(d.String(), "m0s", "m", 1)
	return strings.Replace(s, "h0m", "h", 1)
}

// Roughly rounds a number of seconds down to days, hours, minutes or seconds: "3 days".
func Roughly(seconds float64) string {
	switch s := int64(max(seconds, 0) + 0.5); {
	case s >= 2*24*3600:
		return words.Count(s/(24*3600), "day")
	case s >= 2*3600:
		return words.Count(s/3600, "hour")
	case s >= 60:
		return words.Count(s/60, "minute")
	default:
		return words.Count(s, "second")
	}
}
