package lost

import (
	"context"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/storage/repair"
)

// Run saves changes, and removes the parts that are no longer lost, until ctx ends.
func (p *Parts) Run(ctx context.Context) error {
	var retries sync.WaitGroup
	retries.Go(func() {
		first := func(interval time.Duration) time.Duration { return min(interval, time.Minute) }
		later := func(interval time.Duration) time.Duration { return interval }
		for pause := first; p.cfg.Interval.Sleep(ctx, pause) == nil; pause = later {
			p.retry(ctx)
		}
	})
	for ctx.Err() == nil {
		began := time.Now()
		if p.Unread() != nil {
			p.load()
		}
		saved := p.save()
		gone := p.obsolete(p.all())
		pause := max(tendInterval, restFactor*time.Since(began))
		if len(gone) > 0 && p.catchUp(ctx) == nil {
			p.remove(p.obsolete(gone)...)
			p.cfg.Resolved()
		}
		p.logNew(ctx)
		switch {
		case !saved:
			_ = tick.Sleep(ctx, time.Minute)
		case p.Count() > 0 || p.Unread() != nil:
			_ = tick.Sleep(ctx, min(pause, time.Minute))
		default:
			select {
			case <-ctx.Done():
			case <-p.wake:
			}
		}
	}
	retries.Wait()
	p.save()
	return nil
}

func (p *Parts) setUnsaved(unsaved bool) (before bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before, p.unsaved = p.unsaved, unsaved
	return before
}

func (p *Parts) save() (ok bool) {
	if p.Unread() != nil || !p.setUnsaved(false) {
		return true
	}
	err := p.cfg.Save(p.all())
	if err != nil {
		p.setUnsaved(true)
		p.cfg.Logger.Warn("cannot save the list of lost parts; will retry", "err", err)
	}
	return err == nil
}

func (p *Parts) logNew(ctx context.Context) {
	p.mu.Lock()
	uploads := p.unlogged
	p.unlogged = nil
	p.mu.Unlock()
	if len(uploads) == 0 {
		return
	}
	page, _ := List(ctx, p.cfg.Registry, uploads, "", loggedObjects) // health reports them in any case
	for _, o := range page.Objects {
		p.cfg.Logger.Error("an object cannot be read or healed; run partctl object lost", "bucket", o.Bucket, "key", o.Key, "version", o.VersionID)
	}
}

// retry removes the parts that can be read again.
func (p *Parts) retry(ctx context.Context) {
	for _, id := range p.all() {
		began := time.Now()
		if part, found, _ := p.record(id); found && p.probe(ctx, part) == readable {
			p.remove(id)
			for i := range part.Layout.Slots {
				p.cfg.Heal(repair.Suspect{Upload: id.Upload, Number: id.Number, Chunk: part.Layout.Chunk(i)})
			}
		}
		if tick.Sleep(ctx, min(restFactor*time.Since(began), p.cfg.Interval.Get())) != nil {
			return
		}
	}
}

// catchUp waits until this node's registry has every committed change.
func (p *Parts) catchUp(ctx context.Context) error {
	_, err := p.cfg.Registry.Topology(ctx)
	return err
}

// obsolete returns the parts that are deleted or replaced in this node's registry. After an error, a part is kept.
func (p *Parts) obsolete(ids []Part) (gone []Part) {
	if len(ids) == 0 {
		return nil
	}
	discards := object.NewDiscardFilter(p.cfg.Registry)
	for _, id := range ids {
		part, found, err := p.record(id)
		discarded := !found
		if found {
			discarded, err = discards.Has(part)
		}
		if discarded && err == nil {
			gone = append(gone, id)
		}
	}
	return gone
}

func (p *Parts) record(id Part) (_ metadata.OwnedPart, found bool, _ error) {
	rows, err := p.cfg.Registry.PartRows(id.Upload, int(id.Number)-1, 1)
	if err != nil || len(rows) == 0 || rows[0].Layout.Attempt != id.Attempt {
		return metadata.OwnedPart{}, false, err
	}
	return metadata.OwnedPart{Upload: id.Upload, Part: rows[0]}, true, nil
}
