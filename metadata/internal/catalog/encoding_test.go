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
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
)

var update = flag.Bool("update", false, "rewrite golden files")

// samples returns one command of every kind, with every field set.
func samples() []txn.Command {
	ref := objects.UploadRef{Bucket: "photos", Key: "2024/\x00/ü.jpg", ID: testUpload(1)}
	start, groups := testTopology(1)
	created := time.Unix(1700000000, 123456000).UTC()
	headers := objects.Headers{"content-type": "image/jpeg", "x-qs-meta-who": "me"}
	etag := objects.ETag{1, 2, 3}
	key := access.AccessKey{ID: "QYKEY", User: "usr-1", Disabled: true, Created: created, Sealed: []byte{9, 8, 7}}
	optional := objects.Optional{
		Checksum: objects.Checksum{Algorithm: checksum.CRC32, Composite: true, Sum: []byte{1, 2, 3, 4}},
		Tags:     objects.Tags{"team": "ü", "stage": ""}, Owner: "usr-2", DataKey: []byte{7, 8},
	}
	summed := testPart(7, 5<<20, layout.NewAttemptID(3, 1000, 9))
	summed.Checksum = objects.Checksum{Algorithm: checksum.CRC64NVME, Sum: make([]byte, 8)}
	match := objects.Condition{Kind: objects.IfETag, ETag: "abc"}
	return append(append(append(versionSamples(), catchUpSamples()...), replicaSamples()...), []txn.Command{
		&objects.CompleteUploadCommand{Request: testRequest(5), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 7}}, Modified: created, If: match}},
		&objects.CreateUpload{Upload: objects.Upload{UploadRef: ref, Created: created, Headers: headers, Optional: optional}},
		commitOf(ref, summed),
		comparisonSample(),
		&objects.PutPartsCommand{Request: testRequest(185), PutParts: objects.PutParts{UploadRef: ref, Parts: 300, ETag: etag, Modified: created, Headers: headers, Optional: optional, If: match}},
		&access.CreateItem{Request: testRequest(97), Item: &access.Target{Name: "site2", Type: access.TargetS3, Bucket: "photos", VirtualHost: true, HasSessionToken: true}},
		&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "photos", Key: "k", ID: testUpload(2), Part: testPart(0, 0, layout.NewAttemptID(3, 1000, 10)), Optional: optional, If: objects.Condition{Kind: objects.IfAbsent}}},
		&objects.CopyObjectCommand{Request: testRequest(6), From: objects.SeenObject{Bucket: "photos", Key: "k"}, Bucket: "copies", Key: "ü", Modified: created, Optional: optional, If: match},
		&objects.AppendObjectCommand{Request: testRequest(7), AppendObject: objects.AppendObject{
			Bucket: "logs", Key: "today", Create: true, ID: testUpload(3), Part: testPart(0, 7, layout.NewAttemptID(3, 1000, 11)), Optional: optional,
		}},
		&feeds.ChangeSetting{Request: testRequest(11), Bucket: "photos", Setting: objects.SettingEncryption, Document: []byte{objects.LaterForm, 1}},
		&objects.CreateBucket{Request: testRequest(1), Bucket: objects.Bucket{Name: "photos", Owner: "usr-1", Created: created}},
		&deleteBucket{Request: testRequest(2), Name: "photos"},
		&objects.CreateUpload{Upload: objects.Upload{UploadRef: ref, Created: created, Headers: headers}},
		commitOf(ref, testPart(7, 5<<20, layout.NewAttemptID(3, 1000, 9))),
		&objects.CompleteUploadCommand{Request: testRequest(5), CompleteUpload: objects.CompleteUpload{
			UploadRef: ref, Parts: []objects.CompletePart{{Number: 0}, {Number: 7, ETag: &etag}},
			ETag: "abc", Headers: headers, Modified: created,
		}},
		&objects.CompleteUploadCommand{ByRow: true, Request: testRequest(5), CompleteUpload: objects.CompleteUpload{
			UploadRef: ref, Parts: []objects.CompletePart{{Number: 0}, {Number: 7, ETag: &etag}},
			ETag: "abc", Headers: headers, Modified: created,
		}},
		&objects.AbortUpload{Ref: ref},
		&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "photos", Key: "k", ID: testUpload(2), Part: testPart(0, 0, layout.NewAttemptID(3, 1000, 10)), Headers: headers}},
		&objects.DeleteObject{Request: testRequest(3), Bucket: "photos", Key: "k"},
		start,
		groups,
		&topology.SetDesiredRoles{Request: testRequest(4), Version: 300, DesiredRoles: []topology.MemberRole{{Node: testNodeID(1), DesiredRole: topology.DesiredVote}, {Node: testNodeID(2), DesiredRole: topology.DesiredGone}}},
		&TakeDigest{},
		&access.CreateUser{Request: testRequest(6), User: access.User{ID: "usr-1", Name: "William", Created: created}},
		&deleteUser{Request: testRequest(7), ID: "usr-1"},
		&access.CreateKey{Request: testRequest(8), Key: key},
		&access.ChangeKey{Request: testRequest(9), Was: [16]byte{1, 2}, Key: key},
		&access.DeleteKey{Request: testRequest(10), ID: "QYKEY"},
		&feeds.ChangeSetting{Request: testRequest(11), Bucket: "photos", Setting: objects.SettingACL, Document: []byte(`{"acl":[]}`)},
		&objects.BindDomain{Request: testRequest(12), Domain: objects.Domain{Name: "img.example.com", Bucket: "photos", Type: "normal", Created: created}},
		&objects.UnbindDomain{Request: testRequest(13), Bucket: "photos", Name: "img.example.com"},
		&objects.ExpireObject{Request: testRequest(14), From: objects.SeenObject{Bucket: "photos", Key: "k", Digest: [16]byte{3}}},
		&objects.CopyObjectCommand{
			Request: testRequest(6), From: objects.SeenObject{Bucket: "photos", Key: "k", Digest: [16]byte{4, 5}},
			Bucket: "copies", Key: "ü", Headers: headers, Modified: created, Move: true,
		},
		&objects.AppendObjectCommand{Request: testRequest(7), AppendObject: objects.AppendObject{
			Bucket: "logs", Key: "today", ID: testUpload(3), Position: 300,
			Part: testPart(2, 7, layout.NewAttemptID(3, 1000, 11)), Headers: headers,
		}},
		&topology.SetMaintenance{Request: testRequest(170), Maintenance: topology.Maintenance{
			Node: testNodeID(1), Now: time.Unix(1700000000, 0).UTC(), Others: []layout.NodeID{testNodeID(2)}, Until: time.Unix(1700014400, 0).UTC(),
		}},
		&topology.AddDrive{Store: topology.Drive{ID: layout.DriveID{1, 9}, Node: testNodeID(1), CapacityBytes: 20e12}},
		&objects.DeleteKMSKey{Request: testRequest(195), Name: "k", Was: [16]byte{1, 2}},
		&access.ChangeItem{Request: testRequest(20), Was: [16]byte{1, 2}, Item: &access.KMSKey{
			Name: "k", Disabled: true, Access: access.KMSAllUsers, Users: []string{"usr-1"}, Transit: "transit/t",
			Versions: []access.KMSKeyVersion{{ID: [8]byte{7}, Created: created, Sealed: []byte{8, 9}}},
			Deletion: access.KMSKeyDeletion{Scan: testRequest(3), Cursor: "u", AllowDataLoss: true},
		}},
		&topology.ResizeDrive{Drive: layout.DriveID{1, 2}, From: 200 << 20, To: 20 << 40},
		&topology.SetDriveState{Request: testRequest(15), DriveState: topology.DriveState{Drive: layout.DriveID{1, 2}, State: topology.DriveOut, Version: 300, Auto: true, Reason: "absent for 10m"}},
		&topology.MoveSlotCommand{Request: testRequest(16), MoveSlot: topology.MoveSlot{Group: 300, Slot: 5, Epoch: 7, To: layout.DriveID{1, 7}, Reason: "out"}},
		&topology.MoveSlotCommand{One: true, Request: testRequest(16), MoveSlot: topology.MoveSlot{Group: 300, Slot: 5, Epoch: 7, To: layout.DriveID{1, 7}, Reason: "out"}},
		&topology.SettleSlot{SettledSlot: topology.SettledSlot{Group: 300, Slot: 5, Epoch: 8}},
		&topology.UnsettleSlot{Request: testRequest(5), UnsettledSlot: topology.UnsettledSlot{Group: 300, Slot: 5, Epoch: 8, With: layout.DriveID{3}}},
		&maintenance.WidenPart{WidenedPart: maintenance.WidenedPart{
			PartRef: objects.PartRef{Upload: testUpload(1), Number: 7, Attempt: layout.NewAttemptID(3, 1000, 9)},
			Layout:  testPart(7, 5<<20, layout.NewAttemptID(4, 2000, 1)).Layout,
		}},
		&maintenance.EndGroups{Request: testRequest(17), Class: layout.StandardClass, Version: 300, Groups: []layout.GroupID{0, 300}},
		&access.CreateUser{Request: testRequest(6), User: sampleRole()},
		&access.ChangeUser{Request: testRequest(6), Was: [16]byte{1, 2}, User: sampleRole()},
		&access.CreateKey{Request: testRequest(8), Key: sampleScopedKey()},
		&access.ChangeKey{Request: testRequest(9), Was: [16]byte{1, 2}, Key: sampleScopedKey()},
		&access.DisableRootKey{Request: testRequest(9), ID: "ROOT", Created: created},
		&access.CreateItem{Request: testRequest(19), Item: sampleProvider()},
		&access.ChangeItem{Request: testRequest(20), Was: [16]byte{1, 2}, Item: samplePolicy()},
		&access.DeleteItem{Request: testRequest(21), Kind: access.ItemGroup, Name: "staff"},
		&maintenance.CloseClass{Request: testRequest(17), Class: layout.StandardClass, Version: 300},
		&createBucketWithPolicy{objects.CreateBucket{Request: testRequest(17), Bucket: objects.Bucket{Name: "photos", Owner: "usr-1", Created: time.Unix(1700000000, 0).UTC()}}, []byte{objects.LaterForm, '{', '}'}},
		&provision{Request: testRequest(17), Was: [16]byte{1}, Revision: 300, Item: &objects.BucketSettings{
			Bucket: objects.Bucket{Name: "photos", Owner: "usr-1", Created: time.Unix(1700000000, 0).UTC()},
			Policy: []byte{objects.PolicyForm, '{', '}'}, CORS: []byte{objects.LaterForm, 'c'}, Ownership: objects.ObjectWriter.Document(),
		}},
		&maintenance.ReencodePart{WidenedPart: maintenance.WidenedPart{
			PartRef: objects.PartRef{Upload: testUpload(1), Number: 7, Attempt: layout.NewAttemptID(3, 1000, 9)},
			Layout:  testPart(7, 5<<20, layout.NewAttemptID(4, 2000, 1)).Layout,
		}},
		&topology.AddGroups{Request: testRequest(16), Groups: []layout.Group{
			{ID: 32, Epoch: 1, Slots: []layout.DriveID{{1, 1}, {}}, Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: layout.Scheme{Data: 1, Parity: 1}}},
			{ID: 33, Epoch: 1, Slots: []layout.DriveID{{1, 1}, {1, 2}}, Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: layout.Scheme{Data: 1, Parity: 1}, Survives: layout.LevelDrive}},
		}},
		&topology.SetClass{Request: testRequest(17), Class: layout.Class{Name: layout.StandardClass, Scheme: layout.Scheme{Data: 2, Parity: 1}, Auto: true, Version: 3}},
		&topology.ChangeGroups{Request: testRequest(18), Changes: []topology.GroupChange{{Group: 7, Epoch: 5, Survives: layout.LevelZone}}},
		&topology.RecordEvents{Request: testRequest(15), Events: []topology.Event{
			{Kind: topology.EventDriveFenced, Node: testNodeID(1), Drive: layout.DriveID{2, 3}, Reason: "sync failed: ü"}, {Kind: topology.EventHealClear},
		}},
		&RaiseVersion{To: txn.Version2, Members: 300},
		&objects.SetUserQuota{Request: testRequest(107), UserLimit: objects.UserLimit{User: "usr-1", Quota: objects.Quota{Bytes: 1 << 40, Objects: 1000}}},
		&objects.ResealKeys{Keys: []objects.ResealedKey{
			{HeldKey: objects.HeldKey{UploadRef: ref, Object: true, DataKey: []byte{1, 2}}, Sealed: []byte{3, 4}},
			{HeldKey: objects.HeldKey{UploadRef: ref, DataKey: []byte{1, 2}}, Sealed: []byte{5}},
		}},
		&objects.ResealKeys{Keys: []objects.ResealedKey{{HeldKey: objects.HeldKey{UploadRef: ref, Object: true, DataKey: []byte{1, 2}, Seq: 1 << 32}, Sealed: []byte{3, 4}}}},
		&transfer.BeginRestore{Request: testRequest(109), RestoreRequest: transfer.RestoreRequest{Bucket: "photos", Prefix: "ü/", To: created, Inexact: true}},
		&transfer.StepRestore{At: transfer.RestorePosition{Bucket: "photos", ID: testRequest(109), Cursor: "a"}, Changes: []transfer.RestoreChange{{Key: "b", Delete: true}, {Key: "k", Seq: 1 << 50, DataKey: []byte{7, 8}}}, Checked: 300, Skipped: 1, Next: "z"},
		&transfer.HaltRestore{At: transfer.RestorePosition{Bucket: "photos", ID: testRequest(109), Cursor: "a"}, Problem: "no key"},
		&topology.SplitGroups{Request: testRequest(116), Class: layout.StandardClass, Version: 300, First: 96},
		&feeds.Subscribe{Request: testRequest(120), Bucket: "photos", Kind: objects.ConsumerNotification, Document: []byte{feeds.SubscriptionForm, 'x'}, Subscriptions: []objects.Subscription{{Target: "site-2", Rules: []byte{1}}, {Target: "ü", Rules: nil}}},
		&feeds.AdvanceCommand{Request: testRequest(121), Previous: testRequest(120), Advance: feeds.Advance{
			ID: objects.ConsumerID{Bucket: "photos", Feed: 1 << 63, Target: "site-2"}, Epoch: 3, From: 1 << 50, To: 1<<50 + 300, Lost: 2, Error: "refused",
			Put: []objects.Retry{{Key: "k", Seq: 1<<50 + 1, Since: created, Error: "403"}}, Done: []string{"ü"},
			Scan: &objects.Scan{Running: true, CatchUp: true, Since: 7, After: "j", Began: created, Finished: created},
		}},
		&feeds.TrimFeed{Feed: objects.FeedRef{Bucket: "photos", ID: 1 << 63}, Through: 1 << 50},
		&feeds.SetFeedFull{Request: testRequest(123), Bucket: "photos", Full: true},
		&feeds.ControlFeeds{Request: testRequest(124), Bucket: "photos", Action: feeds.FeedResume},
		&objects.SetHold{Request: testRequest(16), Held: true},
		&maintenance.BuildIndex{From: objects.ObjectKey("photos", "k")},
		&maintenance.ClearIndex{Request: testRequest(115)},
		&maintenance.RecordAudit{Result: maintenance.AuditResult{Index: 118, Problems: []string{"a"}, IndexProblems: []string{"b", "c"}, Unsafe: true}},
		restoreOf(testUpload(1), testPart(7, 5<<20, layout.NewAttemptID(3, 1000, 9)), layout.NewAttemptID(4, 2000, 1)),
		&topology.ReplaceClusterSettings{
			Request: testRequest(210), Node: testNodeID(1), At: time.Unix(1700000060, 0).UTC(), Reasons: []string{"why"},
			Settings: topology.ClusterSettings{Revision: 1, Values: map[string]string{"b": "2", "a": "1"}, Unset: []string{"c"}},
		},
		&access.SignOut{Session: "ASIAEXAMPLE"},
		&maintenance.ConfirmDate{Request: testRequest(240), Day: time.Unix(1699920000, 0).UTC()},
		&maintenance.ExpectBackups{Request: testRequest(215), Schedule: maintenance.BackupSchedule{
			Every: time.Hour, Machine: "node1", Directory: "/backup", Since: time.Unix(1700000000, 0).UTC(), Failure: "full",
		}},
		&maintenance.ReportBackupRun{Request: testRequest(216), Now: time.Unix(1700000060, 0).UTC(), Run: maintenance.BackupRun{
			Stage: maintenance.RunEnded, Began: time.Unix(1700000000, 0).UTC(), OffSite: true, Complete: true, Copied: true, Damaged: []uint64{2},
			Backup: maintenance.CompletedBackup{Instant: time.Unix(1700000001, 0).UTC(), Directory: "/backup", Number: 300},
		}},
		&maintenance.RecordBackup{
			Request: testRequest(201), Now: time.Unix(1700000060, 0).UTC(),
			Backup: maintenance.CompletedBackup{Instant: time.Unix(1700000000, 0).UTC(), Directory: "/backup", Number: 300},
		},
		&topology.AddGroups{Groups: []layout.Group{{Purpose: layout.Purpose{Ended: true, AwaitsData: true}}}}, // for the flags of row P
		&verify.CorrectCount{Upload: testUpload(1), Objects: 300},
		&topology.ChangeRepair{Request: testRequest(16), Change: topology.RepairChange{Verb: topology.RepairThrottle, Limit: 64 << 20, Node: testNodeID(1)}},
		&maintenance.RecordDurable{Chunks: []maintenance.DurableChunk{{
			PartRef: objects.PartRef{Upload: testUpload(1), Number: 7, Attempt: layout.NewAttemptID(3, 1000, 9)}, Epoch: 300, Index: 5,
		}}},
		&objects.FreeGarbage{Freed: []objects.FreedGarbage{
			{Since: 70000, Sequence: 9, Upload: testUpload(1), Parts: []objects.FreedPart{{Number: 7, Attempt: layout.NewAttemptID(3, 1000, 9)}}},
			{Since: 70001, Sequence: 10, Upload: testUpload(2)},
		}},
	}...)
}

