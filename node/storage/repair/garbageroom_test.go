package repair

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/inuse"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
)

const (
	roomGrace  = layout.RegistryTime(600_000)
	roomDay    = layout.RegistryTime(86_400_000)
	chunkTakes = 500 + 4096 // on a drive, for every part of a fakeCluster
)

// readQueue is a random garbage queue with readers.
type readQueue struct {
	*fakeCluster
	report inuse.Report
}

func (q *readQueue) collector() *Collector {
	return NewCollector(CollectorConfig{
		Queue: q, Drives: q, Grace: 10 * time.Minute, Logger: slog.New(slog.DiscardHandler),
		Readers: func(context.Context) inuse.Report { return q.report },
	})
}

// change adds garbage, lets time pass, and begins and ends reads.
func (q *readQueue) change(rnd *rand.Rand) {
	for range rnd.IntN(5) {
		g := q.discard(rnd.IntN(4))
		q.named[g.Upload] = rnd.IntN(20) == 0
		q.now += []layout.RegistryTime{0, 1, 1, roomGrace / 3, roomGrace / 3, roomGrace, roomDay}[rnd.IntN(7)]
	}
	q.report = inuse.Report{Complete: rnd.IntN(4) > 0}
	for _, g := range q.queue {
		if rnd.IntN(2) == 0 {
			q.report.Uploads = append(q.report.Uploads, g.Upload)
		}
	}
}

// survivors is the oracle. It returns the uploads that must stay after a sweep, or after MakeRoom if short is set.
func (q *readQueue) survivors(short *Shortage) (stay []layout.UploadID) {
	var freed int64
	var overdue []layout.UploadID
	size := map[layout.UploadID]int64{}
	for _, g := range q.queue {
		size[g.Upload] = int64(max(1, len(q.parts[g.Upload]))) * chunkTakes
		age, read := q.now-g.Since, slices.Contains(q.report.Uploads, g.Upload)
		switch {
		case q.named[g.Upload], short != nil && freed >= short.Wanted:
		case age < roomGrace && (short == nil || read || !q.report.Complete):
		case age >= roomGrace && age < roomGrace+roomDay && read && g.Part == nil:
			overdue = append(overdue, g.Upload)
		default:
			freed += size[g.Upload]
			continue
		}
		stay = append(stay, g.Upload)
	}
	for _, id := range overdue {
		if short != nil && freed < short.Lacks {
			stay, freed = slices.DeleteFunc(stay, func(kept layout.UploadID) bool { return kept == id }), freed+size[id]
		}
	}
	return stay
}

// Exactly the oldest garbage goes that is needed for space and by no reader. Readers outlast the grace period for up to
// a day, unless a drive is full. What a record references never goes.
func TestGarbageIsFreedAsItsReadersAllow(t *testing.T) {
	rnd := testrand.New(t)
	for range 100 {
		q := &readQueue{fakeCluster: newFakeCluster()}
		c := q.collector()
		for range 20 {
			q.change(rnd)
			var short *Shortage
			if wanted := rnd.Int64N(12 * chunkTakes); rnd.IntN(3) > 0 {
				short = &Shortage{Drive: driveID(rnd.IntN(3)), Wanted: wanted, Lacks: wanted * rnd.Int64N(3) / 2}
			}
			before, chunks, want := slices.Clone(q.queue), q.left(), q.survivors(short)
			if short == nil {
				sweepOf(t, c)
			} else if room, err := c.MakeRoom(t.Context(), *short); err != nil || room.Freed != (q.left() < chunks) {
				t.Fatalf("%+v, %v; %d of %d chunks are left", room, err, q.left(), chunks)
			}
			chunks = 0
			for _, g := range q.queue {
				chunks += 3 * max(1, len(q.parts[g.Upload]))
			}
			isEntry := func(g metadata.Garbage, id layout.UploadID) bool { return g.Upload == id }
			if !slices.EqualFunc(q.queue, want, isEntry) || q.left() != chunks {
				t.Fatalf("at %d, for %+v and %+v, of %+v\nwant %v with %d chunks\ngot %+v with %d",
					q.now, short, q.report, before, want, chunks, q.queue, q.left())
			}
		}
	}
}

func TestSkippingTheGracePeriodOverridesReaders(t *testing.T) {
	q := &readQueue{fakeCluster: newFakeCluster()}
	c := q.collector()
	q.report.Uploads = append(q.report.Uploads, q.discard(2).Upload)
	q.now += roomGrace
	if swept := sweepOf(t, c); swept != (Swept{InUse: 1}) {
		t.Errorf("with a reader: %+v", swept)
	}
	if c.SkipGrace(); sweepOf(t, c).Parts != 2 {
		t.Error("the override has left the entry")
	}
}
