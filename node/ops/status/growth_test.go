package status

import (
	"testing"
	"time"
)

func TestGrowthIsAveragedOverTheLastTwoWeeks(t *testing.T) {
	var u usageHistory
	now := usageSample{Time: time.Unix(1_800_000_000, 0)}
	live := func(span time.Duration, bytesPerMinute int64) {
		for range span / time.Minute {
			if now.Time, now.Bytes = now.Time.Add(time.Minute), now.Bytes+bytesPerMinute; u.due(now.Time) {
				u = u.with(now)
			}
		}
	}
	expect := func(when string, bytesPerMinute int64) {
		t.Helper()
		if got, want := u.growth(1.5).BytesPerDay, bytesPerMinute*24*60*3/2; got < want-1 || got > want || len(u) > 400 {
			t.Errorf("%s: %d bytes a day by %d entries, want %d", when, got, len(u), want)
		}
	}
	expect("at first", 0)
	live(3*time.Minute, 5000)
	expect("after minutes", 5000)
	live(20*day, 1000)
	expect("after weeks", 1000)
	now.Time = now.Time.Add(-365 * day)
	live(time.Hour, 200)
	expect("after the clock was set back", 200)
}
