package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// A store that held a slot before has its chunks until the new holder has them, too. And
// it may have chunks of which the registry knows nothing, if that was made of a backup.

// stray is a chunk of this store that belongs on another.
type stray struct {
	part   metadata.OwnedPart
	index  int
	in     layout.GroupID // the group that has the part, after any splits
	holder layout.StoreID
}

func (s stray) id() layout.ChunkID { return s.part.Layout.Chunk(s.index) }
func (s stray) slot() slotID       { return slotID{s.in, s.part.Layout.Slots[s.index]} }

// group returns the group of a stray, if it was not split since and its slot is still that of the
// same store.
func (s stray) group(t metadata.Topology) (group layout.Group, same bool) {
	id := s.slot()
	if int64(id.group) >= int64(len(t.Groups)) || t.Groups[id.group].Ended || t.Groups[id.group].Slots[id.slot] != s.holder {
		return group, false
	}
	return t.Groups[id.group], true
}

// examine notes the chunks of a part that are on this store and belong on another,
// unless that is to come for them.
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

// letGo deletes the strays whose holders have had them for long enough. This store may be
// given a slot again at any time, and would then count on what it has: so it asks the
// registry, not its copy, and heals nothing meanwhile.
func (a *arrivals) letGo(ctx context.Context, healed *Healed) error {
	doubles := a.askHolders(ctx)
	if len(doubles) == 0 {
		return ctx.Err()
	}
	a.work.Lock()
	defer a.work.Unlock()
	topology, err := a.cfg.Topology(ctx)
	if err != nil {
		return err
	}
	for _, s := range doubles {
		if !a.mayGo(topology, s) || a.cfg.KeepsChunks != nil && a.cfg.KeepsChunks() {
			continue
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

// mayGo reports whether the slot of a stray is still that of the store that was
// asked, and settled for so long that no reader comes here any more.
func (a *arrivals) mayGo(t metadata.Topology, s stray) bool {
	group, same := s.group(t)
	slot := s.slot().slot
	return same && !group.Unsettled(slot) && group.Move(slot).Settled+layout.RegistryTime(a.cfg.Grace.Milliseconds()) <= a.cfg.Now()
}

// askHolders returns the strays that their holders have, too, and forgets all. What the
// registry says of a slot is not enough to delete a chunk: one that was made of a backup
// does not know of later moves, and takes a store for settled that let go long ago.
func (a *arrivals) askHolders(ctx context.Context) (doubles []stray) {
	slots := map[slotID][]stray{}
	for _, s := range a.strays {
		slots[s.slot()] = append(slots[s.slot()], s)
	}
	a.strays = nil
	var mu sync.Mutex // of doubles
	var workers errgroup.Group
	workers.SetLimit(a.cfg.AtOnce)
	for _, strays := range slots {
		workers.Go(func() error {
			there := a.askHolder(ctx, strays)
			mu.Lock()
			defer mu.Unlock()
			doubles = append(doubles, there...)
			return nil
		})
	}
	_ = workers.Wait() // none fails
	return doubles
}

// askHolder is askHolders for the strays of one slot. If the holder lacks one, or
// cannot be asked, the others stay for a later pass.
func (a *arrivals) askHolder(ctx context.Context, strays []stray) (doubles []stray) {
	for _, s := range strays {
		err := a.holderHas(ctx, s)
		if errors.Is(err, chunkstore.ErrNotFound) || errors.Is(err, chunkstore.ErrCorrupt) {
			if !s.part.Layout.IsDurable(s.index) {
				continue // nobody said that the holder has it: it was placed here while the slot moved
			}
			err = errors.Join(err, a.offer(ctx, s))
		}
		if err != nil {
			a.cfg.Logger.Debug("cannot delete moved chunks yet", "chunk", s.id(), "err", err)
			a.notes.retry(partID{s.part.Upload, s.part.Number}, false)
			return doubles
		}
		doubles = append(doubles, s)
	}
	return doubles
}

// holderHas returns nil if the holder of a stray has the chunk, by its header and label.
// Its blocks are not read: the holder did so when it made the chunk, its scrub does
// again, and what rots meanwhile is made anew from the other chunks of the part, which
// is what they are for.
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

// offer has the registry know that chunks of a slot are here and not with its holder.
// Readers then find them, and the holder comes for them, as if the slot had just moved
// from here. One is reason enough, unless there is another store that they are
// sought with, or it is garbage by now.
func (a *arrivals) offer(ctx context.Context, s stray) error {
	topology, err := a.cfg.Topology(ctx) // what is read next is as new
	if err != nil {
		return err
	}
	id := s.slot()
	group, same := s.group(topology)
	serves := func(former layout.StoreID) bool { return topology.Duty(former).State < metadata.DutyOut }
	if !same || slices.ContainsFunc(group.Formers(id.slot), serves) {
		return nil
	}
	if named, err := a.named(s.part); err != nil || !named {
		return err
	}
	a.cfg.Logger.Info("this drive has chunks that the slot's new drive lacks; moving them", "group", id.group, "slot", id.slot, "chunk", s.id())
	return a.cfg.Records.UnsettleSlot(ctx, metadata.UnsettledSlot{Group: id.group, Slot: id.slot, Epoch: group.Epoch, With: a.cfg.Self})
}

// named reports whether the record of a part still is what it was.
func (a *arrivals) named(p metadata.OwnedPart) (bool, error) {
	discarded, err := NewDiscardFilter(a.cfg.Records).Has(p)
	if err != nil || discarded {
		return false, err
	}
	parts, err := a.cfg.Records.PartRows(p.Upload, int(p.Number)-1, 1)
	return len(parts) > 0 && parts[0].Number == p.Number && parts[0].Layout.Attempt == p.Layout.Attempt, err
}
