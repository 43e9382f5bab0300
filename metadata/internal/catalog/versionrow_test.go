package catalog

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// versionSamples returns the commands that were added for versions, locks and migrations, and older commands with
// the fields that those features added.
func versionSamples() []txn.Command {
	from := objects.SeenObject{Bucket: "photos", Key: "k", Digest: [16]byte{4, 5}}
	id := objects.NewVersionID(1<<50, testRequest(7))
	lock := objects.Lock{Retention: txn.Retention{Mode: txn.Compliance, Until: testClock}, Hold: objects.HoldOn}
	bucket := objects.Bucket{
		Name: "photos", Owner: "usr-1", Created: testClock, Versioning: objects.VersioningEnabled, ObjectLock: true,
		DefaultRetention: objects.DefaultRetention{Mode: txn.Governance, Days: 300}, Quota: objects.Quota{Bytes: 1 << 40, Objects: 300},
	}
	return append(migrationSamples(), []txn.Command{
		&objects.CreateBucket{Request: testRequest(30), Bucket: bucket},
		&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "photos", Key: "k", ID: testUpload(2), Part: testPart(0, 0, [16]byte{1}), Optional: objects.Optional{Lock: lock}}},
		&objects.ConfigureBucket{Request: testRequest(31), BucketChange: objects.BucketChange{Bucket: "photos", Versioning: objects.VersioningEnabled, EnableLock: true, DefaultRetention: &bucket.DefaultRetention, Quota: &bucket.Quota}},
		&objects.DeleteVersions{Request: testRequest(32), Bucket: "photos", Bypass: true, List: []objects.VersionDeleteEntry{{Key: "k", ID: id, Seen: &from.Digest, When: objects.DeleteIfNoncurrent}, {Key: "ü"}}, Retained: false},
		&objects.ChangeVersion{Request: testRequest(33), From: from, ID: id, Tags: &objects.Tags{"team": "ü"}, PublicRead: new(true), Retention: &lock.Retention, Hold: objects.HoldOff, Bypass: true},
		&objects.CopyObjectCommand{Request: testRequest(34), From: from, SourceID: id, Bucket: "copies", Key: "ü", Modified: testClock},
	}...)
}

func TestVersionCommandsNeedVersion7(t *testing.T) {
	for _, cmd := range append(versionSamples(), txn.Clocked(&TakeDigest{}, testClock)) {
		enc, err := EncodeCommand(cmd)
		_, decoded, err2 := DecodeCommand(enc.Command)
		if err != nil || err2 != nil || enc.Needs != txn.Version7 || decoded != txn.Version7 {
			t.Errorf("%T needs %d, decoded %d: %v, %v", cmd, enc.Needs, decoded, err, err2)
		}
	}
}

func TestClockEncodingIsStable(t *testing.T) {
	got := hex.EncodeToString(mustEncode(t, txn.Clocked(&RaiseVersion{To: txn.Version7, Members: 1}, time.UnixMicro(0x0102030405))))
	if want := "02" + "57" + "0000000102030405" + "0701"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestVersionRowEncodingIsStable(t *testing.T) {
	w := newTwice(t)
	w.put("b", "k\x00", 1)
	w.ok(w.ConfigureBucket(t.Context(), objects.BucketChange{Bucket: "b", Versioning: objects.VersioningEnabled, EnableLock: true, DefaultRetention: &objects.DefaultRetention{Mode: txn.Compliance, Years: 1}, Quota: &objects.Quota{Objects: 9}}))
	w.pass(time.Second)
	w.put("b", "k\x00", 2)
	w.put("b", "other", 3)
	w.b.must(&objects.DeleteObject{Request: testRequest(99), Bucket: "b", Key: "k\x00"})
	var got strings.Builder
	for _, kind := range []byte{txn.RowUsage, txn.RowMarker, txn.RowBucket, txn.RowVersionID, txn.RowObject, txn.RowVersion} {
		w.ok(txn.Scan(w.b.DB, []byte{kind}, func(k, v []byte) error {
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
