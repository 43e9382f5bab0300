package metadatatest

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/storage/repair"
)

// These tests run the garbage collector against the real state machine. They are in this package because they
// corrupt its rows directly. metadata/internal/catalog/txn/DESIGN.md lists the key prefixes: 'g' is the garbage
// queue, 'j' the index of references to an upload, and 'N' an upload's reference count.

// collected is a registry and a garbage collector. It also simulates the single drive that holds all chunks.
type collected struct {
	*Registry
	t           *testing.T
	collector   *repair.Collector
	incarnation layout.Incarnation
	attempts    uint64
	chunks      map[layout.AttemptID]layout.UploadID // the chunks on that drive
}

var (
	onlyDrive  = layout.DriveID{1}
	twoPlusOne = layout.Scheme{Data: 2, Parity: 1}
)

func newCollected(t *testing.T) *collected {
	c := &collected{Registry: New(t, metadata.Version7), t: t, chunks: map[layout.AttemptID]layout.UploadID{}}
	c.collector = repair.NewCollector(repair.CollectorConfig{Queue: c.Registry, Drives: c, Logger: slog.New(slog.DiscardHandler)})
	node, group := metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}}, layout.Group{Epoch: 1}
	for i := range byte(3) {
		node.Stores = append(node.Stores, metadata.Drive{ID: layout.DriveID{i + 1}, CapacityBytes: 1 << 40})
		group.Slots = append(group.Slots, layout.DriveID{i + 1})
	}
	var err error
	c.incarnation, err = c.StartNode(t.Context(), node)
	c.must(err)
	c.must(c.CreateGroups(t.Context(), twoPlusOne, []layout.Group{group}))
	c.must(c.CreateBucket(t.Context(), metadata.Bucket{Name: "b"}))
	return c
}

// withAndWithoutIndex runs a test twice at cluster version 7: with a complete index, and with an index that is
// still being built.
func withAndWithoutIndex(t *testing.T, test func(c *collected)) {
	for _, complete := range []bool{true, false} {
		t.Run(fmt.Sprint("index=", complete), func(t *testing.T) {
			c := newCollected(t)
			if !complete {
				c.must(c.Reindex(t.Context()))
			}
			if s, err := c.IndexStatus(); err != nil || s.Complete != complete {
				t.Fatalf("index: %+v, %v", s, err)
			}
			test(c)
		})
	}
}

func (c *collected) must(err error) {
	if err != nil {
		c.t.Helper()
		c.t.Fatal(err)
	}
}

func (*collected) Holder(layout.Layout, int) (layout.DriveID, bool) { return onlyDrive, true }

func (c *collected) Drop(_ context.Context, _ layout.DriveID, chunks []repair.Chunk) ([]bool, error) {
	for _, chunk := range chunks {
		delete(c.chunks, chunk.ID.Attempt)
	}
	return slices.Repeat([]bool{true}, len(chunks)), nil
}

func (c *collected) put(key string) metadata.Object {
	c.attempts++
	l := layout.Layout{
		Attempt: layout.NewAttemptID(c.incarnation, c.Now(), c.attempts), Scheme: twoPlusOne, Size: 10, Slots: []uint8{0, 1, 2}, Durable: 7,
	}
	o, err := c.PutObject(c.t.Context(), metadata.PutObject{Bucket: "b", Key: key, ID: layout.NewUploadID(), Part: metadata.Part{Size: l.Size, Layout: l}})
	c.must(err)
	c.chunks[l.Attempt] = o.ID
	return o
}

func (c *collected) copyTo(key string, source metadata.Object) {
	_, err := c.CopyObject(c.t.Context(), metadata.CopyObject{Source: source, Bucket: "b", Key: key})
	c.must(err)
}

func (c *collected) remove(key string) { c.must(c.DeleteObject(c.t.Context(), "b", key)) }

// plant adds a garbage queue entry for a whole upload, and the entry's index row if indexed is set.
func (c *collected) plant(sequence uint64, id layout.UploadID, indexed bool) {
	key := binary.BigEndian.AppendUint64(append([]byte{'g'}, make([]byte, 8)...), 1<<40+sequence)
	c.must(c.db.Set(key, append(id[:], 0), pebble.NoSync))
	if indexed {
		c.must(c.db.Set(slices.Concat([]byte{'j'}, id[:], key), nil, pebble.NoSync))
	}
}

// lose deletes an upload's rows with the given key prefix.
func (c *collected) lose(kind byte, id layout.UploadID) {
	prefix := append([]byte{kind}, id[:]...)
	c.must(c.db.DeleteRange(prefix, append(slices.Clone(prefix), 0xff), pebble.NoSync))
}

