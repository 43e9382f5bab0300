package catalog

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// queue returns the entries of the garbage queue.
func (b *bench) queue() (entries []objects.Garbage) {
	b.t.Helper()
	err := txn.Scan(b.DB, []byte{txn.RowGarbage}, func(k, v []byte) error {
		entries = append(entries, objects.Garbage{})
		return objects.DecodeGarbage(k, v, &entries[len(entries)-1])
	})
	if err != nil {
		b.t.Fatal(err)
	}
	return entries
}

// freed returns the report that up to limit parts of g, with numbers greater than after, have been freed.
func (b *bench) freed(g objects.Garbage, after, limit int) objects.FreedGarbage {
	b.t.Helper()
	f := objects.FreedGarbage{Since: g.Since, Sequence: g.Sequence, Upload: g.Upload}
	parts, err := objects.GarbageParts(b.DB, &g, after, limit)
	if err != nil {
		b.t.Fatal(err)
	}
	for _, p := range parts {
		f.Parts = append(f.Parts, objects.FreedPart{Number: p.Number, Attempt: p.Layout.Attempt})
	}
	return f
}

// An upload's garbage entry remains until its last part row is freed, however the parts are divided among commands
// and however often those are repeated.
func TestGarbageIsFreedInSteps(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	for i := range layout.PartNumber(5) {
		b.must(commitOf(ref, testPart(i, 1, b.attempt(uint64(i)))))
	}
	b.must(commitOf(ref, testPart(0, 2, b.attempt(9)))) // replaces the first part
	b.must(&objects.AbortUpload{Ref: ref})
	entries := b.queue()
	if len(entries) != 2 || entries[0].Part == nil || entries[1].Part != nil {
		t.Fatalf("queue = %+v", entries)
	}
	single, whole := b.freed(entries[0], -1, 9), entries[1]
	for _, want := range []int{3, 1, 0} {
		piece := &objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(whole, -1, 2), single}}
		for range 2 {
			b.must(piece)
		}
		if got := b.rows(txn.RowPart); got != want {
			t.Fatalf("%d part rows, want %d", got, want)
		}
		if got, left := len(b.queue()), min(want, 1); got != left {
			t.Fatalf("%d entries with %d part rows", got, want)
		}
	}
	b.must(&objects.AbortUpload{Ref: b.open(2, "without parts")})
	b.must(&objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(b.queue()[0], -1, 9)}})
	if len(b.queue()) != 0 {
		t.Error("the entry of an upload without parts stays")
	}
}

// CompleteUpload reads only the parts that it lists, and writes a single garbage entry for all the others.
func TestCompleteDoesNotReadUnlistedParts(t *testing.T) {
	const parts = 300
	written := map[int]uint32{}
	for _, all := range []int{4, parts} {
		b := newStockedBench(t)
		ref := b.open(1, "k")
		for n := range all {
			b.must(commitOf(ref, testPart(layout.PartNumber(n), txn.MinPartSize, b.attempt(uint64(n)))))
		}
		x := &objects.CompleteUploadCommand{Request: testRequest(70), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 1}, {Number: 3}}}}
		rows := map[string][]byte{}
		err := txn.Scan(b.DB, objects.PartsPrefix(ref.ID), func(key, value []byte) error {
			if n, _ := objects.PartNumberOf(key); n != 1 && n != 3 {
				rows[string(key)] = slices.Clone(value)
			}
			return nil
		})
		for key := range rows {
			err = errors.Join(err, b.DB.Set([]byte(key), []byte("not a part"), pebble.NoSync)) // reading this row would cause an error
		}
		if err != nil {
			t.Fatal(err)
		}
		b.Begin()
		if r, err := x.Apply(b.Machine.Machine); err != nil || r.Err() != nil {
			t.Fatal(err, r.Err())
		}
		written[all] = b.Batch.Count()
		if err := b.Commit(b.index, 1); err != nil {
			t.Fatal(err)
		}
		o, err := findObject(b.DB, "b", "k")
		if got, partsErr := objects.ObjectParts(b.DB, &o); err != nil || partsErr != nil || len(got) != 2 || got[0].Number != 1 || got[1].Number != 3 {
			t.Fatalf("the object has %v, %v, %v", got, err, partsErr)
		}
		for key, value := range rows {
			if err := b.DB.Set([]byte(key), value, pebble.NoSync); err != nil {
				t.Fatal(err)
			}
		}
		for left := all - 2; left > 0; left = max(0, left-50) {
			if rest := b.queue()[0]; rest.Left != left {
				t.Fatalf("%d parts left of %d", rest.Left, left)
			}
			b.must(&objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(b.queue()[0], -1, 50)}})
		}
		if b.rows(txn.RowGarbage)+b.rows(txn.RowRest) != 0 || b.rows(txn.RowPart) != 2 {
			t.Errorf("%d entries and %d part rows when all is freed", b.rows(txn.RowGarbage), b.rows(txn.RowPart))
		}
	}
	if written[4] != written[parts] {
		t.Errorf("rows written: %v", written)
	}
}

