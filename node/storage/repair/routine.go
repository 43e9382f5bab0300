package repair

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// A Sweep is a healing pass that reads all part records. A Healer does not need periodic Sweeps if the node has a
// Walker, which compares the records with all drives of the node in one scan. The Healer then performs routine
// passes, which read only the parts from two sources:
//
//   - The registry's index lists, for each slot, the parts whose records show that they need work. The index is
//     incomplete while it is being built.
//   - The Healer's notes (see notes.go) are an in-memory list of the parts that the Walker or an earlier pass
//     found to need work.
//
// A routine pass never settles a slot that is moving to the drive, because only a Sweep can prove that no chunk of
// the slot is missing. See "Finding work on the drives" in DESIGN.md.

var errNoIndex = errors.New("the registry's index is incomplete")

// routine decides which kind of pass a Healer performs next. Only Healer.Run uses it.
type routine struct {
	*Healer
	held     map[slotID]bool       // slots that the drive holds, or that are still moving off it
	released []layout.RegistryTime // for each slot that has moved away, the time at which its grace period began

	blockedUntil time.Time    // end of the back-off after a pass that made no progress
	blockedIn    *layout.View // the cluster view that the last routine pass used
}

// next performs the pass that is due, if any.
func (r *routine) next(ctx context.Context) (Healed, error) {
	if r.walker == nil {
		return r.Sweep(ctx)
	}
	view := r.cfg.View()
	if r.mayFreeSlots(view) {
		r.notes.wantSweep(false)
	}
	sweep, fresh := r.notes.state()
	if sweep || len(r.unsettled()) > 0 {
		return r.Sweep(ctx)
	}
	if !fresh && r.backsOff(view) {
		return Healed{}, nil
	}
	began := time.Now()
	p, err := r.healKnown(ctx, view)
	if errors.Is(err, errNoIndex) {
		return r.Sweep(ctx)
	}
	r.blockedUntil, r.blockedIn = time.Time{}, view
	if h := p.healed; err == nil && h.Recorded+h.Rebuilt+h.Widened == 0 {
		r.blockedUntil = began.Add(idleFactor * counted(p.worked, p.rows))
	}
	return p.healed, err
}

// backsOff reports whether it is too early to repeat a pass that made no progress. Any change of the drives or
// groups ends the back-off.
func (r *routine) backsOff(view *layout.View) bool {
	return time.Now().Before(r.blockedUntil) && view.Topology == r.blockedIn.Topology && maps.Equal(view.Drives, r.blockedIn.Drives)
}

// mayFreeSlots reports whether the grace period has passed for a slot that moved off this drive, so that its
// chunks can be deleted here. It reports each such slot only once.
func (r *routine) mayFreeSlots(view *layout.View) bool {
	now, grace := r.cfg.Now(), layout.RegistryTime(r.cfg.grace().Get().Milliseconds())
	held := r.heldSlots(view)
	for id := range r.held {
		for g := range layout.CurrentGroups(view.Groups, id.group) {
			switch {
			case r.holds(g, id.slot):
			case g.Unsettled(id.slot):
				held[slotID{g.ID, id.slot}] = true
			default:
				r.released = append(r.released, g.Move(id.slot).Settled)
			}
		}
	}
	r.held = held
	waiting := len(r.released)
	r.released = slices.DeleteFunc(r.released, func(t layout.RegistryTime) bool { return t+grace <= now })
	return len(r.released) < waiting
}

func (h *Healer) holds(g layout.Group, slot uint8) bool {
	return g.Slots[slot] == h.cfg.Self || slices.Contains(g.Formers(slot), h.cfg.Self)
}

func (h *Healer) heldSlots(view *layout.View) map[slotID]bool {
	held := map[slotID]bool{}
	for _, g := range view.Groups {
		for slot := range g.Slots {
			if h.holds(g, uint8(slot)) {
				held[slotID{g.ID, uint8(slot)}] = true
			}
		}
	}
	return held
}

