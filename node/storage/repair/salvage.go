package repair

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
)

// This file recovers parts after the registry was restored from a backup. If a part was re-encoded after the
// backup was taken, its restored record references chunks that no longer exist. The chunks that replaced them are
// orphans: no record references them, and only their labels (the metadata stored with each chunk) say which part
// they belong to.
//
// An orphan is therefore kept while too few of the chunks in its part's record exist. If the part is unreadable,
// it is re-encoded from the orphans.

// SalvageConfig configures a Salvage. All fields are required.
type SalvageConfig struct {
	Healer *Healer // the Healer of the same drive
	// PartOf parses a chunk's label. It returns the part and the layout that the chunk was written for, without
	// the part's size.
	PartOf func(chunkstore.Info) (metadata.OwnedPart, error)
	// Reach returns a client for any drive of the cluster.
	Reach func(layout.DriveID) (chunkstore.Store, error)
}

// Salvage decides which orphans on a drive are still needed, and recovers parts from them. It is not safe for
// concurrent use.
type Salvage struct {
	rewriter
	SalvageConfig

	discards *object.DiscardFilter
	read     time.Time // when `discards` was created; zero if it has not been yet

	mu          sync.Mutex
	lastFoundOn map[slotID]layout.DriveID // for each slot, the drive on which Salvage.find most recently found a chunk
}

// NewSalvage returns a Salvage for one drive.
func NewSalvage(cfg SalvageConfig) *Salvage {
	h := cfg.Healer
	return &Salvage{rewriter: rewriter{Healer: h, swap: h.cfg.Records.Reencode}, SalvageConfig: cfg, lastFoundOn: map[slotID]layout.DriveID{}}
}

// Needs reports whether an orphan must be kept. It looks up the part that the orphan's label names, and counts how
// many of the chunks in that part's record exist. If the part does not exist, or has a write quorum of chunks, the
// orphan is not needed. If the part has fewer chunks but is readable, the orphan is kept.
//
// If the part is unreadable, the orphan is kept as long as the orphans of its attempt may be enough to read the
// part. Needs then also recovers the part from those orphans. To avoid duplicate work, only the drive whose orphan
// has the lowest chunk index does the recovery.
func (s *Salvage) Needs(ctx context.Context, info chunkstore.Info) (bool, error) {
	orphan, err := s.PartOf(info)
	if err != nil {
		return false, nil //nolint:nilerr // without a readable label, the chunk is useless
	}
	p, found, err := s.part(orphan)
	if !found || err != nil {
		return false, err
	}
	group, _ := s.cfg.View().GroupOf(p.Layout)
	quorum := group.WriteQuorum(p.Layout.Scheme, p.Layout.Attempt)
	switch here := s.count(ctx, p.Layout, quorum); {
	case here >= quorum:
		return false, nil
	case here >= int(p.Layout.Scheme.Data):
		return true, nil // the part is readable; keep the orphan until the chunks in the record are healed
	}
	l := orphan.Layout
	l.Size = p.Layout.Size
	if info.Size != l.Scheme.ChunkSize(l.Size) || orphan.Salt != p.Salt {
		return false, nil // the size or salt differs, so the orphan is not from the recorded part's data
	}
	switch first, here, unreachable := s.survey(ctx, l); {
	case here+unreachable < int(l.Scheme.Data):
		return false, nil // too few orphans exist to read the part
	case here < int(l.Scheme.Data), first != int(info.ID.Index):
		return true, nil
	}
	return s.rescue(ctx, p, l, info.Label)
}

// rescue re-encodes part p from orphans, and reports whether they are still needed. `from` is the layout that they
// were written with. rescue returns false only if their data does not match the part's record. It returns true
// even after a success: the orphans are deleted only once a later call of Needs finds that the part is intact.
func (s *Salvage) rescue(ctx context.Context, p metadata.OwnedPart, from layout.Layout, label []byte) (needed bool, err error) {
	policy, err := s.cfg.Records.RepairPolicy()
	if err != nil || policy.Paused || !s.cfg.Records.Knows(metadata.Version3) {
		return true, err
	}
	began := time.Now()
	t, err := s.takeTurn(ctx, critical, from)
	if err != nil {
		return true, err
	}
	moved, err := s.store(ctx, p, partSource{
		erasure.Source{Scheme: from.Scheme, Size: from.Size, Open: func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
			drive, err := s.find(ctx, from, i)
			if err != nil {
				return nil, err
			}
			return drive.Open(ctx, from.Chunk(i), first, count)
		}},
		func(context.Context) ([]byte, error) { return label, nil },
	})
	t.end()
	switch {
	case errors.Is(err, errDataMismatch):
		return false, nil
	case err == nil:
		s.cfg.Logger.Info("recovered a part from unreferenced chunks", "upload", p.Upload, "part", p.Number, "attempt", from.Attempt)
	case ctx.Err() == nil:
		s.cfg.Logger.Log(ctx, levelOf(err), "cannot recover a part from unreferenced chunks", "upload", p.Upload, "part", p.Number, "attempt", from.Attempt, "err", err)
	}
	return true, s.waitForBandwidth(ctx, began, moved)
}

