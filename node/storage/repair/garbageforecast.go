package repair

import (
	"math"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Forecast says how much space the garbage queue is going to free, and how soon.
type Forecast struct {
	Bytes       int64
	First, Last time.Duration // until the sweeps that free the oldest and the newest entry
}

// Forecast is exact for a short queue, and an estimate for a long one. Its cost does not grow with the queue.
//
// Pass blocked if a drive cannot delete chunks. The entries that a sweep has already visited are then left out: they
// stay queued for that drive, but the other drives have freed their share.
func (c *Collector) Forecast(blocked bool) (Forecast, error) {
	now := c.cfg.Queue.Now()
	wait := layout.RegistryTime((c.cfg.grace().Get() + c.cfg.interval().Get()).Milliseconds())
	var after *metadata.Garbage
	if visited := max(now-min(now, wait), layout.RegistryTime(c.skipBefore.Load())); blocked && visited > 0 {
		after = lastAt(visited - 1)
	}
	page, err := c.cfg.Queue.Garbage(after, sampleEntries+1)
	if err != nil || len(page) == 0 {
		return Forecast{}, err
	}
	v, err := c.sample(page, 0)
	if err != nil {
		return Forecast{}, err
	}
	if !blocked && v.Entries < len(page) {
		entries, err := c.cfg.Queue.GarbageCount()
		if err != nil {
			return Forecast{}, err
		}
		v.scale(max(int(entries), len(page)), false)
	}
	until := func(since layout.RegistryTime) time.Duration {
		left := since + wait - min(now, since+wait)
		return max(time.Duration(left)*time.Millisecond, c.cfg.interval().Get())
	}
	newest, err := c.newest(page[len(page)-1].Since, now)
	return Forecast{Bytes: v.Waiting.Bytes, First: until(page[0].Since), Last: until(newest)}, err
}

// newest finds the time of the last entry by binary search, because the queue can only be read forwards.
func (c *Collector) newest(from, to layout.RegistryTime) (layout.RegistryTime, error) {
	for from < to {
		middle := from + (to-from)/2
		later, err := c.cfg.Queue.Garbage(lastAt(middle), 1)
		if err != nil {
			return 0, err
		}
		if len(later) == 0 {
			to = middle
		} else {
			from = later[0].Since
		}
	}
	return from, nil
}

// lastAt returns the position in the queue that follows all entries of the given time.
func lastAt(t layout.RegistryTime) *metadata.Garbage {
	return &metadata.Garbage{Since: t, Sequence: math.MaxUint64}
}
