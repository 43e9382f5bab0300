package catalog

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A coordinator simulates a node that uploads parts. It uses the incarnation number that it received at its last
// start and the registry time that it last saw, both of which may be outdated.
type coordinator struct {
	node        layout.NodeID
	incarnation layout.Incarnation
	now         layout.RegistryTime
	tries       []*try // the attempts since its last start
}

// A try is one attempt to store a part. Its commit may be proposed at any time, and any number of times.
type try struct {
	ref       objects.UploadRef
	part      objects.Part
	collected bool                         // its chunks were deleted
	sent      bool                         // its commit has been proposed
	append    *objects.AppendObjectCommand // nil unless the part is an append
	reencode  *maintenance.WidenPart       // nil unless the attempt re-encodes an existing part
}

func (x *try) command() txn.Command {
	switch {
	case x.append != nil:
		return x.append
	case x.reencode != nil:
		return x.reencode
	}
	return commitOf(x.ref, x.part)
}

// The garbage collector must never delete a chunk that a part record references, now or later (safety rules 3 and
// 4). The test runs these events in random order: uploads begin; commits arrive late, twice, or after their node
// has restarted; parts are replaced; uploads end; registry time passes; snapshots are installed; and chunks are
// checked for collection.
func TestNoRecordReferencesCollectedChunks(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	const steps = 4000
	crashes, decisions, freed, reencoded, lives := 0, 0, 0, 0, 0
	r, more := testrand.New(t), testrand.More(t)
	for ; lives < 5 || crashes < 100 || more(); lives++ {
		b := newStockedBench(t)
		request := uint64(1000)
		start := func(c *coordinator) {
			request++
			got := b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(request), Node: c.node}})
			if err := codec.Decode(got.Payload, func(x *codec.Coder) { x.Uint32((*uint32)(&c.incarnation)) }); err != nil {
				t.Fatal(err)
			}
			if slices.ContainsFunc(c.tries, func(x *try) bool { return !x.sent }) {
				crashes++ // the node crashed after writing chunks, and their commit may still arrive
			}
			c.now, c.tries = b.Meta.Time, nil
		}
		coordinators := []*coordinator{{node: testNodeID(2)}, {node: testNodeID(3)}, {node: testNodeID(4)}}
		for _, c := range coordinators {
			start(c)
		}
		var refs []objects.UploadRef
		var tries []*try
		collected, late := 0, 0
		byAttempt := map[layout.AttemptID]*try{}
		for step := range uint64(steps) {
			c := coordinators[r.IntN(len(coordinators))]
			if len(refs) == 0 || r.IntN(40) == 0 {
				refs = append(refs, b.open(5000+step, "k"))
			}
			ref := refs[len(refs)-1-r.IntN(min(len(refs), 4))]
			switch n := r.IntN(20); {
			case n < 5:
				shape := []func(layout.PartNumber, int64, layout.AttemptID) objects.Part{testPart, narrowPart}[r.IntN(2)]
				p := shape(layout.PartNumber(r.IntN(3)), txn.MinPartSize, layout.NewAttemptID(c.incarnation, c.now, step))
				x := b.reencoding(r, p.Layout.Attempt)
				if x == nil || n < 3 {
					x = &try{ref: ref, part: p}
				}
				tries, byAttempt[p.Layout.Attempt], c.tries = append(tries, x), x, append(c.tries, x)
			case n < 11 && len(tries) > 0:
				x := tries[len(tries)-1-r.IntN(min(len(tries), []int{3, 60}[r.IntN(2)]))]
				x.sent = true
				got := b.apply(x.command())[0].Err()
				if got != nil && !errors.Is(got, txn.ErrUploadNotFound) && !errors.Is(got, txn.ErrAttemptFenced) && !errors.Is(got, txn.ErrPosition) && !errors.Is(got, txn.ErrPartChanged) {
					t.Fatalf("step %d: %T = %v", step, x.command(), got)
				}
				if x.collected {
					late++
				}
				if x.reencode != nil && got == nil {
					reencoded++
				}
				if errors.Is(got, txn.ErrPartChanged) && !x.collected { // a node that gets this error deletes the chunks immediately
					x.collected = true
					collected++
				}
			case n < 12:
				b.must(&objects.AbortUpload{Ref: ref})
			case n < 13:
				request++
				list := []objects.CompletePart{{Number: layout.PartNumber(r.IntN(3))}}
				b.apply(&objects.CompleteUploadCommand{Request: testRequest(request), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: list}})
			case n < 14 && r.IntN(4) == 0:
				x := &try{part: testPart(0, txn.MinPartSize, layout.NewAttemptID(c.incarnation, c.now, step))}
				app := b.appendOf("log", 9000+step, txn.MinPartSize)
				x.part.Number, app.Part.Layout.Attempt = app.Part.Number, x.part.Layout.Attempt
				x.ref, x.append = objects.UploadRef{Bucket: "b", Key: "log", ID: app.ID}, app
				tries, byAttempt[x.part.Layout.Attempt], c.tries = append(tries, x), x, append(c.tries, x)
			case n < 14 && r.IntN(3) > 0:
				request++
				b.copyIfExists("k", []string{"k", "copy 1", "copy 2"}[r.IntN(3)], r.IntN(3) == 0)
				b.copyIfExists([]string{"copy 1", "copy 2"}[r.IntN(2)], "k", r.IntN(2) == 0)
				b.copyIfExists("log", "log.1", true)
				if r.IntN(2) == 0 {
					b.must(&objects.DeleteObject{Request: testRequest(request + 1<<32), Bucket: "b", Key: "k"})
				}
			case n < 14:
				start(c)
			case n < 16:
				b.now += layout.RegistryTime(r.Int64N(int64(txn.AttemptLifetime) / 2))
				b.apply()
			case n < 17 && r.IntN(2) == 0 && len(b.queue()) > 0:
				for _, a := range b.collect(r) {
					if x := byAttempt[a]; x != nil && !x.collected {
						x.collected = true
						collected++
					}
				}
			case n < 17:
				c.now = b.Meta.Time // only this node learns the current time
			case n < 18 && r.IntN(20) == 0:
				b = b.fromSnapshot()
			case len(tries) > 0:
				for _, x := range b.collectable(sample(r, tries, 50), &decisions) {
					if !x.collected {
						x.collected = true
						collected++
					}
				}
			}
			err := txn.Scan(b.DB, []byte{txn.RowPart}, func(_, v []byte) error {
				var p objects.Part
				err := codec.Decode(v, p.Code)
				if x := byAttempt[p.Layout.Attempt]; x != nil && x.collected {
					t.Fatalf("step %d: a record references %s, whose chunks were collected", step, p.Layout.Attempt)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			b.checkObjects()
		}
		b.now += 2 * txn.AttemptLifetime
		b.apply()
		free := map[*try]bool{}
		for _, x := range b.collectable(tries, &decisions) {
			free[x] = true
		}
		for _, g := range b.queue() {
			if x := byAttempt[partOf(g)]; x != nil {
				if free[x] {
					t.Fatalf("%s waits in the garbage queue, and can be collected", x.part.Layout.Attempt)
				}
				free[x] = true // the garbage queue will free it
			}
		}
		for _, x := range tries {
			if !free[x] && !b.references(x) {
				t.Fatalf("no record references %s, its fence has passed, and it cannot be collected", x.part.Layout.Attempt)
			}
		}
		freed += collected
		if collected < steps/40 || late == 0 {
			t.Errorf("%d of %d attempts collected, %d of them proposed afterwards: the test shows little", collected, len(tries), late)
		}
	}
	t.Logf("in all: %d lives, %d crashes between chunks and record, %d decisions to free or keep, %d attempts freed", lives, crashes, decisions, freed)
	if reencoded < 5 {
		t.Errorf("only %d parts were re-encoded", reencoded)
	}
	if decisions < 100_000 {
		t.Errorf("only %d decisions", decisions)
	}
}

