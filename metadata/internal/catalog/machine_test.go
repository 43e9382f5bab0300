package catalog

import (
	"bytes"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/access"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// A bench is the test fixture of this package: a state machine on its own database, without Raft. Tests apply
// commands to it directly.
type bench struct {
	t testing.TB
	*Machine
	fs    vfs.FS // holds the database
	index uint64
	now   layout.RegistryTime

	requests uint64 // counts the request IDs that copyOf has assigned
}

// pebbleErrors is a Pebble logger that fails the test when Pebble reports an error.
type pebbleErrors struct{ testing.TB }

func (pebbleErrors) Infof(string, ...any) {}

func memDB(t testing.TB, fs vfs.FS) *pebble.DB {
	t.Helper()
	opts := snapshot.Options(fs)
	opts.Logger = pebbleErrors{t}
	if _, measured := t.(*testing.B); !measured {
		opts.CacheSize, opts.MemTableSize = 1<<20, 1<<20 // small, because tests open many databases and should cause some flushes
	}
	db, err := pebble.Open("", opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func newBench(t testing.TB) *bench {
	t.Helper()
	return openBench(t, vfs.NewMem())
}

// openBench returns a bench on the database in fs.
func openBench(t testing.TB, fs vfs.FS) *bench {
	t.Helper()
	m, err := OpenMachine(memDB(t, fs))
	if err != nil {
		t.Fatal(err)
	}
	return &bench{t: t, Machine: m, fs: fs, index: m.Meta.Index, now: m.Meta.Time}
}

// newStockedBench returns a bench that has node 1 with six drives, placement groups with the scheme 4+2, and the
// bucket "b".
func newStockedBench(t testing.TB) *bench {
	t.Helper()
	b := newBench(t)
	start, groups := testTopology(1)
	b.must(start)
	b.must(groups)
	b.must(&objects.CreateBucket{Request: testRequest(3), Bucket: objects.Bucket{Name: "b", Owner: "me"}})
	return b
}

// apply applies the commands as one log entry.
func (b *bench) apply(commands ...txn.Command) []txn.Result {
	b.t.Helper()
	p := txn.CommandBatch{Time: b.now}
	for _, cmd := range commands {
		enc, err := EncodeCommand(cmd)
		if err != nil {
			b.t.Fatalf("encode %#v: %v", cmd, err)
		}
		p.Commands = append(p.Commands, enc.Command)
	}
	return b.applyBytes(txn.EncodeBatch(p))
}

func (b *bench) applyBytes(batches ...[]byte) (all []txn.Result) {
	b.t.Helper()
	b.Begin()
	for _, p := range batches {
		b.index++
		results, err := b.ApplyBatch(p)
		if err != nil {
			b.t.Fatalf("applying a log entry: %v", err)
		}
		all = append(all, results...)
	}
	if err := b.Commit(b.index, 1); err != nil {
		b.t.Fatal(err)
	}
	return all
}

// dropCachedRows makes the machine read its rows from Pebble again, as it does after any abandoned batch.
func (b *bench) dropCachedRows() {
	b.t.Helper()
	b.Begin()
	noErrors(b.t, b.Abandon())
}

func (b *bench) must(cmd txn.Command) txn.Result {
	b.t.Helper()
	r := b.apply(cmd)[0]
	if r.Err() != nil {
		b.t.Fatalf("%T: %v", cmd, r.Err())
	}
	return r
}

func (b *bench) want(cmd txn.Command, want error) {
	b.t.Helper()
	if got := b.apply(cmd)[0].Err(); !errors.Is(got, want) {
		b.t.Errorf("%T = %v, want %v", cmd, got, want)
	}
}

func (b *bench) hash() [32]byte {
	b.t.Helper()
	h, err := stateHash(b.DB)
	if err != nil {
		b.t.Fatal(err)
	}
	return h
}

func (b *bench) rows(kind byte) (n int) {
	b.t.Helper()
	if err := txn.Scan(b.DB, []byte{kind}, func(_, _ []byte) error { n++; return nil }); err != nil {
		b.t.Fatal(err)
	}
	return n
}

func testRequest(n uint64) (id layout.RequestID) {
	binary.BigEndian.PutUint64(id[8:], n)
	return id
}

func testUpload(n uint64) (id layout.UploadID) {
	binary.BigEndian.PutUint64(id[8:], n)
	return id
}

func testNodeID(n byte) (id layout.NodeID) { id[0] = n; return id }

// testTopology returns the commands that register a node with six drives, and create two placement groups on them.
func testTopology(node byte) (*topology.StartNodeCommand, *topology.CreateGroups) {
	s := &topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(uint64(node)), Node: testNodeID(node), Name: "n", Zone: "z"}}
	var ids []layout.DriveID
	for i := range byte(6) {
		id := layout.DriveID{node, i + 1}
		ids = append(ids, id)
		s.Stores = append(s.Stores, topology.Drive{ID: id, CapacityBytes: 1 << 40})
	}
	return s, &topology.CreateGroups{
		Request: testRequest(2), Scheme: layout.Scheme{Data: 4, Parity: 2},
		Groups: []layout.Group{{ID: 0, Epoch: 1, Slots: ids}, {ID: 1, Epoch: 1, Slots: ids}},
	}
}

func testPart(n layout.PartNumber, size int64, attempt layout.AttemptID) objects.Part {
	p := objects.Part{Number: n, Size: size, Modified: time.Unix(1700000000, 0).UTC(), ETag: md5.Sum(attempt[:])}
	p.Layout = layout.Layout{Attempt: attempt}
	if size > 0 {
		p.Layout = layout.Layout{
			Attempt: attempt, Scheme: layout.Scheme{Data: 4, Parity: 2}, Size: size,
			Slots: []uint8{0, 1, 2, 3, 4, 5}, Durable: 0x3f,
		}
	}
	return p
}

// narrowPart returns a part with a reduced scheme, as if it was written while two drives of its group were down.
func narrowPart(n layout.PartNumber, size int64, attempt layout.AttemptID) objects.Part {
	p := testPart(n, size, attempt)
	if size > 0 {
		p.Layout.Scheme, p.Layout.Slots, p.Layout.Durable = layout.Scheme{Data: 2, Parity: 2}, []uint8{5, 3, 1, 0}, 0xf
	}
	return p
}

// reencodeOf returns the command that re-encodes a part with the cluster's full scheme.
func reencodeOf(id layout.UploadID, p objects.Part, attempt layout.AttemptID) *maintenance.WidenPart {
	return &maintenance.WidenPart{WidenedPart: maintenance.WidenedPart{PartRef: objects.PartRef{Upload: id, Number: p.Number, Attempt: p.Layout.Attempt}, Layout: testPart(p.Number, p.Layout.Size, attempt).Layout}}
}

func (b *bench) open(n uint64, key string) objects.UploadRef {
	b.t.Helper()
	ref := objects.UploadRef{Bucket: "b", Key: key, ID: testUpload(n)}
	b.must(&objects.CreateUpload{Upload: objects.Upload{UploadRef: ref, Created: time.Unix(5, 0), Headers: objects.Headers{"content-type": "text/plain"}}})
	return ref
}

func commitOf(ref objects.UploadRef, p objects.Part) *objects.CommitPart {
	return &objects.CommitPart{Upload: ref.ID, Key: objects.DigestKey(ref.Bucket, ref.Key), Part: p}
}

func (b *bench) attempt(seq uint64) layout.AttemptID {
	return layout.NewAttemptID(b.Meta.Incarnation, b.Meta.Time, seq)
}

func TestSupersededAttemptIsNotReinstated(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	first, second := commitOf(ref, testPart(1, 100, b.attempt(1))), commitOf(ref, testPart(1, 200, b.attempt(2)))
	b.must(first)
	b.must(second)
	b.must(first) // a duplicate, as after a lost response
	var p objects.Part
	if _, err := txn.GetRow(b.DB, objects.PartKey(ref.ID, 1), p.Code); err != nil || p.Size != 200 {
		t.Errorf("part after the repeat has %d bytes, %v; want the later attempt's 200", p.Size, err)
	}
	if n := b.rows(txn.RowGarbage); n != 1 {
		t.Errorf("%d garbage rows, want the superseded part alone", n)
	}
	b.must(&objects.AbortUpload{Ref: ref})
	b.must(second) // a duplicate succeeds, because the original was committed before the abort
	b.want(commitOf(ref, testPart(2, 100, b.attempt(3))), txn.ErrUploadNotFound)
}

func TestAttemptsAreFenced(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	old := b.attempt(1)
	b.now = txn.AttemptLifetime
	b.must(commitOf(ref, testPart(1, 1, old))) // just in time
	b.now++
	b.want(commitOf(ref, testPart(2, 1, layout.NewAttemptID(1, 0, 2))), txn.ErrAttemptFenced)
	b.want(commitOf(ref, testPart(2, 1, layout.NewAttemptID(1, b.now+1, 3))), txn.ErrAttemptFenced) // from the future
	live := layout.NewAttemptID(1, b.now, 4)
	b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(77), Node: testNodeID(1)}})
	b.want(commitOf(ref, testPart(3, 1, live)), txn.ErrAttemptFenced)
	b.want(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "o", ID: testUpload(9), Part: testPart(0, 1, live)}}, txn.ErrAttemptFenced)
	b.must(commitOf(ref, testPart(3, 1, layout.NewAttemptID(2, b.now, 1))))
}

