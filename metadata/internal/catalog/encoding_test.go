package catalog

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

var update = flag.Bool("update", false, "rewrite golden files")

// samples has one command of every kind, with every field set.
func samples() []Command {
	ref := UploadRef{Bucket: "photos", Key: "2024/\x00/ü.jpg", ID: testUpload(1)}
	start, groups := testTopology(1)
	created := time.Unix(1700000000, 123456000).UTC()
	headers := Headers{"content-type": "image/jpeg", "x-qs-meta-who": "me"}
	etag := ETag{1, 2, 3}
	key := AccessKey{ID: "QYKEY", User: "usr-1", Disabled: true, Created: created, Sealed: []byte{9, 8, 7}}
	optional := Optional{
		Checksum: Checksum{Algorithm: checksum.CRC32, Composite: true, Sum: []byte{1, 2, 3, 4}},
		Tags:     Tags{"team": "ü", "stage": ""}, Owner: "usr-2", DataKey: []byte{7, 8},
	}
	summed := testPart(7, 5<<20, layout.NewAttemptID(3, 1000, 9))
	summed.Checksum = Checksum{Algorithm: checksum.CRC64NVME, Sum: make([]byte, 8)}
	match := Condition{Kind: IfETag, ETag: "abc"}
	return append(append(append(versionSamples(), catchUpSamples()...), replicaSamples()...), []Command{
		&completeUpload{Request: testRequest(5), CompleteUpload: CompleteUpload{UploadRef: ref, Parts: []CompletePart{{Number: 7}}, Modified: created, If: match}},
		&createUpload{Upload{UploadRef: ref, Created: created, Headers: headers, Optional: optional}},
		commitOf(ref, summed),
		comparisonSample(),
		&createItem{testRequest(97), &Target{Name: "site2", Type: TargetS3, Bucket: "photos", VirtualHost: true, HasSessionToken: true}},
		&putObject{PutObject{Bucket: "photos", Key: "k", ID: testUpload(2), Part: testPart(0, 0, layout.NewAttemptID(3, 1000, 10)), Optional: optional, If: Condition{Kind: IfAbsent}}},
		&copyObject{Request: testRequest(6), From: seenObject{Bucket: "photos", Key: "k"}, Bucket: "copies", Key: "ü", Modified: created, Optional: optional, If: match},
		&appendObject{Request: testRequest(7), AppendObject: AppendObject{
			Bucket: "logs", Key: "today", Create: true, ID: testUpload(3), Part: testPart(0, 7, layout.NewAttemptID(3, 1000, 11)), Optional: optional,
		}},
		&changeSetting{Request: testRequest(11), Bucket: "photos", Setting: SettingEncryption, Document: []byte{LaterForm, 1}},
		&createBucket{Request: testRequest(1), Bucket: Bucket{Name: "photos", Owner: "usr-1", Created: created}},
		&deleteBucket{Request: testRequest(2), Name: "photos"},
		&createUpload{Upload{UploadRef: ref, Created: created, Headers: headers}},
		commitOf(ref, testPart(7, 5<<20, layout.NewAttemptID(3, 1000, 9))),
		&completeUpload{Request: testRequest(5), CompleteUpload: CompleteUpload{
			UploadRef: ref, Parts: []CompletePart{{Number: 0}, {Number: 7, ETag: &etag}},
			ETag: "abc", Headers: headers, Modified: created,
		}},
		&completeUpload{byRow: true, Request: testRequest(5), CompleteUpload: CompleteUpload{
			UploadRef: ref, Parts: []CompletePart{{Number: 0}, {Number: 7, ETag: &etag}},
			ETag: "abc", Headers: headers, Modified: created,
		}},
		&abortUpload{ref},
		&putObject{PutObject{Bucket: "photos", Key: "k", ID: testUpload(2), Part: testPart(0, 0, layout.NewAttemptID(3, 1000, 10)), Headers: headers}},
		&deleteObject{Request: testRequest(3), Bucket: "photos", Key: "k"},
		start,
		groups,
		&SetWishes{Request: testRequest(4), Version: 300, Wishes: []MemberWish{{testNodeID(1), WishVote}, {testNodeID(2), WishGone}}},
		&TakeDigest{},
		&createUser{Request: testRequest(6), User: User{ID: "usr-1", Name: "William", Created: created}},
		&deleteUser{Request: testRequest(7), ID: "usr-1"},
		&createKey{Request: testRequest(8), Key: key},
		&changeKey{Request: testRequest(9), Was: [16]byte{1, 2}, Key: key},
		&deleteKey{Request: testRequest(10), ID: "QYKEY"},
		&changeSetting{Request: testRequest(11), Bucket: "photos", Setting: SettingACL, Document: []byte(`{"acl":[]}`)},
		&bindDomain{Request: testRequest(12), Domain: Domain{Name: "img.example.com", Bucket: "photos", Type: "normal", Created: created}},
		&unbindDomain{Request: testRequest(13), Bucket: "photos", Name: "img.example.com"},
		&expireObject{Request: testRequest(14), From: seenObject{Bucket: "photos", Key: "k", Digest: [16]byte{3}}},
		&copyObject{
			Request: testRequest(6), From: seenObject{Bucket: "photos", Key: "k", Digest: [16]byte{4, 5}},
			Bucket: "copies", Key: "ü", Headers: headers, Modified: created, Move: true,
		},
		&appendObject{Request: testRequest(7), AppendObject: AppendObject{
			Bucket: "logs", Key: "today", ID: testUpload(3), Position: 300,
			Part: testPart(2, 7, layout.NewAttemptID(3, 1000, 11)), Headers: headers,
		}},
		&setDuty{Request: testRequest(15), Duty: Duty{Store: layout.StoreID{1, 2}, State: DutyOut, Version: 300, Auto: true, Reason: "absent for 10m"}},
		&moveSlot{Request: testRequest(16), MoveSlot: MoveSlot{Group: 300, Slot: 5, Epoch: 7, To: layout.StoreID{1, 7}, Reason: "out"}},
		&moveSlot{one: true, Request: testRequest(16), MoveSlot: MoveSlot{Group: 300, Slot: 5, Epoch: 7, To: layout.StoreID{1, 7}, Reason: "out"}},
		&settleSlot{SettledSlot{Group: 300, Slot: 5, Epoch: 8}},
		&unsettleSlot{testRequest(5), UnsettledSlot{Group: 300, Slot: 5, Epoch: 8, With: layout.StoreID{3}}},
		&widenPart{WidenedPart{
			PartRef: PartRef{Upload: testUpload(1), Number: 7, Attempt: layout.NewAttemptID(3, 1000, 9)},
			Layout:  testPart(7, 5<<20, layout.NewAttemptID(4, 2000, 1)).Layout,
		}},
		&endGroups{Request: testRequest(17), Class: layout.StandardClass, Version: 300, Groups: []layout.GroupID{0, 300}},
		&createUser{Request: testRequest(6), User: sampleRole()},
		&changeUser{Request: testRequest(6), Was: [16]byte{1, 2}, User: sampleRole()},
		&createKey{Request: testRequest(8), Key: sampleScopedKey()},
		&changeKey{Request: testRequest(9), Was: [16]byte{1, 2}, Key: sampleScopedKey()},
		&disableRootKey{Request: testRequest(9), ID: "ROOT", Created: created},
		&createItem{Request: testRequest(19), Item: sampleProvider()},
		&changeItem{Request: testRequest(20), Was: [16]byte{1, 2}, Item: samplePolicy()},
		&deleteItem{Request: testRequest(21), Kind: itemGroup, Name: "staff"},
		&closeClass{Request: testRequest(17), Class: layout.StandardClass, Version: 300},
		&createBucketWithPolicy{createBucket{testRequest(17), Bucket{Name: "photos", Owner: "usr-1", Created: time.Unix(1700000000, 0).UTC()}}, []byte{LaterForm, '{', '}'}},
		&provision{Request: testRequest(17), Was: [16]byte{1}, Revision: 300, Item: &BucketSettings{
			Bucket: Bucket{Name: "photos", Owner: "usr-1", Created: time.Unix(1700000000, 0).UTC()},
			Policy: []byte{PolicyForm, '{', '}'}, CORS: []byte{LaterForm, 'c'}, Ownership: ObjectWriter.Document(),
		}},
		&reencodePart{WidenedPart{
			PartRef: PartRef{Upload: testUpload(1), Number: 7, Attempt: layout.NewAttemptID(3, 1000, 9)},
			Layout:  testPart(7, 5<<20, layout.NewAttemptID(4, 2000, 1)).Layout,
		}},
		&addGroups{Request: testRequest(16), Groups: []layout.Group{
			{ID: 32, Epoch: 1, Slots: []layout.StoreID{{1, 1}, {}}, Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: layout.Scheme{Data: 1, Parity: 1}}},
			{ID: 33, Epoch: 1, Slots: []layout.StoreID{{1, 1}, {1, 2}}, Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: layout.Scheme{Data: 1, Parity: 1}, Survives: layout.LevelDrive}},
		}},
		&setClass{testRequest(17), layout.Class{Name: layout.StandardClass, Scheme: layout.Scheme{Data: 2, Parity: 1}, Auto: true, Version: 3}},
		&changeGroups{testRequest(18), []GroupChange{{Group: 7, Epoch: 5, Survives: layout.LevelZone}}},
		&recordEvents{Request: testRequest(15), Events: []Event{
			{Kind: EventStoreFenced, Node: testNodeID(1), Store: layout.StoreID{2, 3}, Reason: "sync failed: ü"}, {Kind: EventHealClear},
		}},
		&RaiseVersion{To: Version2, Members: 300},
		&setUserQuota{testRequest(107), UserLimit{"usr-1", Quota{Bytes: 1 << 40, Objects: 1000}}},
		&resealKeys{[]ResealedKey{
			{HeldKey{UploadRef: ref, Object: true, DataKey: []byte{1, 2}}, []byte{3, 4}},
			{HeldKey{UploadRef: ref, DataKey: []byte{1, 2}}, []byte{5}},
		}},
		&resealKeys{[]ResealedKey{{HeldKey{UploadRef: ref, Object: true, DataKey: []byte{1, 2}, Seq: 1 << 32}, []byte{3, 4}}}},
		&beginRestore{testRequest(109), RestoreRequest{Bucket: "photos", Prefix: "ü/", To: created, Inexact: true}},
		&stepRestore{restorePosition{"photos", testRequest(109), "a"}, []RestoreChange{{Key: "b", Delete: true}, {Key: "k", Seq: 1 << 50, DataKey: []byte{7, 8}}}, 300, 1, "z"},
		&haltRestore{restorePosition{"photos", testRequest(109), "a"}, "no key"},
		&splitGroups{testRequest(116), layout.StandardClass, 300, 96},
		&subscribe{Request: testRequest(120), Bucket: "photos", Kind: ConsumerNotification, Document: []byte{SubscriptionForm, 'x'}, Subscriptions: []Subscription{{"site-2", []byte{1}}, {"ü", nil}}},
		&advance{testRequest(121), testRequest(120), Advance{
			ID: ConsumerID{"photos", 1 << 63, "site-2"}, Epoch: 3, From: 1 << 50, To: 1<<50 + 300, Lost: 2, Error: "refused",
			Put: []Retry{{Key: "k", Seq: 1<<50 + 1, Since: created, Error: "403"}}, Done: []string{"ü"},
			Scan: &Scan{Running: true, CatchUp: true, Since: 7, After: "j", Began: created, Finished: created},
		}},
		&trimFeed{feedRef{"photos", 1 << 63}, 1 << 50},
		&setFeedFull{testRequest(123), "photos", true},
		&controlFeeds{testRequest(124), "photos", feedResume},
		&setHold{Request: testRequest(16), Held: true},
		&buildIndex{From: objectKey("photos", "k")},
		&clearIndex{Request: testRequest(115)},
		&recordAudit{AuditResult{Index: 118, Problems: []string{"a"}, IndexProblems: []string{"b", "c"}, Unsafe: true}},
		&correctCount{Upload: testUpload(1), Objects: 300},
		&changeRepair{Request: testRequest(16), Change: RepairChange{Verb: RepairThrottle, Limit: 64 << 20, Node: testNodeID(1)}},
		&recordDurable{[]DurableChunk{{
			PartRef: PartRef{Upload: testUpload(1), Number: 7, Attempt: layout.NewAttemptID(3, 1000, 9)}, Epoch: 300, Index: 5,
		}}},
		&freeGarbage{[]FreedGarbage{
			{Since: 70000, Sequence: 9, Upload: testUpload(1), Parts: []FreedPart{{Number: 7, Attempt: layout.NewAttemptID(3, 1000, 9)}}},
			{Since: 70001, Sequence: 10, Upload: testUpload(2)},
		}},
	}...)
}

