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
	"github.com/partstore/partstore/node/erasure"
)

// A registry that was made of a backup names chunks that are gone, if the part was stored
// anew since. Those that took their place have no record there; only their labels say what
// they are. So a chunk that no record names stays as long as the part of its label cannot
// do without, and a part that cannot be read is stored anew from such chunks.

// SalvageConfig says where to look for chunks that no record names. All fields are
// required.
type SalvageConfig struct {
	Healer *Healer // of the same store
	// PartOf reads the label of a chunk: a part, and an attempt at it, but for its size.
	PartOf func(chunkstore.Info) (metadata.OwnedPart, error)
	// Reach returns any store of the cluster.
	Reach func(layout.StoreID) (chunkstore.Store, error)
}

// Salvage decides which chunks of a store are needed though no record names them. It is
// for one goroutine at a time.
type Salvage struct {
	rewriter
	SalvageConfig

	discards *DiscardFilter
	read     time.Time // when discards was made; the zero time: never

	mu    sync.Mutex
	homes map[slotID]layout.StoreID // where a chunk of a slot was last
}

// NewSalvage returns a Salvage that has not looked at anything.
func NewSalvage(cfg SalvageConfig) *Salvage {
	h := cfg.Healer
	return &Salvage{rewriter: rewriter{Healer: h, swap: h.cfg.Records.Reencode}, SalvageConfig: cfg, homes: map[slotID]layout.StoreID{}}
}

// Needs reports whether a chunk must stay that no record names and none ever will,
// because the registry has the part of its label, and too few chunks of what it names
// there. If the part cannot be read, it is stored anew from this chunk and the others of
// its attempt, by the store with the first of them.
func (s *Salvage) Needs(ctx context.Context, info chunkstore.Info) (bool, error) {
	orphan, err := s.PartOf(info)
	if err != nil {
		return false, nil //nolint:nilerr // nobody can say what it is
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
		return true, nil // until the others are healed
	}
	l := orphan.Layout
	l.Size = p.Layout.Size
	if info.Size != l.Scheme.ChunkSize(l.Size) || orphan.Salt != p.Salt {
		return false, nil // other bytes
	}
	switch first, here, away := s.survey(ctx, l); {
	case here+away < int(l.Scheme.Data):
		return false, nil // nobody can read it
	case here < int(l.Scheme.Data), first != int(info.ID.Index):
		return true, nil
	}
	return s.rescue(ctx, p, l, info.Label)
}

// rescue stores a part anew from chunks that no record names. They are needed until a
// later look finds that it was, unless their bytes are others.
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
	moved, err := s.store(ctx, p, original{
		erasure.Source{Scheme: from.Scheme, Size: from.Size, Open: func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
			store, err := s.find(ctx, from, i)
			if err != nil {
				return nil, err
			}
			return store.Open(ctx, from.Chunk(i), first, count)
		}},
		func(context.Context) ([]byte, error) { return label, nil },
	})
	t.end()
	switch {
	case errors.Is(err, errOtherBytes):
		return false, nil
	case err == nil:
		s.cfg.Logger.Info("recovered a part from unreferenced chunks", "upload", p.Upload, "part", p.Number, "attempt", from.Attempt)
	case ctx.Err() == nil:
		s.cfg.Logger.Log(ctx, levelOf(err), "cannot recover a part from unreferenced chunks", "upload", p.Upload, "part", p.Number, "attempt", from.Attempt, "err", err)
	}
	return true, s.pay(ctx, began, moved)
}

// discardsAge is how old what is known of discarded uploads may be. To rescue one of
// their parts costs work, and nothing else.
const discardsAge = time.Minute

// part returns the part that an orphan's label names, if the registry has it and names
// another attempt there.
func (s *Salvage) part(orphan metadata.OwnedPart) (p metadata.OwnedPart, found bool, err error) {
	rows, err := s.cfg.Records.PartRows(orphan.Upload, int(orphan.Number)-1, 1)
	if err != nil || len(rows) == 0 || rows[0].Number != orphan.Number || rows[0].Layout.Attempt == orphan.Layout.Attempt {
		return p, false, err
	}
	if s.read.IsZero() || time.Since(s.read) > discardsAge {
		s.discards, s.read = NewDiscardFilter(s.cfg.Records), time.Now()
	}
	p = metadata.OwnedPart{Upload: orphan.Upload, Part: rows[0]}
	discarded, err := s.discards.Has(p)
	return p, err == nil && !discarded, err
}

// count is how many chunks of a layout readers would find, up to enough, and as long as
// it may be possible to read it.
func (s *Salvage) count(ctx context.Context, l layout.Layout, enough int) (here int) {
	for i := range l.Slots {
		if here == enough || here+len(l.Slots)-i < int(l.Scheme.Data) {
			break
		}
		stores := s.cfg.Formers(l, i)
		if holder, err := s.cfg.Holder(l, i); err == nil {
			stores = append([]chunkstore.Store{holder}, stores...)
		}
		for _, store := range stores {
			if _, err := store.Stat(ctx, l.Chunk(i)); err == nil {
				here++
				break
			}
		}
	}
	return here
}

// survey looks for the chunks of an attempt that no record names: which is the first, how
// many there are, and how many may be on stores that cannot be asked.
func (s *Salvage) survey(ctx context.Context, l layout.Layout) (first, here, away int) {
	first = -1
	for i := range l.Slots {
		switch _, err := s.find(ctx, l, i); {
		case err == nil:
			if here++; first < 0 {
				first = i
			}
		case !errors.Is(err, chunkstore.ErrNotFound):
			away++
		}
	}
	return first, here, away
}

// find returns a store that has a chunk, wherever that is: the registry may not know the
// group of its label, nor who holds the slot now. ErrNotFound means that none has it.
func (s *Salvage) find(ctx context.Context, l layout.Layout, i int) (chunkstore.Store, error) {
	view := s.cfg.View()
	slot := slotID{layout.Resolve(view.Groups, l), l.Slots[i]}
	s.mu.Lock()
	likely := []layout.StoreID{s.homes[slot]}
	s.mu.Unlock()
	if group, known := view.GroupOf(l); known && int(slot.slot) < len(group.Slots) {
		likely = append(likely, group.Slots[slot.slot])
	}
	missing := chunkstore.ErrNotFound
	for _, id := range slices.AppendSeq(likely, maps.Keys(view.Stores)) {
		state, known := view.Stores[id]
		if !known {
			continue
		}
		if !state.Alive {
			missing = chunkstore.ErrUnavailable
			continue
		}
		store, err := s.Reach(id)
		if err == nil {
			_, err = store.Stat(ctx, l.Chunk(i))
		}
		switch {
		case err == nil:
			s.mu.Lock()
			defer s.mu.Unlock()
			s.homes[slot] = id
			return store, nil
		case !errors.Is(err, chunkstore.ErrNotFound) && !errors.Is(err, chunkstore.ErrCorrupt):
			missing = err
		}
	}
	return nil, missing
}