func TestCompleteRefusals(t *testing.T) {
	const mib = 1 << 20
	b := newStockedBench(t)
	ref := b.open(1, "k")
	for n, size := range map[layout.PartNumber]int64{0: 4 * mib, 1: 5 * mib, 2: 4*mib - 1, 3: 0} {
		b.must(commitOf(ref, testPart(n, size, b.attempt(uint64(n)+1))))
	}
	list := func(numbers ...layout.PartNumber) (l []objects.CompletePart) {
		for _, n := range numbers {
			l = append(l, objects.CompletePart{Number: n})
		}
		return l
	}
	otherKey := ref
	otherKey.Key = "other"
	tests := []struct {
		name string
		ref  objects.UploadRef
		list []objects.CompletePart
		want error
	}{
		{"no parts", ref, nil, txn.ErrInvalid},
		{"descending", ref, list(1, 0), txn.ErrInvalid},
		{"twice", ref, list(1, 1), txn.ErrInvalid},
		{"absent at the end", ref, list(0, 9), txn.ErrPartNotFound},
		{"absent in the middle, and the rest", ref, []objects.CompletePart{{Number: 4}, {Number: 5}}, txn.ErrPartNotFound},
		{"other ETag", ref, []objects.CompletePart{{Number: 0, ETag: &objects.ETag{1}}}, txn.ErrPartMismatch},
		{"small in the middle", ref, list(0, 2, 3), txn.ErrPartTooSmall},
		{"other key", otherKey, list(0), txn.ErrUploadNotFound},
		{"other bucket", objects.UploadRef{Bucket: "x", Key: "k", ID: ref.ID}, list(0), txn.ErrBucketNotFound},
		{"unknown", objects.UploadRef{Bucket: "b", Key: "k", ID: testUpload(8)}, list(0), txn.ErrUploadNotFound},
	}
	before := b.rows(txn.RowPart)
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			b.want(&objects.CompleteUploadCommand{Request: layout.NewRequestID(), CompleteUpload: objects.CompleteUpload{UploadRef: tc.ref, Parts: tc.list}}, tc.want)
		})
	}
	if n := b.rows(txn.RowPart); n != before || b.rows(txn.RowUpload) != 1 {
		t.Errorf("refusals left %d of %d part rows and %d uploads", n, before, b.rows(txn.RowUpload))
	}
}