// When an object is deleted, the entry for its whole upload replaces any remaining entry for the upload's unused
// parts.
func TestUnusedPartsAreQueuedOnce(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	for n := range layout.PartNumber(3) {
		b.must(commitOf(ref, testPart(n, 1, b.attempt(uint64(n)))))
	}
	b.must(&objects.CompleteUploadCommand{Request: testRequest(70), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 1}}}})
	late := &objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(b.queue()[0], -1, 9)}}
	b.must(b.copyOf("k", "copy"))
	b.must(&objects.DeleteObject{Request: testRequest(71), Bucket: "b", Key: "k"})
	if q := b.queue(); len(q) != 1 || q[0].Extent() != objects.GarbageRest {
		t.Fatalf("the copy has lost what it names: %v", q)
	}
	b.must(&objects.DeleteObject{Request: testRequest(72), Bucket: "b", Key: "copy"})
	b.must(late) // a garbage collector that read the replaced entry
	if q := b.queue(); len(q) != 1 || q[0].Extent() != objects.GarbageWhole || b.rows(txn.RowRest) != 0 || b.rows(txn.RowPart) != 3 {
		t.Fatalf("queue = %v, with %d part rows", q, b.rows(txn.RowPart))
	}
	b.must(&objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(b.queue()[0], -1, 9)}})
	if len(b.queue()) != 0 || b.rows(txn.RowPart) != 0 {
		t.Errorf("%d entries, %d part rows", len(b.queue()), b.rows(txn.RowPart))
	}
}

// A CompleteUpload from the log of an older release must produce the same rows as it did in that release.
func TestCompleteByRowWritesTheSameRowsAsBefore(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	for n := range layout.PartNumber(3) {
		b.must(commitOf(ref, testPart(n, 1, b.attempt(uint64(n)))))
	}
	b.must(&objects.CompleteUploadCommand{ByRow: true, Request: testRequest(70), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 1}}}})
	q := b.queue()
	if len(q) != 2 || q[0].Part == nil || q[0].Part.Number != 0 || q[1].Part == nil || q[1].Part.Number != 2 || b.rows(txn.RowAttempt) != 2 || b.rows(txn.RowPart) != 1 {
		t.Errorf("queue = %v", q)
	}
	if b.Meta.Format != 0 && b.Meta.Format != txn.OldestFormat {
		t.Errorf("rows of format %d", b.Meta.Format)
	}
}

// A PartSet behaves like a map of part numbers.
func TestPartSetIsASet(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	r := testrand.New(t)
	for range 50 {
		var s objects.PartSet
		has := map[int]bool{}
		for range r.IntN(40) {
			n := r.IntN(int(layout.MaxPartNumber) + 1)
			if r.IntN(2) == 0 {
				n = min(n, r.IntN(20))
			}
			s, has[n] = s.With(layout.PartNumber(n)), true
		}
		nextIn, nextOut := int(layout.MaxPartNumber)+1, int(layout.MaxPartNumber)+1
		for n := int(layout.MaxPartNumber); n >= 0; n-- {
			if has[n] {
				nextIn = n
			} else {
				nextOut = n
			}
			if s.Has(layout.PartNumber(n)) != has[n] || s.Next(n, true) != nextIn || s.Next(n, false) != nextOut {
				t.Fatalf("of %d in %v: %t, %d, %d", n, s, s.Has(layout.PartNumber(n)), s.Next(n, true), s.Next(n, false))
			}
		}
	}
}

