package repair

import (
	"cmp"
	"context"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// pass is one pass of a Healer over part records: either all records, or only those that are known to need work.
// It finds three kinds of work:
//
//   - Chunks to heal, which it collects in toHeal.
//   - Strays, which are chunks that have moved to other drives and can be deleted here. The field `arrivals`
//     collects them, and also tracks the slots that are moving to this drive.
//   - Narrow parts, which were written with fewer shards than usual and must be re-encoded. The field narrowParts
//     collects them.
type pass struct {
	*Healer
	arrivals    *arrivals
	narrowParts *narrowParts
	discards    *object.DiscardFilter
	factor      time.Duration // after each full page, the pass sleeps this many times as long as the page took

	toHeal []healItem
	healed Healed
	rows   int
	worked time.Duration // time spent reading and examining records
}

func (h *Healer) newPass(a *arrivals) *pass {
	return &pass{Healer: h, arrivals: a, narrowParts: &narrowParts{Healer: h}, discards: object.NewDiscardFilter(h.cfg.Records), factor: restFactor}
}

// read calls the function `list` for one page of parts at a time and examines them, until it gets an empty page.
// Each call receives the last part of the previous page, or nil at the start. If the filter `wanted` is not nil,
// parts for which it returns false are skipped.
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
		if max(len(p.toHeal), len(p.arrivals.strays)) >= maxHealItems {
			err = p.work(ctx)
		} else if len(page) == healPage { // do not sleep after the last page, or new writes could keep the pass from ending
			err = tick.Sleep(ctx, p.factor*took)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
}

// examinePart collects the work that a part needs, unless the part is garbage. Checking for garbage costs a
// lookup, and most parts need no work. examinePart therefore collects the work first, and makes the check only if
// there was any. If the part is garbage, it removes that work from the lists and restores the counts.
func (p *pass) examinePart(part metadata.OwnedPart) error {
	a, w := p.arrivals, p.narrowParts
	healed, toHeal, strays, narrow := p.healed, len(p.toHeal), len(a.strays), len(w.narrow)
	p.toHeal = p.examine(p.toHeal, part, &p.healed)
	w.examine(part, &p.healed)
	a.examine(part)
	if len(p.toHeal) == toHeal && len(a.strays) == strays && p.healed.Narrow == healed.Narrow {
		return nil
	}
	discarded, err := p.discards.Has(part)
	if discarded {
		p.healed, p.toHeal, a.strays, w.narrow = healed, p.toHeal[:toHeal], a.strays[:strays], w.narrow[:narrow]
	}
	return err
}

// work heals the chunks and deletes the strays that have been collected so far.
func (p *pass) work(ctx context.Context) error {
	list := p.toHeal
	p.toHeal = nil
	if err := p.healAll(ctx, list, p.arrivals, &p.healed); err != nil {
		return err
	}
	return p.arrivals.deleteStrays(ctx, &p.healed)
}

// finish does the remaining work after all parts have been read. It also records the slots that have finished
// moving to this drive as settled.
func (p *pass) finish(ctx context.Context) error {
	if err := p.work(ctx); err != nil {
		return err
	}
	// A slot can be settled although some of its chunks are lost. Report the unhealed chunks as missing first, or
	// the drive would briefly look healthy.
	if len(p.arrivals.waiting) > 0 {
		p.notes.setMissingAtLeast(p.healed.Left)
	}
	p.arrivals.settle(ctx, &p.healed)
	return p.narrowParts.reencodeAll(ctx, &p.healed) // comes last because it is least urgent: a narrow part has no missing chunks
}