// healKnown performs a routine pass.
func (h *Healer) healKnown(ctx context.Context, view *layout.View) (_ *pass, err error) {
	h.turn.Lock()
	defer h.turn.Unlock()
	p, taken := h.newPass(&arrivals{Healer: h}), h.notes.take(false)
	defer func() {
		if err != nil {
			h.notes.putBack(taken)
		}
	}()
	noted, err := h.notedParts(ctx, taken)
	if err != nil {
		return p, err
	}
	for _, id := range h.recordedSlots(view) {
		if err := p.readPending(ctx, view, id, noted); err != nil {
			return p, err
		}
	}
	if err := p.readNoted(ctx, slices.Collect(maps.Keys(noted))); err != nil {
		return p, err
	}
	if err := p.finish(ctx); err != nil {
		return p, err
	}
	// taken.unlisted counts chunks that an earlier pass could not heal, and that did not fit in the notes. Only a
	// Sweep can find them. If this pass healed some chunks, or left none unhealed, those chunks can probably be
	// healed now too, so request a Sweep.
	if taken.unlisted > 0 && (p.healed.Rebuilt > 0 || p.healed.Left == 0) {
		h.notes.wantSweep(true)
	}
	last, _ := h.Last()
	p.healed.Chunks, p.healed.Left = max(last.Chunks, p.healed.Chunks), p.healed.Left+taken.unlisted
	h.finished(p.healed, p.arrivals.made)
	if !taken.sweep { // otherwise this pass has not seen all missing chunks, so the pending Sweep updates their count
		h.notes.healed(taken, p.healed.Left)
	}
	return p, nil
}

// notedParts returns the parts in the notes. The notes also list unmarked chunks: those that are on this drive
// although the Walker found no record that places them here. Such a chunk may have moved to another drive, so that
// the copy here can be deleted. notedParts reads the label (the stored metadata) of each such chunk, and adds the
// part that it names.
func (h *Healer) notedParts(ctx context.Context, n noted) (map[partID]bool, error) {
	parts := map[partID]bool{}
	maps.Copy(parts, n.parts)
	for chunks := range slices.Chunk(n.unmarked, listPage) {
		began := time.Now()
		for _, id := range chunks {
			info, err := h.cfg.Store.Stat(ctx, id)
			if err != nil {
				continue // the chunk was deleted, or it is damaged, which the scrub will deal with
			}
			if upload, number, err := h.walker.cfg.Owner(info.Label); err == nil {
				parts[partID{upload, number}] = true
			}
		}
		if err := tick.Sleep(ctx, time.Since(began)); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// recordedSlots returns the slots under which the registry's index lists this drive's work. The index uses the
// group ID in the part record, and that ID does not change when the group is split. The result therefore also
// includes a slot of a group that has been split, if this drive holds the slot with the same number in a group
// that resulted from the split.
func (h *Healer) recordedSlots(view *layout.View) (slots []slotID) {
	for _, recorded := range view.Groups {
		from := len(slots)
		for g := range layout.CurrentGroups(view.Groups, recorded.ID) {
			for slot, holder := range g.Slots {
				if id := (slotID{recorded.ID, uint8(slot)}); holder == h.cfg.Self && !slices.Contains(slots[from:], id) {
					slots = append(slots, id)
				}
			}
		}
	}
	return slots
}

// readPending examines the parts that the registry's index lists for a slot. It skips the parts in `noted`, which
// readNoted examines. It also skips parts whose chunk belongs on another drive, which can happen after the group
// was split.
func (p *pass) readPending(ctx context.Context, view *layout.View, id slotID, noted map[partID]bool) error {
	return p.read(ctx, func(after *metadata.OwnedPart) ([]metadata.OwnedPart, error) {
		parts, indexed, err := p.walker.cfg.Records.PendingParts(id.group, id.slot, after, healPage)
		if err == nil && !indexed {
			err = errNoIndex
		}
		return parts, err
	}, func(part metadata.OwnedPart) bool {
		g, known := view.GroupOf(part.Layout)
		return known && int(id.slot) < len(g.Slots) && g.Slots[id.slot] == p.cfg.Self && !noted[partID{part.Upload, part.Number}]
	})
}

// readNoted examines those of the given parts that still exist.
func (p *pass) readNoted(ctx context.Context, ids []partID) error {
	return p.read(ctx, func(*metadata.OwnedPart) (page []metadata.OwnedPart, _ error) {
		for ; len(ids) > 0 && len(page) < healPage; ids = ids[1:] {
			id := ids[0]
			rows, err := p.cfg.Records.PartRows(id.upload, int(id.number)-1, 1)
			if err != nil {
				return nil, err
			}
			if len(rows) > 0 && rows[0].Number == id.number {
				page = append(page, metadata.OwnedPart{Upload: id.upload, Part: rows[0]})
			}
		}
		return page, nil
	}, nil)
}
