package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
)

var (
	errOffline = errors.New("drive is offline")
	errCrashed = errors.New("crashed before it was recorded")
)

// fakeCluster simulates the garbage queue and the drives, without a registry.
type fakeCluster struct {
	mu sync.Mutex // guards what Drop changes

	now     layout.RegistryTime
	queue   []metadata.Garbage // oldest first
	parts   map[layout.UploadID]map[layout.PartNumber]metadata.Part
	named   map[layout.UploadID]bool // uploads that a record still references although they are queued
	chunks  map[layout.DriveID]map[layout.ChunkID]bool
	offline map[layout.DriveID]bool
	calls   map[layout.DriveID]int
	crashes int // how many of the next FreeGarbage calls fail
	largest int // the most parts of one entry in a FreeGarbage call

	attempts uint64
}

func newFakeCluster() *fakeCluster {
	return &fakeCluster{
		parts: map[layout.UploadID]map[layout.PartNumber]metadata.Part{}, named: map[layout.UploadID]bool{},
		chunks: map[layout.DriveID]map[layout.ChunkID]bool{}, offline: map[layout.DriveID]bool{}, calls: map[layout.DriveID]int{},
	}
}

func (f *fakeCluster) collector(grace time.Duration) *Collector {
	return NewCollector(CollectorConfig{Queue: f, Drives: f, Grace: grace, Logger: slog.New(slog.DiscardHandler)})
}

func driveID(n int) layout.DriveID { return layout.DriveID{1, byte(n)} }

func (f *fakeCluster) part(n layout.PartNumber, missing ...int) metadata.Part {
	f.attempts++
	l := layout.Layout{
		Attempt: layout.NewAttemptID(1, 0, f.attempts), Scheme: layout.Scheme{Data: 2, Parity: 1}, Size: 1000,
		Slots: []uint8{0, 1, 2}, Durable: 7,
	}
	for i := range l.Slots {
		drive, _ := f.Holder(l, i)
		if f.chunks[drive] == nil {
			f.chunks[drive] = map[layout.ChunkID]bool{}
		}
		if !slices.Contains(missing, i) {
			f.chunks[drive][l.Chunk(i)] = true
		}
	}
	return metadata.Part{Number: n, Size: l.Size, Layout: l}
}

// discard queues an upload of n parts. If n is 0, it queues a single part instead.
func (f *fakeCluster) discard(n int) metadata.Garbage {
	id := layout.NewUploadID()
	g := metadata.Garbage{Since: f.now, Sequence: uint64(len(f.queue)) + f.attempts<<20, Upload: id}
	if n == 0 {
		p := f.part(3)
		g.Part = &p
	}
	f.parts[id] = map[layout.PartNumber]metadata.Part{}
	for i := range n {
		f.parts[id][layout.PartNumber(i)] = f.part(layout.PartNumber(i))
	}
	f.queue = append(f.queue, g)
	return g
}

func (f *fakeCluster) left() (n int) {
	for _, chunks := range f.chunks {
		n += len(chunks)
	}
	return n
}

func (f *fakeCluster) Now() layout.RegistryTime { return f.now }

func (f *fakeCluster) Garbage(after *metadata.Garbage, limit int) ([]metadata.Garbage, error) {
	from := 0
	if after != nil {
		from = slices.IndexFunc(f.queue, func(g metadata.Garbage) bool {
			return g.Since > after.Since || g.Since == after.Since && g.Sequence > after.Sequence
		})
		if from < 0 {
			return nil, nil
		}
	}
	return slices.Clone(f.queue[from:min(from+limit, len(f.queue))]), nil
}

func (f *fakeCluster) GarbageParts(g metadata.Garbage, after, limit int) (parts []metadata.Part, _ error) {
	for _, n := range slices.Sorted(maps.Keys(f.parts[g.Upload])) {
		if int(n) > after && len(parts) < limit {
			parts = append(parts, f.parts[g.Upload][n])
		}
	}
	return parts, nil
}

func (f *fakeCluster) StillNamed(_ context.Context, entries []metadata.Garbage) (named []bool, _ error) {
	for _, g := range entries {
		named = append(named, f.named[g.Upload])
	}
	return named, nil
}

func (f *fakeCluster) FreeGarbage(_ context.Context, freed []metadata.FreedGarbage) error {
	if len(freed) > metadata.MaxFreedEntries {
		return fmt.Errorf("%d entries at once", len(freed))
	}
	if f.crashes > 0 {
		f.crashes--
		return errCrashed
	}
	for _, x := range freed {
		f.largest = max(f.largest, len(x.Parts))
		for _, p := range x.Parts {
			if f.parts[x.Upload][p.Number].Layout.Attempt == p.Attempt {
				delete(f.parts[x.Upload], p.Number)
			}
		}
		if len(f.parts[x.Upload]) == 0 {
			f.queue = slices.DeleteFunc(f.queue, func(g metadata.Garbage) bool { return g.Since == x.Since && g.Sequence == x.Sequence })
		}
	}
	return nil
}

func (f *fakeCluster) Holder(l layout.Layout, i int) (layout.DriveID, bool) {
	return driveID(int(l.Slots[i])), true
}

func (f *fakeCluster) Drop(_ context.Context, drive layout.DriveID, chunks []Chunk) ([]bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls[drive]++
	if f.offline[drive] {
		return nil, errOffline
	}
	gone := make([]bool, len(chunks))
	for i, c := range chunks {
		delete(f.chunks[drive], c.ID)
		gone[i] = true
	}
	return gone, nil
}