func TestCompleteMakesTheObject(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	sums := []byte{}
	for n := range layout.PartNumber(3) {
		p := testPart(n, txn.MinPartSize, b.attempt(uint64(n)+1))
		if n != 1 {
			sums = append(sums, p.ETag[:]...)
		}
		b.must(commitOf(ref, p))
	}
	complete := objects.CompleteUpload{
		UploadRef: ref, Parts: []objects.CompletePart{{Number: 0}, {Number: 2}},
		Headers: objects.Headers{"x-qs-meta-a": "1"}, Modified: time.Unix(9, 0).UTC(),
	}
	var o, again objects.Object
	if err := codec.Decode(b.must(&objects.CompleteUploadCommand{Request: layout.NewRequestID(), CompleteUpload: complete}).Payload, o.Code); err != nil {
		t.Fatal(err)
	}
	sum := md5.Sum(sums)
	want := objects.Object{
		Bucket: "b", Key: "k", ID: ref.ID, Size: 2 * txn.MinPartSize, ETag: hex.EncodeToString(sum[:]) + "-2", Parts: 2,
		Modified: complete.Modified, Headers: objects.Headers{"content-type": "text/plain", "x-qs-meta-a": "1"},
	}
	if fmt.Sprint(o) != fmt.Sprint(want) {
		t.Errorf("object = %v, want %v", o, want)
	}
	if b.rows(txn.RowPart) != 3 || b.rows(txn.RowRest) != 1 || b.rows(txn.RowUpload)+b.rows(txn.RowListing) != 0 || b.rows(txn.RowGarbage) != 1 {
		t.Errorf("rows: %d parts, %d uploads, %d garbage", b.rows(txn.RowPart), b.rows(txn.RowUpload), b.rows(txn.RowGarbage))
	}
	// The same request gets the same result later, even after the object is deleted.
	b.must(&objects.DeleteObject{Request: testRequest(50), Bucket: "b", Key: "k"})
	complete.Modified = time.Unix(99, 0)
	if err := codec.Decode(b.must(&objects.CompleteUploadCommand{Request: layout.NewRequestID(), CompleteUpload: complete}).Payload, again.Code); err != nil || fmt.Sprint(again) != fmt.Sprint(want) {
		t.Errorf("repeated Complete = %v, %v; want %v", again, err, want)
	}
	complete.Parts = complete.Parts[:1]
	b.want(&objects.CompleteUploadCommand{Request: layout.NewRequestID(), CompleteUpload: complete}, txn.ErrUploadNotFound)
	b.must(&objects.AbortUpload{Ref: ref})
}

