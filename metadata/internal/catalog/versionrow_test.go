package catalog

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// versionSamples are the commands, and the fields of older commands, that versions, locks and migrations added.
func versionSamples() []Command {
	from := seenObject{Bucket: "photos", Key: "k", Digest: [16]byte{4, 5}}
	id := newVersionID(1<<50, testRequest(7))
	lock := Lock{Retention: Retention{Compliance, testClock}, Hold: HoldOn}
	bucket := Bucket{
		Name: "photos", Owner: "usr-1", Created: testClock, Versioning: VersioningEnabled, ObjectLock: true,
		DefaultRetention: DefaultRetention{Mode: Governance, Days: 300}, Quota: Quota{Bytes: 1 << 40, Objects: 300},
	}
	return append(migrationSamples(), []Command{
		&createBucket{testRequest(30), bucket},
		&putObject{PutObject{Bucket: "photos", Key: "k", ID: testUpload(2), Part: testPart(0, 0, [16]byte{1}), Optional: Optional{Lock: lock}}},
		&configureBucket{testRequest(31), BucketChange{"photos", VersioningEnabled, true, &bucket.DefaultRetention, &bucket.Quota}},
		&deleteVersions{testRequest(32), "photos", true, []versionDelete{{"k", id, &from.Digest, DeleteIfNoncurrent}, {Key: "ü"}}, false},
		&changeVersion{testRequest(33), from, id, &Tags{"team": "ü"}, new(true), &lock.Retention, HoldOff, true},
		&copyObject{Request: testRequest(34), From: from, SourceID: id, Bucket: "copies", Key: "ü", Modified: testClock},
	}...)
}

func TestVersionCommandsNeedVersion7(t *testing.T) {
	for _, cmd := range append(versionSamples(), Clocked(&TakeDigest{}, testClock)) {
		enc, err := EncodeCommand(cmd)
		_, decoded, err2 := DecodeCommand(enc.Command)
		if err != nil || err2 != nil || enc.Needs != Version7 || decoded != Version7 {
			t.Errorf("%T needs %d, decoded %d: %v, %v", cmd, enc.Needs, decoded, err, err2)
		}
	}
}

func TestClockEncodingIsStable(t *testing.T) {
	got := hex.EncodeToString(mustEncode(t, Clocked(&RaiseVersion{To: Version7, Members: 1}, time.UnixMicro(0x0102030405))))
	if want := "02" + "57" + "0000000102030405" + "0701"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestVersionRowEncodingIsStable(t *testing.T) {
	w := newTwice(t)
	w.put("b", "k\x00", 1)
	w.ok(w.ConfigureBucket(t.Context(), BucketChange{"b", VersioningEnabled, true, &DefaultRetention{Mode: Compliance, Years: 1}, &Quota{Objects: 9}}))
	w.pass(time.Second)
	w.put("b", "k\x00", 2)
	w.put("b", "other", 3)
	w.b.must(&deleteObject{Request: testRequest(99), Bucket: "b", Key: "k\x00"})
	var got strings.Builder
	for _, kind := range []byte{rowUsage, rowMarker, rowBucket, rowVersionID, rowObject, rowVersion} {
		w.ok(scan(w.b.db, []byte{kind}, func(k, v []byte) error {
			fmt.Fprintf(&got, "%q\n  %x\n", k, v)
			return nil
		}))
	}
	path := filepath.Join("testdata", "rows-versions.golden")
	if *update {
		w.ok(os.WriteFile(path, []byte(got.String()), 0o644))
	}
	want, err := os.ReadFile(path)
	w.ok(err)
	w.equal(got.String(), string(want))
}
