package repair

import (
	"context"
	"sync"

	"github.com/partstore/partstore/internal/layout"
)

// This file has the methods with which the garbage collector (Collector) deletes chunks from the drives. A sweep
// is one pass of the collector through the garbage queue. The map Collector.gone holds a bit mask of the deleted
// chunks of each part, so that later sweeps do not delete them again.

// garbageChunk is a chunk to delete, with the layout of its part.
type garbageChunk struct {
	Chunk
	of layout.Layout
}

// dropAll deletes the chunks of a batch of parts on all reachable drives, and records in s.gone which chunks are
// gone.
func (s *sweep) dropAll(ctx context.Context, batch []garbagePart) error {
	byDrive := map[layout.DriveID][]garbageChunk{}
	for _, c := range batch {
		if c.part == nil {
			continue
		}
		l := c.part.Layout
		for i := range l.Slots {
			drive, known := s.cfg.Drives.Holder(l, i)
			if !known || s.unreachable[drive] || s.gone[l.Attempt]&(1<<i) != 0 {
				continue
			}
			if drive.IsZero() { // the slot has no drive, so the chunk was never written
				s.gone[l.Attempt] |= 1 << i
				continue
			}
			byDrive[drive] = append(byDrive[drive], garbageChunk{Chunk{l.Chunk(i), l.Scheme.ChunkSize(l.Size)}, l})
		}
	}
	var mu sync.Mutex // guards s
	var wg sync.WaitGroup
	slots := make(chan struct{}, callsAtOnce)
	for drive, chunks := range byDrive {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			s.dropOn(ctx, &mu, drive, chunks)
		})
	}
	wg.Wait()
	s.trimGone(batch)
	return ctx.Err()
}

// dropOn deletes chunks on one drive. At the first error, it marks the drive as unreachable and stops.
func (s *sweep) dropOn(ctx context.Context, mu *sync.Mutex, drive layout.DriveID, chunks []garbageChunk) {
	for len(chunks) > 0 {
		call := chunks[:min(len(chunks), callChunks)]
		chunks = chunks[len(call):]
		request := make([]Chunk, len(call))
		for i, d := range call {
			request[i] = d.Chunk
		}
		gone, err := s.cfg.Drives.Drop(ctx, drive, request)
		mu.Lock()
		if err != nil || len(gone) != len(call) {
			s.unreachable[drive] = true
			mu.Unlock()
			s.cfg.Logger.Log(ctx, levelOf(err), "cannot delete garbage on a drive; will retry", "store", drive, "err", err)
			return
		}
		for i, d := range call {
			if gone[i] {
				s.gone[d.of.Attempt] |= 1 << d.ID.Index
				s.Chunks++
				s.Bytes += d.Bytes
				s.freed.add(drive, chunkSpace(d.Bytes))
			}
		}
		mu.Unlock()
	}
}

// trimGone shrinks s.gone toward maxRemembered parts, by forgetting parts of the batch that still have undeleted
// chunks. Forgetting a part is harmless: a later sweep repeats the deletes of its chunks.
func (s *sweep) trimGone(batch []garbagePart) {
	for _, c := range batch {
		if len(s.gone) <= maxRemembered {
			return
		}
		if c.part != nil && !s.isGone(c.part.Layout) {
			delete(s.gone, c.part.Layout.Attempt)
		}
	}
}