// reencoding returns an attempt to re-encode a part that has a weaker scheme than its group. The part may belong
// to an open upload, to an object or to garbage. It returns nil if there is no such part.
func (b *bench) reencoding(r *rand.Rand, attempt layout.AttemptID) *try {
	b.t.Helper()
	parts, err := maintenance.AllParts(b.DB, nil, 1000)
	if err != nil {
		b.t.Fatal(err)
	}
	parts = slices.DeleteFunc(parts, func(p maintenance.OwnedPart) bool {
		return !p.Layout.NarrowIn(layout.Purpose{Scheme: layout.Scheme{Data: 4, Parity: 2}})
	})
	if len(parts) == 0 {
		return nil
	}
	now := parts[r.IntN(len(parts))]
	wide := testPart(now.Number, now.Size, attempt)
	return &try{ref: objects.UploadRef{ID: now.Upload}, part: wide, reencode: reencodeOf(now.Upload, now.Part, attempt)}
}

// collect frees some of the garbage queue, and returns the attempts whose chunks a garbage collector would have
// deleted.
func (b *bench) collect(r *rand.Rand) (attempts []layout.AttemptID) {
	b.t.Helper()
	entries := b.queue()
	g := entries[r.IntN(len(entries))]
	f := b.freed(g, -1, 1+r.IntN(3))
	if g.Part != nil {
		attempts = append(attempts, g.Part.Layout.Attempt)
	}
	for _, p := range f.Parts {
		attempts = append(attempts, p.Attempt)
	}
	b.must(&objects.FreeGarbage{Freed: []objects.FreedGarbage{f}})
	return attempts
}

// partOf returns the attempt of a garbage entry for a single part, and the zero value for other entries.
func partOf(g objects.Garbage) (a layout.AttemptID) {
	if g.Part != nil {
		a = g.Part.Layout.Attempt
	}
	return a
}

// sample picks n random elements of all, possibly with repeats.
func sample(r *rand.Rand, all []*try, n int) (some []*try) {
	for range n {
		some = append(some, all[r.IntN(len(all))])
	}
	return some
}

// collectable returns the attempts whose chunks may be deleted.
func (b *bench) collectable(tries []*try, decisions *int) (free []*try) {
	b.t.Helper()
	attempts := make([]layout.AttemptID, len(tries))
	for i, x := range tries {
		attempts[i] = x.part.Layout.Attempt
	}
	verdict, err := maintenance.Collectable(b.DB, attempts)
	if err != nil {
		b.t.Fatal(err)
	}
	*decisions += len(attempts)
	for _, x := range tries {
		if verdict[x.part.Layout.Attempt] {
			free = append(free, x)
		}
	}
	return free
}

// references reports whether a part row references the attempt.
func (b *bench) references(x *try) bool {
	b.t.Helper()
	var p objects.Part
	found, err := txn.GetRow(b.DB, objects.PartKey(x.ref.ID, x.part.Number), p.Code)
	if err != nil {
		b.t.Fatal(err)
	}
	return found && p.Layout.Attempt == x.part.Layout.Attempt
}