// A FreeGarbage with an invalid entry changes nothing, not even for its valid entries.
func TestInvalidFreeGarbageChangesNothing(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	b.must(commitOf(ref, testPart(0, 1, b.attempt(1))))
	b.must(commitOf(ref, testPart(0, 1, b.attempt(2))))
	b.must(&objects.AbortUpload{Ref: b.open(2, "j")})
	good, other := b.freed(b.queue()[0], -1, 1), b.queue()[1]
	for name, bad := range map[string]objects.FreedGarbage{
		"another upload":  {Since: other.Since, Sequence: other.Sequence, Upload: testUpload(77)},
		"parts of a part": {Since: good.Since, Sequence: good.Sequence, Upload: good.Upload, Parts: []objects.FreedPart{{}}},
	} {
		b.want(&objects.FreeGarbage{Freed: []objects.FreedGarbage{good, bad}}, txn.ErrInvalid)
		if n := len(b.queue()); n != 2 {
			t.Errorf("%s: %d entries left", name, n)
		}
	}
	// A part that an object uses cannot be freed through the entry for the upload's unused parts.
	kept := b.open(3, "i")
	for n := range layout.PartNumber(2) {
		b.must(commitOf(kept, testPart(n, 1, b.attempt(10+uint64(n)))))
	}
	b.must(&objects.CompleteUploadCommand{Request: testRequest(70), CompleteUpload: objects.CompleteUpload{UploadRef: kept, Parts: []objects.CompletePart{{Number: 1}}}})
	rest := b.queue()[2]
	bad := b.freed(rest, -1, 9)
	bad.Parts = append(bad.Parts, objects.FreedPart{Number: 1, Attempt: b.attempt(11)})
	b.want(&objects.FreeGarbage{Freed: []objects.FreedGarbage{good, bad}}, txn.ErrInvalid)
	if len(b.queue()) != 3 || b.rows(txn.RowPart) != 3 {
		t.Errorf("a part that an object names: %d entries and %d part rows left", len(b.queue()), b.rows(txn.RowPart))
	}
	b.must(&objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(rest, -1, 9)}})
	b.must(&objects.DeleteObject{Request: testRequest(71), Bucket: "b", Key: "i"})
	b.must(&objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(b.queue()[2], -1, 9)}})
	// The parts of an open upload cannot be freed, even if the queue has an entry for it.
	enc, err := codec.Encode((&objects.Garbage{Upload: ref.ID}).Code)
	if err != nil || b.DB.Set(objects.GarbageKey(5, 999), enc, pebble.NoSync) != nil {
		t.Fatal(err)
	}
	b.want(&objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(objects.Garbage{Since: 5, Sequence: 999, Upload: ref.ID}, -1, 9)}}, txn.ErrInvalid)
	if b.rows(txn.RowPart) != 1 {
		t.Error("the part of an open upload is gone")
	}
}

// Before chunks are deleted, a reference check reads the records again. It must detect garbage entries that should
// never have been queued.
func TestReferenceCheckReadsTheRecords(t *testing.T) {
	b := newVariedBench(t) // upload 1 is an object, 2 is open, 3 was aborted, 10 replaced 9
	live := testPart(0, txn.MinPartSize, b.attempt(0))
	entries := []objects.Garbage{
		{Upload: testUpload(1)}, {Upload: testUpload(2)}, {Upload: testUpload(3)}, {Upload: testUpload(9)}, {Upload: testUpload(10)},
		{Upload: testUpload(1), Part: &live},
		{Upload: testUpload(2), Kept: objects.PartSet{}.With(1)}, // an open upload
	}
	var rest objects.Garbage
	for _, g := range b.queue() {
		switch g.Extent() {
		case objects.GarbagePart:
			entries = append(entries, g)
		case objects.GarbageRest:
			rest = g
		}
	}
	// Try the correct set of the parts that the object of upload 1 uses, then a subset, a superset, and a
	// different set of the same size.
	for _, kept := range []objects.PartSet{rest.Kept, objects.PartSet{}.With(0), slices.Clone(rest.Kept).With(5), objects.PartSet{}.With(0).With(5)} {
		g := rest
		g.Kept = kept
		one, err := maintenance.StillNamed(b.DB, []objects.Garbage{g})
		if want := !slices.Equal(kept, rest.Kept); err != nil || one[0] != want {
			t.Errorf("all but %v: %v, %v; want %t", kept, one, err, want)
		}
	}
	got, err := maintenance.StillNamed(b.DB, entries)
	want := []bool{true, true, false, false, true, true, true, false}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("stillNamed = %v, %v; want %v", got, err, want)
	}
}

