package qingstor

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// testStore is the real registry and two chunk stores in memory, with ways to make them fail.
type testStore struct {
	*metadatatest.Registry
	t        testing.TB
	view     *layout.View
	attempts *object.Attempts

	readable    atomic.Pointer[int]    // blocks of each chunk that can be read; nil: all
	copies      atomic.Int64           // successful calls of CopyObject
	beforeCopy  atomic.Pointer[func()] // called by CopyObject
	afterLookup func(key string)       // called by ObjectVersion and VersionParts
	afterParts  atomic.Pointer[func()] // called by the next Parts
}

func newTestStore(t testing.TB) *testStore {
	t.Helper()
	return newTestStoreAt(t, metadata.Known)
}

func newTestStoreAt(t testing.TB, version metadata.Version) *testStore {
	t.Helper()
	s := &testStore{Registry: metadatatest.New(t, version), t: t, afterLookup: func(string) {}}
	s.view = &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{}}
	start := metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}}
	scheme, group := layout.Scheme{Data: 1, Parity: 1}, layout.Group{Epoch: 1}
	for range scheme.Total() {
		id := layout.NewDriveID()
		start.Stores, group.Slots = append(start.Stores, metadata.Drive{ID: id}), append(group.Slots, id)
		s.view.Drives[id] = layout.DriveStatus{ID: id, Alive: true, Writable: true}
	}
	inc, err := s.StartNode(t.Context(), start)
	s.check(errors.Join(err, s.CreateGroups(t.Context(), scheme, []layout.Group{group})))
	topology, _ := s.LocalTopology()
	s.view.Groups = topology.Groups
	s.attempts = &object.Attempts{Now: s.Now}
	s.attempts.Begin(inc)
	return s
}

func (s *testStore) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// service returns an object service on the store.
func (s *testStore) service(settings object.Settings, now func() time.Time, limits object.Limits) *object.Service {
	stores := map[layout.DriveID]chunkstore.Store{}
	for id := range s.view.Drives {
		stores[id] = faultyChunks{chunkstore.NewMemory(), &s.readable}
	}
	engine := erasure.New(erasure.Config{})
	s.t.Cleanup(func() { _ = engine.Close() }) // waits, and never fails
	ring, err := sealing.ParseRing("c2VhbGluZyBrZXkgb2YgdGhlIHRlc3QgY2x1c3Rlci4=")
	s.check(err)
	log := slog.New(slog.DiscardHandler)
	return object.New(object.Config{
		Registry: s, Settings: settings, Sealing: ring, Engine: engine, Attempts: s.attempts,
		Holders: &holders.Lookup{
			View:  func() *layout.View { return s.view },
			Drive: func(id layout.DriveID) (chunkstore.Store, error) { return stores[id], nil },
		},
		Avoid: func(layout.DriveID, error) {}, Recheck: func(context.Context) {}, AvoidReads: object.NewAvoidance(nil, nil, log),
		Suspect: func(layout.UploadID, metadata.Part, int, error) {},
		Limits:  limits, Now: now, Logger: log,
	})
}

func (s *testStore) ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error) {
	defer s.afterLookup(key)
	return s.Registry.ObjectVersion(ctx, bucket, key, id)
}

func (s *testStore) VersionParts(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, []metadata.Part, error) {
	defer s.afterLookup(key)
	return s.Registry.VersionParts(ctx, bucket, key, id)
}

func (s *testStore) VersionPartList(ctx context.Context, bucket, key string, id metadata.VersionID) (
	metadata.Object, metadata.PartList, error,
) {
	defer s.afterLookup(key)
	return s.Registry.VersionPartList(ctx, bucket, key, id)
}

func (s *testStore) Parts(ctx context.Context, ref metadata.UploadRef, after, limit int) (metadata.PartPage, error) {
	if f := s.afterParts.Swap(nil); f != nil {
		defer (*f)()
	}
	return s.Registry.Parts(ctx, ref, after, limit)
}

func (s *testStore) CopyObject(ctx context.Context, c metadata.CopyObject) (metadata.Object, error) {
	if f := s.beforeCopy.Load(); f != nil {
		(*f)()
	}
	o, err := s.Registry.CopyObject(ctx, c)
	if err == nil {
		s.copies.Add(1)
	}
	return o, err
}

// breakRegistry makes every later command and query fail.
func (s *testStore) breakRegistry(err error) { s.SetHook(func(bool) error { return err }) }

// cutChunks makes reads of every chunk fail after its first blocks.
func (s *testStore) cutChunks(blocks int) { s.readable.Store(&blocks) }

// storedObject is the rows of an object.
type storedObject struct {
	metadata.Object
	Records []metadata.Part
}

// stored returns the objects of a bucket by key.
func (s *testStore) stored(bucket string) map[string]storedObject {
	s.t.Helper()
	page, err := s.Objects(s.t.Context(), bucket, metadata.ListQuery{Limit: 1000})
	s.check(err)
	all := map[string]storedObject{}
	for _, o := range page.Objects {
		row, parts, err := s.Registry.ObjectParts(s.t.Context(), bucket, o.Key)
		s.check(err)
		all[o.Key] = storedObject{row, parts}
	}
	return all
}

// storedUpload is an open upload and the number of its parts.
type storedUpload struct {
	metadata.UploadRef
	parts int
}

// uploads returns the open uploads of a bucket by upload ID.
func (s *testStore) uploads(bucket string) map[string]storedUpload {
	s.t.Helper()
	page, err := s.Uploads(s.t.Context(), bucket, metadata.ListQuery{Limit: 1000}, "")
	s.check(err)
	all := map[string]storedUpload{}
	for _, u := range page.Uploads {
		parts, err := s.Parts(s.t.Context(), u.UploadRef, -1, 1)
		s.check(err)
		all[u.ID.String()] = storedUpload{u.UploadRef, parts.Total}
	}
	return all
}

// partRecord returns a valid record of a part whose chunks were never written.
func (s *testStore) partRecord(number int, size int64) metadata.Part {
	s.t.Helper()
	attempt, err := s.attempts.Next()
	s.check(err)
	return metadata.Part{Number: layout.PartNumber(number), Size: size, Layout: layout.Layout{
		Attempt: attempt, Scheme: s.view.Groups[0].Scheme, Size: size, Slots: []uint8{0, 1}, Durable: 0b11,
	}}
}

// faultyChunks is a chunk store whose reads can break off.
type faultyChunks struct {
	chunkstore.Store
	readable *atomic.Pointer[int]
}

func (f faultyChunks) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	r, err := f.Store.Open(ctx, id, first, count)
	if blocks := f.readable.Load(); err == nil && blocks != nil {
		r = &cutReader{Reader: r, left: *blocks - int(first)}
	}
	return r, err
}

// cutReader yields the first blocks of a chunk.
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
