package repair

import (
	"cmp"
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Amount is a number of chunks and their total payload size.
type Amount struct {
	Chunks int   `json:"chunks"`
	Bytes  int64 `json:"bytes"`
}

func (a *Amount) add(l layout.Layout) {
	a.Chunks++
	a.Bytes += l.Scheme.ChunkSize(l.Size)
}

// Survey summarizes the contents of the garbage queue. Waiting covers all chunks of the parts in the queue, and
// Stores breaks that amount down by drive.
type Survey struct {
	Entries int                        `json:"entries"`
	Parts   int                        `json:"parts"`
	Waiting Amount                     `json:"waiting"`
	Due     Amount                     `json:"due"` // the portion of Waiting whose grace period is over
	Drives  map[layout.DriveID]*Amount `json:"stores"`
	Oldest  layout.RegistryTime        `json:"oldest"` // how long the first entry has waited
}

// Survey counts the contents of this node's copy of the garbage queue exactly, and changes nothing. Its running
// time grows with the queue, but it holds only one page of entries in memory.
func (c *Collector) Survey(ctx context.Context) (Survey, error) {
	v := Survey{Drives: map[layout.DriveID]*Amount{}}
	now := c.cfg.Queue.Now()
	var last *metadata.Garbage
	for {
		page, err := c.cfg.Queue.Garbage(last, pageEntries)
		if err = cmp.Or(err, ctx.Err()); err != nil || len(page) == 0 {
			return v, err
		}
		if last == nil {
			v.Oldest = now - min(now, page[0].Since)
		}
		due := len(c.due(page, now))
		for i, g := range page {
			if err := c.surveyEntry(&v, g, i < due); err != nil {
				return v, err
			}
		}
		last = &page[len(page)-1]
	}
}

// recent is how long RecentSurvey caches its result.
const recent = 10 * time.Second

// RecentSurvey is like Survey, but cheap enough for metrics: its cost does not grow with the queue. It is exact
// for a short queue and an estimate for a long one. The caller must not change the result.
func (c *Collector) RecentSurvey() (Survey, error) {
	c.surveys.Lock()
	defer c.surveys.Unlock()
	if c.surveyed.IsZero() || time.Since(c.surveyed) > recent {
		v, err := c.estimate()
		if err != nil {
			return Survey{}, err
		}
		c.survey, c.surveyed = v, time.Now()
	}
	return c.survey, nil
}

// These constants limit the sample on which an estimate is based, in queue entries and in parts. An entry can
// stand for many parts and is always read completely, so the sample may exceed sampleParts.
const (
	sampleEntries = 1024
	sampleParts   = 32_768
)

// estimate surveys the oldest entries, and assumes that the others are like them.
func (c *Collector) estimate() (Survey, error) {
	v := Survey{Drives: map[layout.DriveID]*Amount{}}
	now := c.cfg.Queue.Now()
	page, err := c.cfg.Queue.Garbage(nil, sampleEntries+1)
	if err != nil || len(page) == 0 {
		return v, err
	}
	due := len(c.due(page, now))
	if v, err = c.sample(page, due); err != nil {
		return v, err
	}
	v.Oldest = now - min(now, page[0].Since)
	if v.Entries == len(page) {
		return v, nil
	}
	entries, err := c.cfg.Queue.GarbageCount()
	v.scale(max(int(entries), len(page)), due > v.Entries)
	return v, err
}

// sample surveys as much of a page as the limits of a sample allow. The first `due` entries are past their grace period.
func (c *Collector) sample(page []metadata.Garbage, due int) (Survey, error) {
	v := Survey{Drives: map[layout.DriveID]*Amount{}}
	for v.Entries < min(len(page), sampleEntries) && v.Parts < sampleParts {
		if err := c.surveyEntry(&v, page[v.Entries], v.Entries < due); err != nil {
			return v, err
		}
	}
	return v, nil
}

// scale extrapolates the sample in v to a queue with the given number of entries. moreDue is true if the first
// entry after the sample is past its grace period. In that case, scale assumes that all entries in the queue are.
func (v *Survey) scale(entries int, moreDue bool) {
	factor := float64(entries) / float64(v.Entries)
	v.Entries, v.Parts = entries, int(float64(v.Parts)*factor)
	if v.Waiting.scale(factor); moreDue {
		v.Due = v.Waiting
	}
	for _, a := range v.Drives {
		a.scale(factor)
	}
}

func (a *Amount) scale(factor float64) {
	a.Chunks = int(float64(a.Chunks) * factor)
	a.Bytes = int64(min(float64(a.Bytes)*factor, 1<<55)) // capped, so that adding up the amounts of a node's drives cannot overflow
}

func (c *Collector) surveyEntry(v *Survey, g metadata.Garbage, due bool) error {
	v.Entries++
	if g.Part != nil {
		c.surveyPart(v, g.Part.Layout, due)
		return nil
	}
	for after := -1; ; {
		parts, err := c.cfg.Queue.GarbageParts(g, after, batchParts)
		if err != nil {
			return err
		}
		for _, p := range parts {
			c.surveyPart(v, p.Layout, due)
			after = int(p.Number)
		}
		if len(parts) < batchParts {
			return nil
		}
	}
}

func (c *Collector) surveyPart(v *Survey, l layout.Layout, due bool) {
	v.Parts++
	for i := range l.Slots {
		drive, known := c.cfg.Drives.Holder(l, i)
		if known && drive.IsZero() {
			continue // the slot has no drive, so the chunk was never written
		}
		v.Waiting.add(l)
		if due {
			v.Due.add(l)
		}
		if v.Drives[drive] == nil {
			v.Drives[drive] = &Amount{}
		}
		v.Drives[drive].add(l)
	}
}