func sweepOf(t *testing.T, c *Collector) Swept {
	t.Helper()
	swept, err := c.Sweep(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return swept
}

func TestGarbageWaitsOutItsGrace(t *testing.T) {
	f := newFakeCluster()
	c := f.collector(time.Second)
	f.discard(2)
	f.now = 600
	f.discard(0)
	f.now = 999
	if swept := sweepOf(t, c); swept != (Swept{}) || f.left() != 9 {
		t.Fatalf("swept %+v before the grace period is over, %d chunks left", swept, f.left())
	}
	survey, err := c.Survey(t.Context())
	if err != nil || survey.Entries != 2 || survey.Parts != 3 || survey.Waiting != (Amount{9, 4500}) || survey.Due != (Amount{}) || survey.Oldest != 999 ||
		len(survey.Drives) != 3 || *survey.Drives[driveID(0)] != (Amount{3, 1500}) {
		t.Errorf("survey = %+v, %v", survey, err)
	}
	f.now = 1000
	if swept := sweepOf(t, c); swept != (Swept{Parts: 2, Chunks: 6, Bytes: 3000}) || f.left() != 3 || len(f.queue) != 1 {
		t.Fatalf("swept %+v, %d chunks left, %d entries", swept, f.left(), len(f.queue))
	}
	f.now = 1600
	if sweepOf(t, c); f.left() != 0 || len(f.queue) != 0 {
		t.Errorf("%d chunks and %d entries left", f.left(), len(f.queue))
	}
}

// An entry that a record still references is not touched, and does not block the other entries.
func TestReferencedGarbageStays(t *testing.T) {
	f := newFakeCluster()
	g := f.discard(2)
	f.named[g.Upload] = true
	f.discard(1)
	if swept := sweepOf(t, f.collector(0)); swept.Refused != 1 || f.left() != 6 || len(f.queue) != 1 {
		t.Errorf("swept %+v, %d chunks left", swept, f.left())
	}
}

// The parts with chunks on an offline drive stay queued. The drive is contacted once per sweep, and chunks that
// the other drives have deleted are not deleted again.
func TestGarbageOnAnOfflineDriveStaysQueued(t *testing.T) {
	f := newFakeCluster()
	c := f.collector(0)
	f.discard(600)
	f.offline[driveID(2)] = true
	if swept := sweepOf(t, c); swept != (Swept{Chunks: 1200, Bytes: 600_000, Waiting: 600}) || len(f.queue) != 1 || f.calls[driveID(2)] != 1 {
		t.Fatalf("swept %+v; %d calls to the offline drive", swept, f.calls[driveID(2)])
	}
	calls := f.calls[driveID(0)]
	f.offline[driveID(2)] = false
	if swept := sweepOf(t, c); swept != (Swept{Parts: 600, Chunks: 600, Bytes: 300_000}) || f.left() != 0 || len(f.queue) != 0 {
		t.Errorf("swept %+v, %d chunks left", swept, f.left())
	}
	if f.calls[driveID(0)] != calls || len(c.gone) != 0 {
		t.Errorf("a store was asked again, or %d parts are remembered", len(c.gone))
	}
}

// An upload of 10,000 parts is freed in batches of limited size, and crashes in between do not prevent that.
func TestLargeUploadIsFreedInBatches(t *testing.T) {
	f := newFakeCluster()
	f.discard(10_000)
	for range 3 {
		f.crashes = 1
		if _, err := f.collector(0).Sweep(t.Context()); !errors.Is(err, errCrashed) {
			t.Fatal(err)
		}
	}
	sweepOf(t, f.collector(0))
	if f.left() != 0 || len(f.queue) != 0 || f.largest == 0 || f.largest > metadata.MaxFreedParts {
		t.Errorf("%d chunks, %d entries left; %d parts at once", f.left(), len(f.queue), f.largest)
	}
}

// Under random failures, no entry leaves the queue before its chunks are deleted, and all entries are freed in the
// end.
func TestNoEntryGoesBeforeItsChunks(t *testing.T) {
	r := testrand.New(t)
	f := newFakeCluster()
	c := f.collector(5 * time.Millisecond)
	check := func() {
		t.Helper()
		queued := map[layout.AttemptID]bool{}
		for _, g := range f.queue {
			if g.Part != nil {
				queued[g.Part.Layout.Attempt] = true
			}
			for _, p := range f.parts[g.Upload] {
				queued[p.Layout.Attempt] = true
			}
		}
		for drive, chunks := range f.chunks {
			for id := range chunks {
				if !queued[id.Attempt] {
					t.Fatalf("chunk %s is left on store %s and no entry references it", id, drive)
				}
			}
		}
	}
	for range 500 {
		f.now += layout.RegistryTime(r.IntN(4))
		for range r.IntN(3) {
			f.discard([]int{0, 0, 1, 3, 300}[r.IntN(5)])
		}
		f.offline[driveID(r.IntN(3))] = r.IntN(3) == 0
		f.crashes = max(0, r.IntN(4)-2)
		_, err := c.Sweep(t.Context())
		if err != nil && !errors.Is(err, errCrashed) {
			t.Fatal(err)
		}
		if r.IntN(10) == 0 {
			c = f.collector(5 * time.Millisecond) // a new leader
		}
		check()
	}
	f.offline, f.crashes, f.now = map[layout.DriveID]bool{}, 0, f.now+10
	sweepOf(t, c)
	if check(); f.left() != 0 || len(f.queue) != 0 {
		t.Errorf("%d chunks and %d entries left", f.left(), len(f.queue))
	}
}

func (*fakeCluster) IndexStatus() (metadata.IndexStatus, error) { return metadata.IndexStatus{}, nil }

func (f *fakeCluster) GarbageCount() (int64, error) { return int64(len(f.queue)), nil }
