package objecttest

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/holders"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/sealing"
)

// faulty is a drive whose reads fail partway through a chunk while State.Cut is set.
type faulty struct {
	chunkstore.Store
	m *memory
}

func (f faulty) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	r, err := f.Store.Open(ctx, id, first, count)
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err == nil && f.m.state.Cut {
		r = &cutReader{Reader: r, left: f.m.state.Readable - int(first)}
	}
	return r, err
}

// cutReader returns the first blocks of a chunk, and then an error.
type cutReader struct {
	chunkstore.Reader
	left int
}

func (r *cutReader) Next(buf []byte) (int, error) {
	if r.left--; r.left < 0 {
		return 0, errors.New("the chunk breaks off")
	}
	return r.Reader.Next(buf)
}

// Service returns an object service that uses the registry and two in-memory drives.
func (r *Registry) Service(t *testing.T, settings object.Settings, now func() time.Time, limits object.Limits) *object.Service {
	group := layout.Group{Epoch: 1, Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 1, Parity: 1}}}
	view := &layout.View{Stores: map[layout.StoreID]layout.StoreState{}}
	stores := map[layout.StoreID]chunkstore.Store{}
	for range group.Scheme.Total() {
		id := layout.NewStoreID()
		stores[id] = faulty{chunkstore.NewMemory(), r.memory}
		group.Slots = append(group.Slots, id)
		view.Stores[id] = layout.StoreState{ID: id, Alive: true, Writable: true}
	}
	view.Groups = []layout.Group{group}
	engine := erasure.New(erasure.Config{})
	t.Cleanup(func() { _ = engine.Close() }) // waits, and never fails
	attempts := &object.Attempts{Now: func() layout.RegistryTime { return 1 }}
	attempts.Begin(1)
	ring, err := sealing.ParseRing("c2VhbGluZyBrZXkgb2YgdGhlIHRlc3QgY2x1c3Rlci4=")
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	return object.New(object.Config{
		Registry: r, Settings: settings, Sealing: ring, Engine: engine, Attempts: attempts,
		Holders: &holders.Lookup{
			View:  func() *layout.View { return view },
			Store: func(id layout.StoreID) (chunkstore.Store, error) { return stores[id], nil },
		},
		Avoid: func(layout.StoreID, error) {}, Recheck: func(context.Context) {}, AvoidReads: object.NewAvoidance(nil, nil, log),
		Suspect: func(layout.UploadID, metadata.Part, int, error) {},
		Limits:  limits, Now: now, Logger: log,
	})
}
