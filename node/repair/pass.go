package repair

import (
	"cmp"
	"context"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// pass is one pass of a healer over part records: all of them, or those with known work.
type pass struct {
	*Healer
	arrivals *arrivals
	widening *widening
	discards *DiscardFilter
	factor   time.Duration // it rests so many times as long as it reads

	sick   []sick
	healed Healed
	rows   int
	worked time.Duration // on reading
}

func (h *Healer) newPass(a *arrivals) *pass {
	return &pass{Healer: h, arrivals: a, widening: &widening{Healer: h}, discards: NewDiscardFilter(h.cfg.Records), factor: restFactor}
}

// read deals with the parts that list returns, until it returns none. list continues after a part,
// or starts if that is nil. Parts that are not wanted are skipped.
func (p *pass) read(ctx context.Context, list func(after *metadata.OwnedPart) ([]metadata.OwnedPart, error), wanted func(metadata.OwnedPart) bool) error {
	for last := (*metadata.OwnedPart)(nil); ; {
		if err := p.whilePaused(ctx); err != nil {
			return err
		}
		began := time.Now()
		page, err := list(last)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, part := range page {
			if wanted != nil && !wanted(part) {
				continue
			}
			if err := p.examinePart(part); err != nil {
				return err
			}
		}
		last = &page[len(page)-1]
		took := time.Since(began)
		p.rows, p.worked = p.rows+len(page), p.worked+took
		if max(len(p.sick), len(p.arrivals.strays)) >= maxSick {
			err = p.work(ctx)
		} else if len(page) == healPage { // new parts sort last: with a rest at the end, there would always be more
			err = tick.Sleep(ctx, p.factor*took)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
}

// examinePart notes the work that a part needs, unless it is garbage. Only parts that need work
// are looked up in the garbage queue.
func (p *pass) examinePart(part metadata.OwnedPart) error {
	a, w := p.arrivals, p.widening
	healed, sick, strays, narrow := p.healed, len(p.sick), len(a.strays), len(w.narrow)
	p.sick = p.examine(p.sick, part, &p.healed)
	w.examine(part, &p.healed)
	a.examine(part)
	if len(p.sick) == sick && len(a.strays) == strays && p.healed.Narrow == healed.Narrow {
		return nil
	}
	discarded, err := p.discards.Has(part)
	if discarded {
		p.healed, p.sick, a.strays, w.narrow = healed, p.sick[:sick], a.strays[:strays], w.narrow[:narrow]
	}
	return err
}

// work heals the chunks and frees the strays that were found so far.
func (p *pass) work(ctx context.Context) error {
	list := p.sick
	p.sick = nil
	if err := p.healAll(ctx, list, p.arrivals, &p.healed); err != nil {
		return err
	}
	return p.arrivals.letGo(ctx, &p.healed)
}

// finish does the work that is left once all parts are read.
func (p *pass) finish(ctx context.Context) error {
	if err := p.work(ctx); err != nil {
		return err
	}
	if len(p.arrivals.waiting) > 0 { // a slot can settle without chunks that no former holder has
		p.notes.lacks(p.healed.Left)
	}
	p.arrivals.settle(ctx, &p.healed)
	return p.widening.widenAll(ctx, &p.healed) // last: nothing is missing of a narrow part
}
