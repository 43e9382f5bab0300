package takeover

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
)

const (
	indexSamples        = 256 // keys that one estimate reads, of all buckets together
	minSampleInterval   = 5 * time.Second
	sampleIntervalRatio = 20               // to the time that a sample took, so that a slow drive is mostly left to the index
	indexStall          = 60 * time.Second // without progress, after which the time left is unknown
)

// indexTime estimates when all buckets will be indexed. It divides the versions that are left, which it estimates from
// a sample of the volume, by the rate so far. The zero value is ready to use.
type indexTime struct {
	seconds atomic.Int64

	// Only observe uses these.
	first, last indexProgress // where the rate is measured from, and the last advance
	total       int64         // the expected number of versions
	sampleAt    time.Time
}

type indexProgress struct {
	at       time.Time
	versions int64
}

// secondsLeft returns 0 if the time is unknown, or if no bucket is being indexed. Any goroutine may call it.
func (e *indexTime) secondsLeft() int64 { return e.seconds.Load() }

// observe updates the estimate from all migrations of the volume.
func (e *indexTime) observe(ctx context.Context, volume *miniovolume.Volume, rows map[string]metadata.Migration, now time.Time) {
	progress := indexProgress{at: now}
	var indexing []metadata.Migration
	for _, row := range rows {
		progress.versions += row.Total.Versions + row.Markers
		if row.State == metadata.MigrationIndexing && !row.Paused && row.Error == "" {
			indexing = append(indexing, row)
		}
	}
	if len(indexing) == 0 || e.first.at.IsZero() || progress.versions <= e.first.versions {
		e.first, e.sampleAt = progress, now
		e.seconds.Store(0)
		return
	}
	if progress.versions != e.last.versions {
		e.last = progress
	}
	if !now.Before(e.sampleAt) {
		e.sample(ctx, volume, indexing, progress)
	}
	e.seconds.Store(e.estimate(now))
}

func (e *indexTime) sample(ctx context.Context, volume *miniovolume.Volume, indexing []metadata.Migration, progress indexProgress) {
	began := time.Now()
	e.total = progress.versions
	for _, row := range indexing {
		e.total += volume.EstimateVersions(ctx, row.Bucket, row.Last.Key, max(1, indexSamples/len(indexing)))
	}
	e.sampleAt = progress.at.Add(max(minSampleInterval, sampleIntervalRatio*time.Since(began)))
}

// estimate returns 0 if the sample was too low, and while a bucket is listed a second time, which adds no versions.
func (e *indexTime) estimate(now time.Time) int64 {
	left := e.total - e.last.versions
	if left <= 0 || now.Sub(e.last.at) > indexStall {
		return 0
	}
	rate := float64(e.last.versions-e.first.versions) / now.Sub(e.first.at).Seconds()
	return int64(math.Ceil(float64(left) / rate))
}