// Commands and garbage collection are interleaved at random, with duplicates of both. Every upload and object must
// keep its parts, and no other parts may remain at the end.
func TestFreeingGarbageKeepsReferencedParts(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	r := testrand.New(t)
	b, g := newStockedBench(t), &generator{Rand: r}
	m := newModel(b)
	m.freed = map[layout.UploadID]bool{}
	var past []*objects.FreeGarbage
	for step := range 4000 {
		if step%4 == 0 {
			g.sample(t, b, m)
		}
		cmd := g.command()
		want := m.apply(cmd)
		if got := b.apply(cmd)[0].Err(); got != want && !(got == txn.ErrUploadNotFound && m.isLateCommit(cmd) || got == txn.ErrPartChanged && m.isLateReencode(cmd)) { //nolint:errorlint // sentinels on both sides
			t.Fatalf("step %d: %T = %v, want %v", step, cmd, got, want)
		}
		if entries := b.queue(); len(entries) > 0 && r.IntN(3) == 0 {
			past = append(past, b.freeSome(r, entries))
			b.must(past[len(past)-1])
			b.must(past[r.IntN(len(past))])
			m.noteFreed(entries, b.queue())
		}
		if r.IntN(50) == 0 {
			m.compare(t, b, r)
		}
		if r.IntN(400) == 0 {
			b = b.fromSnapshot()
		}
	}
	for entries := b.queue(); len(entries) > 0; entries = b.queue() {
		b.must(b.freeSome(r, entries))
		m.noteFreed(entries, b.queue())
	}
	m.compare(t, b, r)
	parts := map[layout.UploadID]int{} // keyed by upload, because copies share their parts
	for _, u := range m.uploads {
		parts[u.ref.ID] = len(u.parts)
	}
	for u := range m.payloads() {
		parts[u.ref.ID] = len(u.parts)
	}
	named := 0
	for _, n := range parts {
		named += n
	}
	if rows := b.rows(txn.RowPart); rows != named || len(past) < 10 {
		t.Errorf("%d part rows, uploads and objects have %d; %d times garbage was taken away", rows, named, len(past))
	}
	if report, err := verifyBytes(backupOf(t, b)); err != nil || len(report.Problems) > 0 {
		t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
}

func (m *model) noteFreed(before, after []objects.Garbage) {
	for _, g := range before {
		stays := slices.ContainsFunc(after, func(o objects.Garbage) bool { return o.Sequence == g.Sequence })
		if g.Extent() == objects.GarbageWhole && !stays {
			m.freed[g.Upload] = true
		}
	}
}

// isLateCommit reports whether cmd commits a part of an upload that has ended. The part's row may have been freed
// by now, and without it the state machine cannot recognize a duplicate.
func (m *model) isLateCommit(cmd txn.Command) bool {
	c, ok := cmd.(*objects.CommitPart)
	if !ok {
		return false
	}
	_, ended := m.ended[c.Upload]
	return ended
}

// isLateReencode reports whether cmd re-encodes a part that nothing references any more. The part's row may have
// been freed by now.
func (m *model) isLateReencode(cmd txn.Command) bool {
	var x maintenance.WidenedPart
	switch cmd := cmd.(type) {
	case *maintenance.WidenPart:
		x = cmd.WidenedPart
	case *maintenance.ReencodePart:
		x = cmd.WidenedPart
	case *maintenance.RestorePart:
		x.PartRef = cmd.PartRef
	default:
		return false
	}
	if m.uploads[x.Upload] != nil {
		return false
	}
	for u := range m.payloads() {
		if _, named := u.parts[x.Number]; named && u.ref.ID == x.Upload {
			return false
		}
	}
	return true
}

func (b *bench) freeSome(r *rand.Rand, entries []objects.Garbage) *objects.FreeGarbage {
	x := &objects.FreeGarbage{}
	for range 1 + r.IntN(3) {
		x.Freed = append(x.Freed, b.freed(entries[r.IntN(len(entries))], r.IntN(3)-1, 1+r.IntN(4)))
	}
	return x
}