// The encoding of a command is what the logs of running clusters are made of.
// If this test fails, the change needs a new command version.
func TestCommandEncodingIsStable(t *testing.T) {
	for _, cmd := range samples() {
		t.Run(fmt.Sprintf("%T", cmd)[len("*catalog."):], func(t *testing.T) {
			enc, err := EncodeCommand(cmd)
			if err != nil {
				t.Fatal(err)
			}
			name := fmt.Sprintf("command-%02d", cmd.kind())
			if enc.Needs > cmd.kind().since() {
				name += fmt.Sprintf("-%d", enc.Needs)
			}
			path := filepath.Join("testdata", name+".golden")
			if *update {
				if err := os.WriteFile(path, []byte(hex.Dump(enc.Command)), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if got := hex.Dump(enc.Command); got != string(want) {
				t.Errorf("encoding changed:\ngot\n%s\nwant\n%s", got, want)
			}
			back, _, err := DecodeCommand(enc.Command)
			if err != nil || !reflect.DeepEqual(back, cmd) {
				t.Errorf("decodeCommand = %+v, %v; want %+v", back, err, cmd)
			}
		})
	}
}

// The same for rows: they outlive the binary that wrote them.
func TestRowEncodingIsStable(t *testing.T) {
	b := newStockedBench(t)
	first, second := b.open(1, "a\x00b"), b.open(2, "c")
	b.must(commitOf(first, testPart(1, 5<<20, b.attempt(1))))
	b.must(commitOf(first, testPart(1, 6<<20, b.attempt(2))))
	b.must(&completeUpload{Request: testRequest(90), CompleteUpload: CompleteUpload{UploadRef: first, Parts: []CompletePart{{Number: 1}}}})
	b.must(&abortUpload{second})
	b.must(commitOf(b.open(3, "\x00"), testPart(7, 5<<20, b.attempt(3))))
	b.must(&createUser{Request: testRequest(91), User: User{ID: "usr-1", Name: "William", Created: time.Unix(1700000000, 0)}})
	b.must(&createKey{Request: testRequest(92), Key: AccessKey{ID: "QYKEY", User: "usr-1", Sealed: []byte{1, 2}}})
	b.must(&changeSetting{Request: testRequest(93), Bucket: "b", Setting: SettingACL, Document: []byte("{}")})
	b.must(&bindDomain{Request: testRequest(94), Domain: Domain{Name: "img.example.com", Bucket: "b", Type: "normal"}})
	b.must(&changeRepair{Request: testRequest(95), Change: RepairChange{Verb: RepairPause, Node: testNodeID(1)}})
	leaves := b.open(4, "d")
	for n := range layout.PartNumber(3) {
		b.must(commitOf(leaves, testPart(9*n, 5<<20, b.attempt(uint64(n)+4))))
	}
	b.must(&completeUpload{Request: testRequest(96), CompleteUpload: CompleteUpload{UploadRef: leaves, Parts: []CompletePart{{Number: 9}}}})
	kept := Optional{Checksum: Checksum{Algorithm: checksum.CRC32}, Tags: Tags{"a": "1"}, Owner: "me", DataKey: []byte{1}}
	more := UploadRef{Bucket: "b", Key: "e", ID: testUpload(5)}
	b.must(&createUpload{Upload{UploadRef: more, Optional: kept}})
	summed := testPart(1, 5<<20, b.attempt(9))
	summed.Checksum = Checksum{Algorithm: checksum.CRC32, Sum: []byte{1, 2, 3, 4}}
	b.must(commitOf(more, summed))
	b.must(&putObject{PutObject{Bucket: "b", Key: "f", ID: testUpload(6), Part: testPart(0, 7, b.attempt(10)), Optional: kept}})
	var got strings.Builder
	err := scan(b.db, nil, func(k, v []byte) error {
		fmt.Fprintf(&got, "%q\n  %x\n", k, v)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join("testdata", "rows.golden")
	if *update {
		if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("rows changed:\ngot\n%s\nwant\n%s", got.String(), want)
	}
}

// Encoding only reads: the race detector sees if it does not.
func TestOneValueIsEncodedByMany(t *testing.T) {
	var values []func(*codec.Coder)
	for _, cmd := range samples() {
		values = append(values, cmd.code)
	}
	encodeConcurrently(t, values)
}

func encodeConcurrently(t *testing.T, values []func(*codec.Coder)) {
	t.Helper()
	for i, code := range values {
		want, err := codec.Encode(code)
		if err != nil {
			t.Fatalf("value %d: %v", i, err)
		}
		var work sync.WaitGroup
		for range 4 {
			work.Go(func() {
				if got, err := codec.Encode(code); err != nil || !bytes.Equal(got, want) {
					t.Errorf("value %d: %x, %v; want %x", i, got, err, want)
				}
			})
		}
		work.Wait()
	}
}

func TestUnknownCommandsAreRefused(t *testing.T) {
	enc, err := EncodeCommand(&deleteBucket{Name: "b"})
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func([]byte) []byte{
		"version":   func(b []byte) []byte { b[0]++; return b },
		"kind":      func(b []byte) []byte { b[1] = 200; return b },
		"cut":       func(b []byte) []byte { return b[:len(b)-1] },
		"left over": func(b []byte) []byte { return append(b, 0) },
		"empty":     func([]byte) []byte { return nil },
		"too large": func([]byte) []byte { return make([]byte, MaxCommandSize+1) },
	} {
		if cmd, _, err := DecodeCommand(change(bytes.Clone(enc.Command))); err == nil {
			t.Errorf("%s: decoded %+v", name, cmd)
		}
	}
}

func TestOversizedValuesAreInvalid(t *testing.T) {
	long := string(make([]byte, maxKeySize+1))
	if _, err := EncodeCommand(&abortUpload{UploadRef{Key: long}}); err == nil {
		t.Error("a key above the limit was encoded")
	}
	if _, err := EncodeCommand(commitOf(UploadRef{}, Part{Size: -1})); err == nil {
		t.Error("a negative size was encoded")
	}
}

func TestCompleteOfAllPartsFitsAnEntry(t *testing.T) {
	if testing.Short() {
		t.Skip("shares no memory")
	}
	c := CompleteUpload{UploadRef: UploadRef{Bucket: "b", Key: string(bytes.Repeat([]byte("k"), 1024))}}
	for n := range maxParts {
		c.Parts = append(c.Parts, CompletePart{Number: layout.PartNumber(n), ETag: &ETag{byte(n)}})
	}
	enc, err := EncodeCommand(&completeUpload{CompleteUpload: c})
	if err != nil {
		t.Fatal(err)
	}
	if n := len(EncodePack(Pack{Commands: [][]byte{enc.Command}})); n > 512<<10 {
		t.Errorf("entry of %d bytes", n)
	}
}

func FuzzCommand(f *testing.F) {
	for _, cmd := range samples() {
		enc, err := EncodeCommand(cmd)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(enc.Command)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		cmd, _, err := DecodeCommand(b)
		if err != nil {
			return
		}
		if again, err := EncodeCommand(cmd); err != nil || !bytes.Equal(again.Command, b) {
			t.Fatalf("%x decodes to %+v, which encodes to %x, %v", b, cmd, again, err)
		}
	})
}

func FuzzPack(f *testing.F) {
	f.Add(EncodePack(Pack{Time: 5}))
	f.Add(EncodePack(Pack{Time: 1 << 40, Commands: [][]byte{{1}, {}, make([]byte, 300)}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := decodePack(b)
		if err != nil {
			return
		}
		if again := EncodePack(p); !bytes.Equal(again, b) {
			t.Fatalf("%x encodes to %x", b, again)
		}
	})
}

// FuzzRows covers what is read back from Pebble.
func FuzzRows(f *testing.F) {
	f.Add(uint8(0), []byte{})
	decoders := []func() func(*codec.Coder){
		func() func(*codec.Coder) { return new(meta).code },
		func() func(*codec.Coder) { return new(uploadRow).code },
		func() func(*codec.Coder) { return new(doneRow).code },
		func() func(*codec.Coder) { return new(Garbage).code },
		func() func(*codec.Coder) { return new(Object).code },
		func() func(*codec.Coder) { return new(versionRow).code },
		func() func(*codec.Coder) { return new(Bucket).code },
		func() func(*codec.Coder) { return new(usageRow).code },
		func() func(*codec.Coder) { return new(Part).code },
		func() func(*codec.Coder) { return new(Migration).code },
		func() func(*codec.Coder) { return new(versionTrace).code },
		func() func(*codec.Coder) { return new(Member).code },
		func() func(*codec.Coder) { return new(Store).code },
		func() func(*codec.Coder) { return new(Result).Encode },
		func() func(*codec.Coder) { return new(User).code },
		func() func(*codec.Coder) { return new(AccessKey).code },
		func() func(*codec.Coder) { return new(Domain).code },
		func() func(*codec.Coder) { return new(Event).code },
		func() func(*codec.Coder) { return new(RepairPolicy).code },
		func() func(*codec.Coder) { return new(Duty).code },
		func() func(*codec.Coder) { return codeMoves(new(layout.Group)) },
		func() func(*codec.Coder) { return new(feedRow).code },
		func() func(*codec.Coder) { return new(entryRow).code },
		func() func(*codec.Coder) { return new(consumerRow).code },
		func() func(*codec.Coder) { return new(Retry).code },
		func() func(*codec.Coder) { g := new(layout.Group); return func(c *codec.Coder) { codeGroup(g, c) } },
	}
	f.Fuzz(func(t *testing.T, which uint8, b []byte) {
		code := decoders[int(which)%len(decoders)]()
		if codec.Decode(b, code) != nil {
			return
		}
		if again, err := codec.Encode(code); err != nil || !bytes.Equal(again, b) {
			t.Fatalf("%x encodes to %x, %v", b, again, err)
		}
	})
}

func TestListingKeysKeepTheOrderOfKeys(t *testing.T) {
	for _, a := range modelKeys {
		if key, ok := unescape(listingKey("b", a, 7)[len(listingsPrefix("b")):]); !ok || key != a {
			t.Errorf("unescape(%q) = %q, %v", a, key, ok)
		}
		for _, b := range modelKeys {
			want := bytes.Compare([]byte(a), []byte(b))
			if want == 0 {
				continue
			}
			if got := bytes.Compare(listingKey("b", a, 1<<60), listingKey("b", b, 0)); got != want {
				t.Errorf("rows of %q and %q compare as %d, keys as %d", a, b, got, want)
			}
		}
	}
}