// The logs of running clusters contain encoded commands, so the encoding must not change. If this test fails, the
// change needs a new command version.
func TestCommandEncodingIsStable(t *testing.T) {
	for _, cmd := range samples() {
		t.Run(fmt.Sprintf("%T", cmd)[len("*catalog."):], func(t *testing.T) {
			enc, err := EncodeCommand(cmd)
			if err != nil {
				t.Fatal(err)
			}
			name := fmt.Sprintf("command-%02d", cmd.CommandKind())
			if enc.Needs > kindSince(cmd.CommandKind()) {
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

// The encoding of rows must not change either, because later binaries read them.
func TestRowEncodingIsStable(t *testing.T) {
	b := newStockedBench(t)
	first, second := b.open(1, "a\x00b"), b.open(2, "c")
	b.must(commitOf(first, testPart(1, 5<<20, b.attempt(1))))
	b.must(commitOf(first, testPart(1, 6<<20, b.attempt(2))))
	b.must(&objects.CompleteUploadCommand{Request: testRequest(90), CompleteUpload: objects.CompleteUpload{UploadRef: first, Parts: []objects.CompletePart{{Number: 1}}}})
	b.must(&objects.AbortUpload{Ref: second})
	b.must(commitOf(b.open(3, "\x00"), testPart(7, 5<<20, b.attempt(3))))
	b.must(&access.CreateUser{Request: testRequest(91), User: access.User{ID: "usr-1", Name: "William", Created: time.Unix(1700000000, 0)}})
	b.must(&access.CreateKey{Request: testRequest(92), Key: access.AccessKey{ID: "QYKEY", User: "usr-1", Sealed: []byte{1, 2}}})
	b.must(&feeds.ChangeSetting{Request: testRequest(93), Bucket: "b", Setting: objects.SettingACL, Document: []byte("{}")})
	b.must(&objects.BindDomain{Request: testRequest(94), Domain: objects.Domain{Name: "img.example.com", Bucket: "b", Type: "normal"}})
	b.must(&topology.ChangeRepair{Request: testRequest(95), Change: topology.RepairChange{Verb: topology.RepairPause, Node: testNodeID(1)}})
	leaves := b.open(4, "d")
	for n := range layout.PartNumber(3) {
		b.must(commitOf(leaves, testPart(9*n, 5<<20, b.attempt(uint64(n)+4))))
	}
	b.must(&objects.CompleteUploadCommand{Request: testRequest(96), CompleteUpload: objects.CompleteUpload{UploadRef: leaves, Parts: []objects.CompletePart{{Number: 9}}}})
	kept := objects.Optional{Checksum: objects.Checksum{Algorithm: checksum.CRC32}, Tags: objects.Tags{"a": "1"}, Owner: "me", DataKey: []byte{1}}
	more := objects.UploadRef{Bucket: "b", Key: "e", ID: testUpload(5)}
	b.must(&objects.CreateUpload{Upload: objects.Upload{UploadRef: more, Optional: kept}})
	summed := testPart(1, 5<<20, b.attempt(9))
	summed.Checksum = objects.Checksum{Algorithm: checksum.CRC32, Sum: []byte{1, 2, 3, 4}}
	b.must(commitOf(more, summed))
	b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "f", ID: testUpload(6), Part: testPart(0, 7, b.attempt(10)), Optional: kept}})
	var got strings.Builder
	err := txn.Scan(b.DB, nil, func(k, v []byte) error {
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

// Encoding must not write to the value. If it does, the race detector fails this test.
func TestConcurrentEncodingIsSafe(t *testing.T) {
	var values []func(*codec.Coder)
	for _, cmd := range samples() {
		values = append(values, cmd.Code)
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
		"too large": func([]byte) []byte { return make([]byte, txn.MaxCommandSize+1) },
	} {
		if cmd, _, err := DecodeCommand(change(bytes.Clone(enc.Command))); err == nil {
			t.Errorf("%s: decoded %+v", name, cmd)
		}
	}
}

func TestOversizedValuesAreInvalid(t *testing.T) {
	long := string(make([]byte, txn.MaxKeySize+1))
	if _, err := EncodeCommand(&objects.AbortUpload{Ref: objects.UploadRef{Key: long}}); err == nil {
		t.Error("a key above the limit was encoded")
	}
	if _, err := EncodeCommand(commitOf(objects.UploadRef{}, objects.Part{Size: -1})); err == nil {
		t.Error("a negative size was encoded")
	}
}

func TestCompleteOfAllPartsFitsAnEntry(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	c := objects.CompleteUpload{UploadRef: objects.UploadRef{Bucket: "b", Key: string(bytes.Repeat([]byte("k"), 1024))}}
	for n := range txn.MaxParts {
		c.Parts = append(c.Parts, objects.CompletePart{Number: layout.PartNumber(n), ETag: &objects.ETag{byte(n)}})
	}
	enc, err := EncodeCommand(&objects.CompleteUploadCommand{CompleteUpload: c})
	if err != nil {
		t.Fatal(err)
	}
	if n := len(txn.EncodeBatch(txn.CommandBatch{Commands: [][]byte{enc.Command}})); n > 512<<10 {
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

func FuzzCommandBatch(f *testing.F) {
	f.Add(txn.EncodeBatch(txn.CommandBatch{Time: 5}))
	f.Add(txn.EncodeBatch(txn.CommandBatch{Time: 1 << 40, Commands: [][]byte{{1}, {}, make([]byte, 300)}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := txn.DecodeBatch(b)
		if err != nil {
			return
		}
		if again := txn.EncodeBatch(p); !bytes.Equal(again, b) {
			t.Fatalf("%x encodes to %x", b, again)
		}
	})
}

// FuzzRows fuzzes the decoders of the rows that are read from Pebble.
func FuzzRows(f *testing.F) {
	f.Add(uint8(0), []byte{})
	decoders := []func() func(*codec.Coder){
		func() func(*codec.Coder) { return new(txn.Meta).Code },
		func() func(*codec.Coder) { return new(objects.UploadRow).Code },
		func() func(*codec.Coder) { return new(objects.DoneRow).Code },
		func() func(*codec.Coder) { return new(objects.Garbage).Code },
		func() func(*codec.Coder) { return new(objects.Object).Code },
		func() func(*codec.Coder) { return new(objects.VersionRow).Code },
		func() func(*codec.Coder) { return new(maintenance.CompletedBackup).Code },
		func() func(*codec.Coder) { return new(maintenance.BackupSchedule).Code },
		func() func(*codec.Coder) { return new(objects.Bucket).Code },
		func() func(*codec.Coder) { return new(objects.UsageRow).Code },
		func() func(*codec.Coder) { return new(objects.Part).Code },
		func() func(*codec.Coder) { return new(objects.Migration).Code },
		func() func(*codec.Coder) { return new(objects.VersionTrace).Code },
		func() func(*codec.Coder) { return new(topology.Member).Code },
		func() func(*codec.Coder) { return new(topology.Drive).Code },
		func() func(*codec.Coder) { return new(txn.Result).Encode },
		func() func(*codec.Coder) { return new(access.User).Code },
		func() func(*codec.Coder) { return new(access.AccessKey).Code },
		func() func(*codec.Coder) { return new(objects.Domain).Code },
		func() func(*codec.Coder) { return new(topology.Event).Code },
		func() func(*codec.Coder) { return new(topology.RepairPolicy).Code },
		func() func(*codec.Coder) { return new(topology.DriveState).Code },
		func() func(*codec.Coder) { return topology.CodeMoves(new(layout.Group)) },
		func() func(*codec.Coder) { return new(objects.FeedRow).Code },
		func() func(*codec.Coder) { return new(objects.EntryRow).Code },
		func() func(*codec.Coder) { return new(feeds.ConsumerRow).Code },
		func() func(*codec.Coder) { return new(objects.Retry).Code },
		func() func(*codec.Coder) {
			g := new(layout.Group)
			return func(c *codec.Coder) { topology.CodeGroup(g, c) }
		},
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
		if key, ok := objects.Unescape(objects.ListingKey("b", a, 7)[len(objects.ListingsPrefix("b")):]); !ok || key != a {
			t.Errorf("unescape(%q) = %q, %v", a, key, ok)
		}
		for _, b := range modelKeys {
			want := bytes.Compare([]byte(a), []byte(b))
			if want == 0 {
				continue
			}
			if got := bytes.Compare(objects.ListingKey("b", a, 1<<60), objects.ListingKey("b", b, 0)); got != want {
				t.Errorf("rows of %q and %q compare as %d, keys as %d", a, b, got, want)
			}
		}
	}
}
