package repair

import (
	"context"
	"hash/crc64"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// A scrub pass reads every chunk of a drive once. It takes batches of chunks in the order of their IDs, and reads
// each batch in on-disk order to avoid seeks. The position in ScrubState is the last chunk ID of the previous
// batch. At most one batch is read again after a restart. These constants limit the size of a batch.
const (
	batchChunks = 16_384
	batchBytes  = 8 << 30
)

// nextBatch returns the chunks that follow the current position. A pass starts at a random chunk, and wraps around
// after the drive's last chunk. nextBatch returns no chunks when the pass has to wrap around, and when it has
// reached its starting point again.
func (s *Scrub) nextBatch() []chunkstore.Info {
	state := s.State()
	batch, end := s.cfg.Store.Index(state.Position, batchChunks), from(state)
	var bytes int64
	for i, info := range batch {
		if bytes >= batchBytes || state.Wrapped && info.ID.Compare(end) > 0 {
			return batch[:i]
		}
		bytes += info.Size
	}
	return batch
}

// readBatch verifies a batch, and moves the position past it.
func (s *Scrub) readBatch(ctx context.Context, batch []chunkstore.Info) error {
	ids, sizes := make([]layout.ChunkID, len(batch)), make(map[layout.ChunkID]int64, len(batch))
	for i, info := range batch {
		ids[i], sizes[info.ID] = info.ID, info.Size
	}
	last := ids[len(ids)-1]
	if s.cfg.Sort != nil {
		s.cfg.Sort(ids)
	}
	for _, id := range s.unread(ids) {
		if err := s.await(ctx); err != nil {
			return err
		}
		began := time.Now()
		if err := s.scrub(ctx, chunkstore.Info{ID: id, Size: sizes[id]}); err != nil {
			return err
		}
		s.advance(func(n *ScrubState) { n.Read, n.BatchRead, n.BatchSum = n.Read+1, n.BatchRead+1, sumIDs(n.BatchSum, id) })
		if s.State().Read%listPage == 0 {
			s.save()
		}
		if err := s.rest(ctx, time.Since(began)); err != nil {
			return err
		}
	}
	s.advance(func(n *ScrubState) { n.Position, n.After, n.BatchRead, n.BatchSum = last, last.String(), 0, 0 })
	return nil
}

// scrubBurst is how long the scrub reads before it pauses for clients. Pauses should not be more frequent, because
// each one may cost a seek.
const scrubBurst = 100 * time.Millisecond

// rest adds `worked` to the time spent reading since the last pause. Once that time reaches scrubBurst, it pauses
// the scrub in proportion to the client load.
func (s *Scrub) rest(ctx context.Context, worked time.Duration) error {
	if s.worked += worked; s.worked < scrubBurst || s.cfg.Load == nil {
		return ctx.Err()
	}
	pause := time.Duration((yieldShare - 1) * s.cfg.Load(ctx) * float64(s.worked))
	s.worked = 0
	return tick.Sleep(ctx, min(pause, maxYield))
}

// unread returns the chunks of a batch that the pass has not read yet. If the batch was interrupted, the saved
// state has the number of chunks read (BatchRead) and a checksum of their IDs (BatchSum). If the first BatchRead
// elements of ids have that checksum, unread skips them. A different checksum means that the batch or its on-disk
// order has changed, and the whole batch is then read again.
func (s *Scrub) unread(ids []layout.ChunkID) []layout.ChunkID {
	state := s.State()
	if n := state.BatchRead; n >= 0 && n <= len(ids) && sumIDs(0, ids[:n]...) == state.BatchSum {
		return ids[n:]
	}
	s.advance(func(n *ScrubState) { n.Read, n.BatchRead, n.BatchSum = max(0, n.Read-n.BatchRead), 0, 0 })
	return ids
}

func sumIDs(sum uint64, ids ...layout.ChunkID) uint64 {
	for _, id := range ids {
		sum = crc64.Update(sum, crc64.MakeTable(crc64.ECMA), append(id.Attempt[:], id.Index))
	}
	return sum
}