// sweep runs the collector. It checks that the collector refused the given number of queue entries, and that only
// the chunks and parts of the live objects are left.
func (c *collected) sweep(refused int, live ...metadata.Object) {
	c.t.Helper()
	swept, err := c.collector.Sweep(c.t.Context())
	c.must(err)
	parts, err := c.AllParts(nil, 100)
	c.must(err)
	if swept.Refused != refused || len(c.chunks) != len(live) || len(parts) != len(live) {
		c.t.Errorf("%+v leaves %d chunks and %d parts; want %d refused and %d left", swept, len(c.chunks), len(parts), refused, len(live))
	}
	for _, p := range parts {
		if c.chunks[p.Layout.Attempt] != p.Upload || !slices.ContainsFunc(live, func(o metadata.Object) bool { return o.ID == p.Upload }) {
			c.t.Errorf("upload %s is left, or lost its chunk", p.Upload)
		}
	}
}

func TestAWrongReferenceCountFreesNothingLive(t *testing.T) {
	withAndWithoutIndex(t, func(c *collected) {
		shared := c.put("source")
		c.copyTo("copy", shared)
		c.put("deleted")
		c.lose('N', shared.ID)
		c.remove("source")
		c.remove("deleted")
		c.sweep(1, shared)
		c.remove("copy")
		c.sweep(0)
	})
}

func TestPlantedGarbageFreesNothingLive(t *testing.T) {
	withAndWithoutIndex(t, func(c *collected) {
		c.put("deleted")
		c.remove("deleted")
		c.must(c.ConfigureBucket(c.t.Context(), metadata.BucketChange{Bucket: "b", Versioning: metadata.VersioningEnabled}))
		live := []metadata.Object{c.put("key"), c.put("key"), c.put("under a marker")}
		c.remove("under a marker")
		for i, o := range live {
			c.plant(uint64(3*i), o.ID, true)
			c.plant(uint64(3*i+1), o.ID, false)
			c.plant(uint64(3*i+2), o.ID, true)
		}
		c.sweep(9, live...)
	})
}

func TestMissingIndexRowsFreeNothingLive(t *testing.T) {
	c := newCollected(t)
	shared, deleted := c.put("source"), c.put("deleted")
	c.copyTo("copy", shared)
	c.lose('j', shared.ID)
	c.remove("source")
	c.remove("deleted")
	c.lose('j', deleted.ID)
	c.sweep(0, shared)

	// If the index lacks the row of the queue entry too, the collector must not trust the index.
	c.plant(0, shared.ID, false)
	c.sweep(1, shared)
}

func TestDiscardFilterKeepsLiveParts(t *testing.T) {
	withAndWithoutIndex(t, func(c *collected) {
		live := c.put("live")
		c.put("deleted")
		c.remove("deleted")
		filter := object.NewDiscardFilter(c.Registry)
		parts, err := c.AllParts(nil, 100)
		c.must(err)
		for _, when := range []string{"queued", "freed"} {
			if got, err := filter.Live(parts); err != nil || len(got) != 1 || got[0].Upload != live.ID {
				c.t.Errorf("with the other part %s, live parts are %v, %v", when, got, err)
			}
			c.sweep(0, live)
		}
	})
}

// The collector refuses a queue entry for a live part, so the healer must not treat that part as deleted.
func TestPlantedGarbageDoesNotDiscardALivePart(t *testing.T) {
	c := newCollected(t)
	c.plant(0, c.put("live").ID, true)
	parts, err := c.AllParts(nil, 1)
	c.must(err)
	if discarded, err := object.NewDiscardFilter(c.Registry).Has(parts[0]); discarded || err != nil {
		t.Errorf("discarded: %t, %v", discarded, err)
	}
}

func TestGarbageMetricsReadOnlyASample(t *testing.T) {
	withAndWithoutIndex(t, func(c *collected) {
		const entries = 3000
		for range entries + 1 {
			c.put("key")
		}
		exact, err := c.collector.Survey(c.t.Context())
		c.must(err)
		queries := 0
		c.SetHook(func(bool) error { queries++; return nil })
		v, err := c.collector.RecentSurvey()
		c.must(err)
		if exact.Entries != entries || v.Entries != entries || v.Waiting != exact.Waiting || v.Due != exact.Due ||
			*v.Drives[onlyDrive] != *exact.Drives[onlyDrive] || queries > entries/2 {
			c.t.Errorf("%d queries give the estimate %+v; exact: %+v", queries, v, exact)
		}
	})
}