// discardsAge is how long Salvage reuses its DiscardFilter, which may cache the list of deleted uploads. A stale
// list can cause a deleted part to be recovered, which only wastes work.
const discardsAge = time.Minute

// part returns the part that an orphan's label names. found is false if the registry has no such part, if the part
// is in the garbage queue, or if its record references the orphan's own attempt.
func (s *Salvage) part(orphan metadata.OwnedPart) (p metadata.OwnedPart, found bool, err error) {
	rows, err := s.cfg.Records.PartRows(orphan.Upload, int(orphan.Number)-1, 1)
	if err != nil || len(rows) == 0 || rows[0].Number != orphan.Number || rows[0].Layout.Attempt == orphan.Layout.Attempt {
		return p, false, err
	}
	if s.read.IsZero() || time.Since(s.read) > discardsAge {
		s.discards, s.read = object.NewDiscardFilter(s.cfg.Records), time.Now()
	}
	p = metadata.OwnedPart{Upload: orphan.Upload, Part: rows[0]}
	discarded, err := s.discards.Has(p)
	return p, err == nil && !discarded, err
}

// count returns how many chunks of a layout exist on the current or former holders of their slots. It stops
// counting when it reaches `enough`, or when so many chunks are absent that the part is certain to be unreadable.
func (s *Salvage) count(ctx context.Context, l layout.Layout, enough int) (here int) {
	for i := range l.Slots {
		if here == enough || here+len(l.Slots)-i < int(l.Scheme.Data) {
			break
		}
		drives := s.cfg.Formers(l, i)
		if holder, err := s.cfg.Holder(l, i); err == nil {
			drives = append([]chunkstore.Store{holder}, drives...)
		}
		for _, drive := range drives {
			if _, err := drive.Stat(ctx, l.Chunk(i)); err == nil {
				here++
				break
			}
		}
	}
	return here
}

// survey searches all drives for the chunks of l, the layout of an orphan. It returns the lowest chunk index
// found, the number of chunks found, and the number of chunks that may be on unreachable drives.
func (s *Salvage) survey(ctx context.Context, l layout.Layout) (first, here, unreachable int) {
	first = -1
	for i := range l.Slots {
		switch _, err := s.find(ctx, l, i); {
		case err == nil:
			if here++; first < 0 {
				first = i
			}
		case !errors.Is(err, chunkstore.ErrNotFound):
			unreachable++
		}
	}
	return first, here, unreachable
}

// find returns a drive that has chunk i of layout l. It searches all drives, because the restored registry may not
// know the layout's group or where its slots have moved. ErrNotFound means that no drive has the chunk.
func (s *Salvage) find(ctx context.Context, l layout.Layout, i int) (chunkstore.Store, error) {
	view := s.cfg.View()
	slot := slotID{layout.Resolve(view.Groups, l), l.Slots[i]}
	s.mu.Lock()
	likely := []layout.DriveID{s.lastFoundOn[slot]}
	s.mu.Unlock()
	if group, known := view.GroupOf(l); known && int(slot.slot) < len(group.Slots) {
		likely = append(likely, group.Slots[slot.slot])
	}
	missing := chunkstore.ErrNotFound
	for _, id := range slices.AppendSeq(likely, maps.Keys(view.Drives)) {
		state, known := view.Drives[id]
		if !known {
			continue
		}
		if !state.Alive {
			missing = chunkstore.ErrUnavailable
			continue
		}
		drive, err := s.Reach(id)
		if err == nil {
			_, err = drive.Stat(ctx, l.Chunk(i))
		}
		switch {
		case err == nil:
			s.mu.Lock()
			defer s.mu.Unlock()
			s.lastFoundOn[slot] = id
			return drive, nil
		case !errors.Is(err, chunkstore.ErrNotFound): // ErrCorrupt may be a read error that passes
			missing = err
		}
	}
	return nil, missing
}
