package status

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/storage/statefile"
)

// usageHistory is a series of samples of the total size of all object versions in the cluster, oldest first. It is
// used to estimate how fast the drives fill up. The sizes come from the registry and not from the drives, so
// chunks that are being copied between drives do not appear as growth.
type usageHistory []usageSample

type usageSample struct {
	Time  time.Time `json:"time"`
	Bytes int64     `json:"bytes"`
}

const (
	usageFile      = "usage.json" // stores the usageHistory, in the node's data directory
	day            = 24 * time.Hour
	usageRetention = 14 * day
)

// WatchGrowth adds samples to the usage history until ctx ends. While it runs, it saves the history at most once
// an hour, and only if the usage has changed, so that an idle disk can spin down. It also saves the history when
// it returns.
func (cl *Cluster) WatchGrowth(ctx context.Context) error {
	file := filepath.Join(cl.cfg.DataDir, usageFile)
	kept := statefile.Load[usageHistory](cl.cfg.Logger, file)
	cl.usageHistory.Store(&kept)
	saved, savedAt := kept.last(), time.Now()
	save := func() {
		u := *cl.usageHistory.Load()
		if u.last() == saved {
			return
		}
		saved, savedAt = u.last(), time.Now()
		if err := statefile.Save(file, u); err != nil {
			cl.cfg.Logger.Warn("cannot save the usage history", "err", err)
		}
	}
	defer save()
	return tunable.Every(ctx, tunable.Fraction(cl.open.HealInterval, 1, time.Minute), func() error {
		before, now := *cl.usageHistory.Load(), usageSample{Time: cl.cfg.Now().UTC()}
		if !before.due(now.Time) {
			return nil
		}
		buckets, err := cl.open.Registry.Usages(ctx)
		if err != nil {
			return nil // the sample is still due, so the next tick tries again
		}
		for _, bucket := range buckets {
			now.Bytes += bucket.Bytes + bucket.NoncurrentBytes
		}
		after := before.with(now)
		cl.usageHistory.Store(&after)
		if now.Bytes != saved.Bytes && time.Since(savedAt) >= time.Hour {
			save()
		}
		return nil
	})
}

func (u usageHistory) last() usageSample {
	if len(u) == 0 {
		return usageSample{}
	}
	return u[len(u)-1]
}

// span returns the time between the first and the last sample.
func (u usageHistory) span() time.Duration {
	if len(u) == 0 {
		return 0
	}
	return u[len(u)-1].Time.Sub(u[0].Time)
}

// due reports whether it is time for another sample. Samples are normally an hour apart. While the history covers
// less than four hours, the interval is a quarter of the time that the history covers, so that a new cluster gets
// an estimate quickly.
func (u usageHistory) due(now time.Time) bool {
	return len(u) == 0 || now.Sub(u[len(u)-1].Time).Abs() >= min(u.span()/4, time.Hour)
}

// with appends a new sample, `last`, to a copy of u, and returns that copy. It drops samples that are older than
// usageRetention. It also drops samples whose time is at or after last.Time, which exist if the clock was set
// back.
func (u usageHistory) with(last usageSample) usageHistory {
	return append(slices.DeleteFunc(slices.Clone(u), func(e usageSample) bool {
		age := last.Time.Sub(e.Time)
		return age <= 0 || age > usageRetention
	}), last)
}

// growth returns the average rate at which drive usage grew between the first and the last sample. overhead is the
// number of bytes that the drives store for each byte of object data.
func (u usageHistory) growth(overhead float64) admin.Growth {
	if u.span() <= 0 {
		return admin.Growth{}
	}
	grown := overhead * float64(u[len(u)-1].Bytes-u[0].Bytes)
	return admin.Growth{BytesPerDay: int64(grown * float64(day) / float64(u.span())), Seconds: u.span().Seconds()}
}
