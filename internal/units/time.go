package units

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// ParseTime accepts a date and a time with its zone, such as "2030-01-31T12:00:00Z", "2030-01-31 13:00+01:00" or
// "2030-01-31 12:00 UTC". It refuses one without a zone, because a wrong guess would be off by hours.
func ParseTime(text string) (time.Time, error) {
	compact := strings.Replace(strings.ToUpper(strings.TrimSpace(text)), "UTC", "Z", 1)
	if date, rest, ok := strings.Cut(compact, " "); ok && len(date) == len(time.DateOnly) {
		compact = date + "T" + rest
	}
	compact = strings.NewReplacer(" Z", "Z", " +", "+", " -", "-").Replace(compact)
	for _, layout := range []string{"15:04:05Z07:00", "15:04:05Z0700", "15:04:05Z07", "15:04Z07:00", "15:04Z0700", "15:04Z07"} {
		if t, err := time.Parse(time.DateOnly+"T"+layout, compact); err == nil {
			return t.UTC(), nil
		}
	}
	return time.Time{}, fmt.Errorf("%.64q is not a time with its zone, such as 2030-01-31T12:00:00Z", text)
}

// ParseDateOrTime is ParseTime, but also accepts a date, which means 00:00 UTC.
func ParseDateOrTime(text string) (time.Time, error) {
	if t, err := time.Parse(time.DateOnly, strings.TrimSpace(text)); err == nil {
		return t, nil
	}
	return ParseTime(text)
}

// ParseTimeOfDay accepts a whole minute of the day: "04:00", "4:00", "04:00:00", "0400", "4am", "4:30 PM", "noon" or "midnight".
// Only the hour and the minute of the result have a meaning.
func ParseTimeOfDay(text string) (time.Time, error) {
	compact := strings.NewReplacer(" AM", "AM", " PM", "PM").Replace(strings.ToUpper(strings.TrimSpace(text)))
	compact = cmp.Or(map[string]string{"MIDNIGHT": "00:00", "NOON": "12:00"}[compact], compact)
	for _, layout := range []string{"15:04", "1504", time.TimeOnly, "3PM", "3:04PM", "3:04:05PM"} {
		if t, err := time.Parse(layout, compact); err == nil && t.Equal(t.Truncate(time.Minute)) {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%.64q is not a time of day in hours and minutes, such as 23:30", text)
}
