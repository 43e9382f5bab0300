package repair

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
)

// Chunks that are healed concurrently are requested from their source drives in no particular order, which costs a
// spinning drive one seek for each. The Healer therefore tells the source drives in advance which chunks the next
// batch will read. Each source drive then reads those chunks into the page cache in on-disk order.

const (
	// MaxPrefetchChunks is the maximum number of chunks in a batch.
	MaxPrefetchChunks = 512
	// prefetchBytes limits the total size of the chunks in a batch. If several drives of a node are being healed
	// at once, each gets an equal share of this limit.
	prefetchBytes = 32 << 20
	// Chunks of maxPrefetchSize bytes or more are not prefetched, because the seek that it would save is short
	// compared with the time to read them.
	maxPrefetchSize = 8 << 20
	prefetchTimeout = time.Second
)

// prefetcher requests prefetching for a list of chunks to heal, and stays one batch ahead of the healing.
type prefetcher struct {
	*Healer
	list    []healItem
	due     int           // the next batch is requested when healing reaches this position in list
	end     int           // the position in list at which the most recently requested batch ends
	pending chan struct{} // closed when the most recent request has ended; nil before the first request
}

// reach requests the next batch if it is due. Call it before healing the chunk at the given position in the list.
func (p *prefetcher) reach(ctx context.Context, position int) {
	if p.cfg.Prefetch == nil || len(p.list) < 2 || !p.unthrottled() {
		return
	}
	for p.end = max(p.end, position); position >= p.due && p.end < len(p.list); {
		p.wait()
		batch := p.nextBatch()
		p.due, p.end, p.pending = p.end, p.end+len(batch), make(chan struct{})
		sources := p.sources(batch)
		go p.request(ctx, sources, p.pending)
	}
}

// unthrottled reports whether healing runs at full speed: it has not slowed down for clients, and the bandwidth
// limit is absent or high. Prefetching is allowed only at full speed, because a source drive reads a whole batch
// without pausing.
func (p *prefetcher) unthrottled() bool {
	bandwidth, pacer := p.bandwidth(), p.cfg.Pacer
	pacer.mu.Lock()
	defer pacer.mu.Unlock()
	return pacer.window == maxWindow && (bandwidth == 0 || bandwidth >= 4*prefetchBytes)
}

// wait blocks until the most recent request has ended.
func (p *prefetcher) wait() {
	if p.pending != nil {
		<-p.pending
	}
}

func (p *prefetcher) nextBatch() []healItem {
	rest, bytes := p.list[p.end:], prefetchBytes/int64(max(p.cfg.Pacer.passes.Load(), 1))
	n := 0
	for ; n < min(len(rest), MaxPrefetchChunks) && bytes > 0; n++ {
		bytes -= rest[n].size()
	}
	return rest[:n]
}

// sources returns the chunks that healing a batch will read, by drive. It must run before that healing begins,
// because the result depends on which chunks this drive has.
func (p *prefetcher) sources(batch []healItem) map[layout.DriveID][]layout.ChunkID {
	view, chunks := p.cfg.View(), map[layout.DriveID][]layout.ChunkID{}
	for _, s := range batch {
		l := s.part.Layout
		group, known := view.GroupOf(l)
		if _, present := p.cfg.Store.Size(l.Chunk(s.index)); present || !known || s.size() >= maxPrefetchSize {
			continue
		}
		formers := group.Formers(l.Slots[s.index])
		if i := slices.IndexFunc(formers, func(id layout.DriveID) bool { return view.Drives[id].Alive }); i >= 0 {
			chunks[formers[i]] = append(chunks[formers[i]], l.Chunk(s.index))
			continue
		}
		others := p.source(l).Others(s.index)
		for _, i := range others[:min(len(others), int(l.Scheme.Data))] {
			if id := group.Slots[l.Slots[i]]; view.Drives[id].Alive {
				chunks[id] = append(chunks[id], l.Chunk(i))
			}
		}
	}
	return chunks
}

func (p *prefetcher) request(ctx context.Context, chunks map[layout.DriveID][]layout.ChunkID, done chan<- struct{}) {
	defer close(done)
	ctx, cancel := context.WithTimeout(ctx, prefetchTimeout)
	defer cancel()
	errs := fanout.Map(slices.Collect(maps.Keys(chunks)), func(id layout.DriveID) error { return p.cfg.Prefetch(ctx, id, chunks[id]) })
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		p.cfg.Logger.Debug("cannot prefetch chunks for healing", "err", errs[i])
	}
}