// A delayed duplicate of a refused command is refused too, even if the command could succeed by then.
func TestARefusalIsFinal(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	complete := &objects.CompleteUploadCommand{Request: testRequest(20), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 1}}}}
	create := &objects.CreateUpload{Upload: objects.Upload{UploadRef: objects.UploadRef{Bucket: "later", Key: "k", ID: testUpload(2)}}}
	put := &objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "later", Key: "k", ID: testUpload(3), Part: testPart(0, 0, b.attempt(1))}}
	b.want(complete, txn.ErrPartNotFound)
	b.want(create, txn.ErrBucketNotFound)
	b.want(put, txn.ErrBucketNotFound)
	b.must(commitOf(ref, testPart(1, 1, b.attempt(2))))
	b.must(&objects.CreateBucket{Request: testRequest(21), Bucket: objects.Bucket{Name: "later"}})
	b.want(complete, txn.ErrPartNotFound)
	b.want(create, txn.ErrBucketNotFound)
	b.want(put, txn.ErrBucketNotFound)
	if n := b.rows(txn.RowUpload); n != 1 {
		t.Errorf("%d open uploads, want the one there was", n)
	}
	complete.Request = testRequest(22) // a retry by the client is a new command
	b.must(complete)
}

func TestRequestsAreDecidedOnce(t *testing.T) {
	b := newStockedBench(t)
	create := &objects.CreateBucket{Request: testRequest(10), Bucket: objects.Bucket{Name: "c"}}
	b.must(create)
	b.must(create)
	b.want(&objects.CreateBucket{Request: testRequest(11), Bucket: objects.Bucket{Name: "c"}}, txn.ErrBucketExists)
	drop := &deleteBucket{Request: testRequest(12), Name: "c"}
	b.must(drop)
	b.must(drop)
	b.must(create) // a duplicate gets the original result
	b.want(&deleteBucket{Request: testRequest(13), Name: "c"}, txn.ErrBucketNotFound)

	start := &topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(20), Node: testNodeID(7)}}
	first := b.must(start)
	if again := b.must(start); !bytes.Equal(first.Payload, again.Payload) {
		t.Errorf("repeated StartNode gave %x after %x", again.Payload, first.Payload)
	}
	b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(21), Node: testNodeID(7)}})
	b.want(start, txn.ErrIncarnationStale)
	_, groups := testTopology(1)
	b.must(groups)
	groups.Request = testRequest(22)
	b.want(groups, txn.ErrGroupsExist)
}

