package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// This file deletes strays: chunks on this drive that the records place on another drive. A stray is normally left
// behind when a slot moves to a new drive, the slot's holder. The slot is settled once the holder has all its
// chunks. A stray is deleted only if the slot has been settled for a grace period, and the holder has confirmed
// that it has the chunk.
//
// A registry that was restored from a backup does not know about later moves, so a stray can be the only copy. In
// that case this drive reports the stray to the registry, and the holder fetches it. The holder may also be long
// gone. Readers then find the chunk here, and the slot returns to this drive when the holder is marked out or dead.
//
// The methods belong to the type arrivals, which is the state that one healing pass keeps about moved slots.

// stray is a chunk on this drive that belongs on another.
type stray struct {
	part   metadata.OwnedPart
	index  int
	in     layout.GroupID // the part's current placement group, after any splits
	holder layout.DriveID
}

func (s stray) id() layout.ChunkID { return s.part.Layout.Chunk(s.index) }
func (s stray) slot() slotID       { return slotID{s.in, s.part.Layout.Slots[s.index]} }

// group returns the stray's group in topology t. The result `same` is false if the group is no longer in use, for
// example because it was split. It is also false if the slot has a different holder than when the stray was found.
func (s stray) group(t metadata.Topology) (group layout.Group, same bool) {
	id := s.slot()
	if int64(id.group) >= int64(len(t.Groups)) || t.Groups[id.group].Ended || t.Groups[id.group].Slots[id.slot] != s.holder {
		return group, false
	}
	return t.Groups[id.group], true
}

// examine collects the strays of a part. It skips chunks whose slot is still moving off this drive, because the
// holder has yet to copy them.
func (a *arrivals) examine(p metadata.OwnedPart) {
	group, known := a.cfg.View().GroupOf(p.Layout)
	for i, slot := range p.Layout.Slots {
		if !known || group.Slots[slot].IsZero() || group.Slots[slot] == a.cfg.Self || slices.Contains(group.Formers(slot), a.cfg.Self) {
			continue
		}
		if _, found := a.cfg.Store.Size(p.Layout.Chunk(i)); found {
			a.strays = append(a.strays, stray{p, i, group.ID, group.Slots[slot]})
		}
	}
}

// deleteStrays deletes those collected strays that are safe to delete. A slot can move back to this drive at any
// time. The Healer would then find the strays here and count them as healed, so deleting them afterwards would
// lose chunks. deleteStrays therefore blocks healing while it deletes, and first checks with a linearizable read
// that the slots have not moved back.
func (a *arrivals) deleteStrays(ctx context.Context, healed *Healed) error {
	confirmed := a.askHolders(ctx)
	if len(confirmed) == 0 {
		return ctx.Err()
	}
	grace, err := a.cfg.grace().Confirmed(ctx)
	if err != nil {
		return err
	}
	a.work.Lock()
	defer a.work.Unlock()
	topology, err := a.cfg.Topology(ctx)
	if err != nil {
		return err
	}
	for _, s := range confirmed {
		if !a.mayDelete(topology, s, grace) {
			continue
		}
		if a.cfg.KeepsChunks != nil && a.cfg.KeepsChunks() {
			return nil // a refusal can take seconds, and healing is blocked; the next walk finds the rest again
		}
		switch err := a.cfg.Store.Delete(ctx, s.id()); {
		case err == nil:
			healed.LetGo++
		case !errors.Is(err, chunkstore.ErrNotFound):
			return err
		}
	}
	return nil
}

// mayDelete reports whether a stray may be deleted according to topology t. Its slot must still belong to the
// drive that confirmed having the chunk. The slot must also have been settled for the grace period, so that no
// reader still looks for the chunk on this drive.
func (a *arrivals) mayDelete(t metadata.Topology, s stray, grace time.Duration) bool {
	group, same := s.group(t)
	slot := s.slot().slot
	return same && !group.Unsettled(slot) && group.Move(slot).Settled+layout.RegistryTime(grace.Milliseconds()) <= a.cfg.Now()
}

// askHolders empties a.strays, and returns those strays for which the holder confirms that it has the chunk. It is
// not enough that the slot is settled. A registry that was restored from a backup may name an outdated holder: a
// drive that lost the slot after the backup was taken, and has since deleted its chunks.
func (a *arrivals) askHolders(ctx context.Context) (confirmed []stray) {
	slots := map[slotID][]stray{}
	for _, s := range a.strays {
		slots[s.slot()] = append(slots[s.slot()], s)
	}
	a.strays = nil
	var mu sync.Mutex // guards confirmed
	var workers errgroup.Group
	workers.SetLimit(a.cfg.AtOnce)
	for _, strays := range slots {
		workers.Go(func() error {
			there := a.askHolder(ctx, strays)
			mu.Lock()
			defer mu.Unlock()
			confirmed = append(confirmed, there...)
			return nil
		})
	}
	_ = workers.Wait() // the workers return no errors
	return confirmed
}

