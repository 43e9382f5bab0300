package migrate

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestTheRateIsRecentAndLeavesOutPauses(t *testing.T) {
	var m meter
	now, row := time.Now(), metadata.Migration{State: metadata.MigrationCopying}
	run := func(seconds int, versionsPerSecond int64) Rate {
		for range seconds {
			now = now.Add(time.Second)
			row.Copied.Versions += versionsPerSecond
			row.Copied.Bytes += 1000 * versionsPerSecond
			m.record(now, []metadata.Migration{row})
		}
		return m.rate(now, row)
	}
	run(1000, 50)
	if got := run(1000, 2); got != (Rate{2, 2000}) {
		t.Errorf("after slowing down: %+v", got)
	}
	row.Paused = true
	if got := run(100, 0); got.Remaining(metadata.Amount{Versions: 1}) != 0 {
		t.Errorf("while paused: %+v", got)
	}
	row.Paused = false
	rate := run(10, 4)
	if small, large := rate.Remaining(metadata.Amount{Versions: 40, Bytes: 40}), rate.Remaining(metadata.Amount{Versions: 1, Bytes: 80_000}); small != 10*time.Second || large != 20*time.Second {
		t.Errorf("at %+v: %v for small objects, %v for a large one", rate, small, large)
	}
}
