package status

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/statefile"
)

// usage is how many bytes all object versions of the cluster had, now and then; oldest first. It
// is taken from the registry, so chunks that move between drives are no growth.
type usage []usageAt

type usageAt struct {
	Time  time.Time `json:"time"`
	Bytes int64     `json:"bytes"`
}

const (
	usageFile = "usage.json" // in the data directory
	day       = 24 * time.Hour
	usageKept = 14 * day
)

// WatchGrowth notes the usage until ctx ends. So that an idle disk can sleep, it saves the history only
// at shutdown, and at most hourly if the usage has changed.
func (cl *Cluster) WatchGrowth(ctx context.Context) error {
	file := filepath.Join(cl.cfg.DataDir, usageFile)
	kept := statefile.Load[usage](cl.cfg.Logger, file)
	cl.usage.Store(&kept)
	saved, savedAt := kept.last(), time.Now()
	save := func() {
		u := *cl.usage.Load()
		if u.last() == saved {
			return
		}
		saved, savedAt = u.last(), time.Now()
		if err := statefile.Save(file, u); err != nil {
			cl.cfg.Logger.Warn("cannot save the usage history", "err", err)
		}
	}
	defer save()
	return tick.Every(ctx, min(time.Minute, cl.open.HealInterval), func() error {
		before, now := *cl.usage.Load(), usageAt{Time: cl.cfg.Now().UTC()}
		if !before.due(now.Time) {
			return nil
		}
		buckets, err := cl.open.Registry.Usages(ctx)
		if err != nil {
			return nil // it stays due
		}
		for _, bucket := range buckets {
			now.Bytes += bucket.Bytes + bucket.NoncurrentBytes
		}
		after := before.with(now)
		cl.usage.Store(&after)
		if now.Bytes != saved.Bytes && time.Since(savedAt) >= time.Hour {
			save()
		}
		return nil
	})
}

func (u usage) last() usageAt {
	if len(u) == 0 {
		return usageAt{}
	}
	return u[len(u)-1]
}

// span is from the first entry to the last.
func (u usage) span() time.Duration {
	if len(u) == 0 {
		return 0
	}
	return u[len(u)-1].Time.Sub(u[0].Time)
}

// due reports whether it is time for another entry: each hour, and sooner while there are few.
func (u usage) due(now time.Time) bool {
	return len(u) == 0 || now.Sub(u[len(u)-1].Time).Abs() >= min(u.span()/4, time.Hour)
}

// with returns u with a last entry, and without those that are too old or, by a clock that was
// wrong, not older.
func (u usage) with(last usageAt) usage {
	return append(slices.DeleteFunc(slices.Clone(u), func(e usageAt) bool {
		age := last.Time.Sub(e.Time)
		return age <= 0 || age > usageKept
	}), last)
}

// growth is the slope from the first entry to the last, on drives that take so many bytes for
// one of an object.
func (u usage) growth(overhead float64) admin.Growth {
	if u.span() <= 0 {
		return admin.Growth{}
	}
	grown := overhead * float64(u[len(u)-1].Bytes-u[0].Bytes)
	return admin.Growth{BytesPerDay: int64(grown * float64(day) / float64(u.span())), Seconds: u.span().Seconds()}
}