// askHolder implements askHolders for the strays of one slot. If the holder lacks a chunk or is unreachable, the
// remaining strays are left for a later pass.
func (a *arrivals) askHolder(ctx context.Context, strays []stray) (confirmed []stray) {
	for _, s := range strays {
		err := a.holderHas(ctx, s)
		lacks := errors.Is(err, chunkstore.ErrNotFound) || errors.Is(err, chunkstore.ErrCorrupt)
		if lacks && !s.part.Layout.IsDurable(s.index) {
			continue // the record does not list this chunk as durable, so the holder need not have it
		}
		if lacks || err != nil && a.mayBeOnlyCopy(s) {
			if refused := a.reportStray(ctx, s); refused != nil {
				a.requests.strays.Store(true)
				err = errors.Join(err, refused)
			}
		}
		if err != nil {
			a.cfg.Logger.Debug("cannot delete moved chunks yet", "chunk", s.id(), "err", err)
			a.notes.retry(partID{s.part.Upload, s.part.Number}, false)
			return confirmed
		}
		confirmed = append(confirmed, s)
	}
	return confirmed
}

// holderHas returns nil if the stray's holder has the chunk with the right size, and with an intact header and
// label (the metadata stored with the chunk). It does not read the chunk's data. That is safe enough, because the
// holder verified the data when it copied the chunk. Any later damage is found by the holder's scrub, and can be
// repaired from the other chunks of the part.
func (a *arrivals) holderHas(ctx context.Context, s stray) error {
	holder, err := a.cfg.Holder(s.part.Layout, s.index)
	if err != nil {
		return err
	}
	info, err := holder.Stat(ctx, s.id())
	if want := s.part.Layout.Scheme.ChunkSize(s.part.Layout.Size); err == nil && info.Size != want {
		err = fmt.Errorf("%d bytes instead of %d: %w", info.Size, want, chunkstore.ErrCorrupt)
	}
	return err
}

// mayBeOnlyCopy reports whether a stray should be reported without waiting for the drives that the registry lists.
// That is so after a restore, and if too few of them are online to read the part.
func (a *arrivals) mayBeOnlyCopy(s stray) bool {
	if a.cfg.RestoreHold != nil && a.cfg.RestoreHold() {
		return true
	}
	view := a.cfg.View()
	group, known := view.GroupOf(s.part.Layout)
	online := 0
	for _, slot := range s.part.Layout.Slots {
		if known && view.Drives[group.Origin(slot)].Alive {
			online++
		}
	}
	return online < int(s.part.Layout.Scheme.Data)
}

// reportStray tells the registry that this drive has a chunk that the slot's holder lacks. The whole slot becomes
// unsettled, as if it had just moved off this drive. Readers then look for the slot's chunks here, and the holder
// copies them.
//
// reportStray does nothing if the part has become garbage. It also does nothing if the slot is already unsettled
// and has a former holder that is not marked out or dead, unless the stray may be the only copy.
func (a *arrivals) reportStray(ctx context.Context, s stray) error {
	topology, err := a.cfg.Topology(ctx) // a linearizable read; the local reads in stillRecorded are then at least as recent
	if err != nil {
		return err
	}
	id := s.slot()
	group, same := s.group(topology)
	if !same {
		return metadata.ErrSlotChanged
	}
	formers := group.Formers(id.slot)
	mayJoinFormers := a.mayBeOnlyCopy(s) && !slices.Contains(formers, a.cfg.Self)
	serves := func(former layout.DriveID) bool { return topology.DriveState(former).State < metadata.DriveOut }
	if slices.ContainsFunc(formers, serves) && !mayJoinFormers {
		return nil
	}
	if stillRecorded, err := a.stillRecorded(s.part); err != nil || !stillRecorded {
		return err
	}
	a.cfg.Logger.Info("this drive has chunks that the slot's new drive lacks; moving them", "group", id.group, "slot", id.slot, "chunk", s.id())
	return a.cfg.Records.UnsettleSlot(ctx, metadata.UnsettledSlot{Group: id.group, Slot: id.slot, Epoch: group.Epoch, With: a.cfg.Self})
}

// stillRecorded reports whether part p is not garbage and its record still references the same attempt.
func (a *arrivals) stillRecorded(p metadata.OwnedPart) (bool, error) {
	discarded, err := object.NewDiscardFilter(a.cfg.Records).Has(p)
	if err != nil || discarded {
		return false, err
	}
	parts, err := a.cfg.Records.PartRows(p.Upload, int(p.Number)-1, 1)
	return len(parts) > 0 && parts[0].Number == p.Number && parts[0].Layout.Attempt == p.Layout.Attempt, err
}
