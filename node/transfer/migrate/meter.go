package migrate

import (
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// rateWindow is long, because a version counts only when all of it is copied.
const rateWindow = 10 * time.Minute

// Rate is how fast a migration has recently indexed or copied.
type Rate struct{ Versions, Bytes float64 } // per second

// Remaining estimates how long the rest of the copy takes. It returns 0 if there is no basis for that.
// Small objects cost time by number and large ones by size, so it takes the longer of both estimates.
func (r Rate) Remaining(left metadata.Amount) time.Duration {
	if r.Versions <= 0 {
		return 0
	}
	seconds := float64(left.Versions) / r.Versions
	if r.Bytes > 0 {
		seconds = max(seconds, float64(left.Bytes)/r.Bytes)
	}
	const century = 100 * 365 * 24 * 3600 // a Duration overflows at three
	return time.Duration(min(seconds, century) * float64(time.Second))
}

// phase is a stretch of a migration with one kind of progress.
type phase struct {
	id    layout.RequestID
	state metadata.MigrationState
}

type sample struct {
	at   time.Time
	done metadata.Amount
}

func sampleOf(now time.Time, row metadata.Migration) sample {
	if row.State == metadata.MigrationIndexing {
		return sample{now, metadata.Amount{Versions: row.Total.Versions}}
	}
	return sample{now, row.Copied}
}

// meter keeps recent samples of the registry's counters, so that every node knows the rates.
type meter struct {
	mu      sync.Mutex
	samples map[phase][]sample
}

func (m *meter) record(now time.Time, rows []metadata.Migration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := map[phase][]sample{}
	for _, row := range rows {
		if row.Paused || row.State == metadata.MigrationFinished {
			continue
		}
		p := phase{row.ID, row.State}
		kept := m.samples[p]
		for len(kept) > 0 && now.Sub(kept[0].at) > rateWindow {
			kept = kept[1:]
		}
		next[p] = append(kept, sampleOf(now, row))
	}
	m.samples = next
}

func (m *meter) rate(now time.Time, row metadata.Migration) Rate {
	m.mu.Lock()
	defer m.mu.Unlock()
	kept := m.samples[phase{row.ID, row.State}]
	if row.Paused || len(kept) == 0 || !now.After(kept[0].at) {
		return Rate{}
	}
	first, last := kept[0], sampleOf(now, row)
	seconds := now.Sub(first.at).Seconds()
	return Rate{float64(max(0, last.done.Versions-first.done.Versions)) / seconds, float64(max(0, last.done.Bytes-first.done.Bytes)) / seconds}
}

// Rate returns the rate of a migration since it was last resumed, over at most ten minutes.
func (m *Migrator) Rate(row metadata.Migration) Rate { return m.meter.rate(time.Now(), row) }
