package backupsend

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// The chunks of a deleted part stay behind when their slot moves, and no record says where they are. This file asks
// every drive for them. That also shows whether a part is lost or only out of reach.

const (
	locateTimeout = 2 * time.Second
	locatesAtOnce = 16
)

// openAnywhere opens p from whichever drives have its chunks.
func (s *Sender) openAnywhere(ctx context.Context, p *part) *backuppart.Failure {
	topology, err := s.Registry.Topology(ctx) // linearizable, so the records below are current too
	if err != nil {
		return newFailure(false, err)
	}
	var failure *backuppart.Failure
	for _, record := range s.recordsOf(p) {
		latest := s.openFound(ctx, p, record, s.search(ctx, topology, record.Layout))
		if latest == nil {
			return nil
		}
		if failure == nil || !latest.Lost {
			failure = latest
		}
	}
	return failure
}

func (s *Sender) openFound(ctx context.Context, p *part, record metadata.OwnedPart, found *foundChunks) *backuppart.Failure {
	l := record.Layout
	if have, needed := len(found.drives), int(l.Scheme.Data); have < needed {
		err := fmt.Errorf("found %d of the %d chunks that it needs; drives that did not respond: %d", have, needed, found.silent)
		return newFailure(have+found.silent < needed, err)
	}
	source := erasure.Source{Scheme: l.Scheme, Size: l.Size}
	source.Open = func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
		return holders.Open(ctx, found, l, i, first, count)
	}
	err := s.openFrom(ctx, p, record, found, func() (*erasure.Reader, error) { return s.Engine.Open(ctx, source, p.offset, l.Size-p.offset) })
	if err == nil {
		return nil
	}
	sawAll := found.silent == 0 || len(found.drives) == len(l.Slots)
	return newFailure(sawAll && errors.Is(err, chunkstore.ErrCorrupt) && !errors.Is(err, chunkstore.ErrUnavailable), err)
}

// foundChunks says where the chunks of one layout are. It implements holders.Stores.
type foundChunks struct {
	drives map[int][]chunkstore.Store // by the index of the chunk
	silent int                        // drives that did not respond, and are not marked out or dead
}

func (f *foundChunks) Holder(_ layout.Layout, i int) (chunkstore.Store, error) {
	if len(f.drives[i]) == 0 {
		return nil, chunkstore.ErrNotFound
	}
	return f.drives[i][0], nil
}

func (f *foundChunks) Formers(_ layout.Layout, i int) []chunkstore.Store {
	if len(f.drives[i]) == 0 {
		return nil
	}
	return f.drives[i][1:]
}

func (s *Sender) search(ctx context.Context, topology metadata.Topology, l layout.Layout) *foundChunks {
	found := &foundChunks{drives: map[int][]chunkstore.Store{}}
	var mu sync.Mutex // guards found
	var calls errgroup.Group
	calls.SetLimit(locatesAtOnce)
	for _, drive := range topology.Stores {
		calls.Go(func() error {
			store, chunks, err := s.chunksOn(ctx, drive.ID, l)
			mu.Lock()
			defer mu.Unlock()
			if err != nil && (topology.DriveState(drive.ID).State < metadata.DriveOut || s.isAlive(drive.ID)) {
				found.silent++
			}
			for _, i := range chunks {
				found.drives[i] = append(found.drives[i], store)
			}
			return nil
		})
	}
	_ = calls.Wait() // the calls return no errors
	return found
}

func (s *Sender) isAlive(drive layout.DriveID) bool { return s.Holders.View().Drives[drive].Alive }

// chunksOn returns a drive, and the indexes of those chunks of a layout that it has.
func (s *Sender) chunksOn(ctx context.Context, drive layout.DriveID, l layout.Layout) (_ chunkstore.Store, chunks []int, _ error) {
	store, err := s.Holders.Drive(drive)
	if err != nil || !s.isAlive(drive) {
		return nil, nil, chunkstore.ErrUnavailable
	}
	ids := make([]layout.ChunkID, len(l.Slots))
	for i := range ids {
		ids[i] = l.Chunk(i)
	}
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	states, err := s.Locate(ctx, drive, ids)
	for i, state := range states {
		if state != plan.Absent {
			chunks = append(chunks, i)
		}
	}
	return store, chunks, err
}
