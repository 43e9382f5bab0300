package repair

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// The turns of a hung or slow drive last so long that they would fill the node's window, and stop the healing of
// its other drives. Such a drive is "impaired". Its turns do not count toward the window, and it gets a new one
// only when it has none.

func (h *Healer) impaired(view *layout.View) bool {
	drive, known := view.Drives[h.cfg.Self]
	return known && (!drive.Alive || drive.Pace != layout.PaceNormal)
}

// whileImpairedAndBusy blocks while the drive is impaired and has a turn.
func (h *Healer) whileImpairedAndBusy(ctx context.Context) error {
	for h.turns.Load() > 0 && h.impaired(h.cfg.View()) {
		if err := tick.Sleep(ctx, workBurst); err != nil {
			return err
		}
	}
	return nil
}

// discountImpaired takes the turns of impaired drives out of the window. They keep their memory.
func (p *Pacer) discountImpaired(view *layout.View) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for e := p.counted.Front(); e != nil; {
		t := e.Value.(*turn)
		e = e.Next()
		if t.h.impaired(view) {
			p.discount(t)
		}
	}
}

// discount takes a turn out of the window. The caller must hold p.mu.
func (p *Pacer) discount(t *turn) {
	p.counted.Remove(t.counted)
	t.counted = nil
	p.demand[t.urgency]--
}