func TestBucketWithContentStays(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k\x00")
	b.want(&deleteBucket{Request: testRequest(10), Name: "b"}, txn.ErrBucketNotEmpty)
	b.must(commitOf(ref, testPart(1, 0, b.attempt(1))))
	b.must(&objects.CompleteUploadCommand{Request: testRequest(20), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 1}}}})
	b.want(&deleteBucket{Request: testRequest(11), Name: "b"}, txn.ErrBucketNotEmpty)
	b.must(&objects.DeleteObject{Request: testRequest(12), Bucket: "b", Key: "k\x00"})
	b.must(&deleteBucket{Request: testRequest(13), Name: "b"})
}

func TestStoredResultsExpire(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	b.must(commitOf(ref, testPart(1, 1, b.attempt(1))))
	b.must(commitOf(ref, testPart(1, 1, b.attempt(2))))
	b.must(&objects.AbortUpload{Ref: ref})
	if b.rows(txn.RowExpiry) != b.rows(txn.RowRequest)+b.rows(txn.RowDone)+b.rows(txn.RowAttempt) || b.rows(txn.RowExpiry) == 0 {
		t.Fatalf("%d expiry rows for %d+%d+%d rows", b.rows(txn.RowExpiry), b.rows(txn.RowRequest), b.rows(txn.RowDone), b.rows(txn.RowAttempt))
	}
	b.now = txn.AttemptLifetime
	b.apply()
	if n := b.rows(txn.RowExpiry); n != 0 {
		t.Errorf("%d expiry rows left", n)
	}
	if n := b.rows(txn.RowRequest) + b.rows(txn.RowDone) + b.rows(txn.RowAttempt); n != 0 {
		t.Errorf("%d remembered rows left", n)
	}
	if b.apply(&objects.AbortUpload{Ref: ref}); b.Meta.Time != txn.AttemptLifetime {
		t.Errorf("registry time is %d", b.Meta.Time)
	}
	b.now = 5
	if b.apply(); b.Meta.Time != txn.AttemptLifetime {
		t.Errorf("registry time went back to %d", b.Meta.Time)
	}
}

func TestCommitPartIsSmall(t *testing.T) {
	ref := objects.UploadRef{Bucket: "bucket", Key: string(bytes.Repeat([]byte("k"), 1000)), ID: testUpload(1)}
	cmd := commitOf(ref, testPart(9999, txn.MaxPartSize, layout.NewAttemptID(1<<31, 1<<47, 1<<47)))
	cmd.Part.Layout.Group = 1 << 20
	enc, err := EncodeCommand(cmd)
	if err != nil {
		t.Fatal(err)
	}
	if n := len(txn.EncodeBatch(txn.CommandBatch{Time: 1 << 45, Commands: [][]byte{enc.Command}})); n > 200 {
		t.Errorf("a log entry with one CommitPart has %d bytes, want at most 200", n)
	}
}

// stateHash returns the digest of the rows that an audit computes, without the audit's consistency check.
func stateHash(r pebble.Reader) ([32]byte, error) {
	h := verify.NewRowHash()
	err := txn.Scan(r, nil, h.Add)
	return h.Sum(), err
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Every command must have an Apply method that dispatch can call. The compiler cannot check this, because the
// parameter type of Apply differs between commands.
func TestEveryCommandCanBeApplied(t *testing.T) {
	for kind, k := range kinds {
		if k.empty == nil {
			continue
		}
		switch cmd := k.empty().(type) {
		case commandOf[Machine], commandOf[objects.Machine], commandOf[access.Machine], commandOf[topology.Machine]:
		default:
			t.Errorf("kind %d: %T has no Apply method that dispatch knows", kind, cmd)
		}
	}
}
