package erasure

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// This file reads many parts of one stripe each, such as appends, with one request for each drive. It handles only the
// good case. The caller reads the remaining parts with Engine.Open, which tries other chunks and reports the faults.

// SmallPart is a part of at most one stripe. Of its Source, Open, Report and Run are not used.
type SmallPart struct {
	Source
	Attempt layout.AttemptID
	Drives  []layout.DriveID // by chunk index
}

// FetchFunc reads chunks of one block from a drive, like chunkstore.ReadFirstBlocks.
type FetchFunc func(ctx context.Context, drive layout.DriveID, ids []layout.ChunkID, buf []byte, found func(i int, block []byte))

// SmallSpace returns how much of a SmallBatch a part of size bytes takes, or false if the part is not small.
func SmallSpace(s layout.Scheme, size int64) (int, bool) {
	if size > int64(s.StripeSize()) {
		return 0, false
	}
	return s.ShardSize(int(size)) * int(s.Data), true
}

// SmallBatchSpace returns how large a SmallBatch may be for the memory of a read with this Source.Run.
func SmallBatchSpace(run int) int {
	if run > 0 {
		return maxRun * layout.BlockSize
	}
	return readRun * layout.BlockSize
}

// SmallBatch holds small parts in one buffer, in order, each in its SmallSpace.
type SmallBatch struct {
	Data []byte
	Read []bool // by part; if false, the part's space has arbitrary bytes

	buffer *buffer
}

// Release lets another read use Data. It need not be called.
func (b *SmallBatch) Release() {
	b.buffer.release()
	b.Data, b.buffer = nil, nil
}

// smallRead is one call of ReadSmall.
type smallRead struct {
	mu        sync.Mutex
	abandoned bool  // no more shards are accepted
	missing   []int // by part, the shards that have not arrived
	arrived   int
}

// driveRequest lists the chunks to read from one drive.
type driveRequest struct {
	ids   []layout.ChunkID
	parts []int
	to    [][]byte
}

// ReadSmall reads k chunks of each part. It gives up on those that fail, and on all that remain once no chunk has
// arrived for the hedge delay.
func (e *Engine) ReadSmall(ctx context.Context, parts []SmallPart, fetch FetchFunc) *SmallBatch {
	starts, shards := make([]int, len(parts)+1), 0
	for i := range parts {
		space, _ := SmallSpace(parts[i].Scheme, parts[i].Size)
		starts[i+1], shards = starts[i]+space, max(shards, parts[i].Scheme.Total())
	}
	size := starts[len(parts)]
	b := &SmallBatch{Read: make([]bool, len(parts)), buffer: e.getBuffer((size+layout.BlockSize-1)/layout.BlockSize, nil)}
	b.Data = b.buffer.data[:size]

	r, requests := &smallRead{missing: make([]int, len(parts))}, map[layout.DriveID]*driveRequest{}
	chosen := make([][layout.MaxShards]uint8, len(parts))
	for i := range parts {
		p := &parts[i]
		chosen[i], r.missing[i] = p.choose(), int(p.Scheme.Data)
		for place, chunk := range chosen[i][:p.Scheme.Data] {
			q := requests[p.Drives[chunk]]
			if q == nil {
				q = &driveRequest{}
				requests[p.Drives[chunk]] = q
			}
			q.ids, q.parts = append(q.ids, layout.ChunkID{Attempt: p.Attempt, Index: chunk}), append(q.parts, i)
			q.to = append(q.to, p.shard(b.Data[starts[i]:], place))
		}
	}
	r.fetchAll(ctx, e, requests, shards, fetch)
	var spare []byte
	for i := range parts {
		b.Read[i] = r.missing[i] == 0 && e.decodeInPlace(&parts[i], &chosen[i], b.Data[starts[i]:starts[i+1]], &spare) == nil
	}
	return b
}

// shard returns the place of a data shard in the space of p.
func (p *SmallPart) shard(space []byte, i int) []byte {
	size := p.Scheme.ShardSize(int(p.Size))
	return space[i*size:][:size:size]
}

// choose returns the chunk to read into the place of each data shard. A parity chunk replaces a data chunk that is slow or
// probably missing. Distance counts only for copies, because decoding a small part costs more than fetching it.
func (p *SmallPart) choose() (chunks [layout.MaxShards]uint8) {
	k, total := int(p.Scheme.Data), p.Scheme.Total()
	for i := range total {
		chunks[i] = uint8(i)
	}
	if k == 1 {
		chunks[0] = slices.MinFunc(chunks[:total], func(a, b uint8) int { return p.compare(int(a), int(b)) })
		return chunks
	}
	for i := range k {
		for j := k; j < total; j++ {
			if p.class(int(chunks[j])) < p.class(int(chunks[i])) && int(chunks[j]) >= k {
				chunks[i], chunks[j] = chunks[j], chunks[i]
			}
		}
	}
	return chunks
}

// fetchAll reads from up to atOnce drives at a time. After it returns, nothing more is written to the batch.
func (r *smallRead) fetchAll(ctx context.Context, e *Engine, requests map[layout.DriveID]*driveRequest, atOnce int, fetch FetchFunc) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	slots, ended := make(chan struct{}, atOnce), make(chan struct{}, len(requests))
	for drive, q := range requests {
		e.chunks.Go(func() {
			slots <- struct{}{}
			in := e.getBuffer(1, slots)
			if ctx.Err() == nil {
				fetch(ctx, drive, q.ids, in.data, func(i int, block []byte) { r.accept(q.parts[i], q.to[i], block) })
			}
			in.release()
			ended <- struct{}{}
		})
	}
	hedge := time.NewTicker(e.reads.timeout(e.cfg.Hedge))
	defer hedge.Stop()
	for left, seen := len(requests), 0; left > 0; {
		select {
		case <-ended:
			left--
		case <-ctx.Done():
			left = 0
		case <-hedge.C:
			r.mu.Lock()
			if r.arrived == seen {
				left = 0
			}
			seen = r.arrived
			r.mu.Unlock()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.abandoned = true
}

func (r *smallRead) accept(part int, to, shard []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.abandoned && len(shard) == len(to) {
		copy(to, shard)
		r.missing[part]--
		r.arrived++
	}
}

// decodeInPlace replaces the parity shards in the space of p by the data shards that belong there.
func (e *Engine) decodeInPlace(p *SmallPart, chosen *[layout.MaxShards]uint8, space []byte, spare *[]byte) error {
	k := int(p.Scheme.Data)
	if !slices.ContainsFunc(chosen[:k], func(chunk uint8) bool { return int(chunk) >= k }) {
		return nil
	}
	coder, err := e.coder(p.Scheme)
	if err != nil {
		return err
	}
	*spare = slices.Grow((*spare)[:0], int(p.Scheme.Parity)*len(space)/k)
	shards, wanted, parity := make([][]byte, p.Scheme.Total()), make([]bool, p.Scheme.Total()), *spare
	for place, chunk := range chosen[:k] {
		shard := p.shard(space, place)
		if shards[place] = shard; int(chunk) != place {
			parity = append(parity, shard...)
			shards[chunk], shards[place], wanted[place] = parity[len(parity)-len(shard):], shard[:0], true
		}
	}
	return coder.Reconstruct(shards, wanted)
}
