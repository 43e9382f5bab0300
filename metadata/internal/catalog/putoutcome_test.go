package catalog

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestRepeatedPutHasTheSameResultFromASmallRow(t *testing.T) {
	for name, tc := range map[string]struct {
		version txn.Version
		bucket  objects.Bucket
		suspend bool
		small   bool
	}{
		"before version 7": {version: txn.Version6},
		"unversioned":      {version: txn.Version7, small: true},
		"versioned":        {version: txn.Version7, bucket: objects.Bucket{Versioning: objects.VersioningEnabled}, small: true},
		"suspended":        {version: txn.Version7, bucket: objects.Bucket{Versioning: objects.VersioningEnabled}, suspend: true, small: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newStockedBench(t)
			b.must(&RaiseVersion{To: tc.version})
			at := func(cmd txn.Command, after time.Duration) txn.Command {
				if tc.version < txn.Version7 {
					return cmd
				}
				return txn.Clocked(cmd, testClock.Add(after))
			}
			tc.bucket.Name = "c"
			b.must(at(&objects.CreateBucket{Request: testRequest(9), Bucket: tc.bucket}, 0))
			if tc.suspend {
				b.must(at(&objects.ConfigureBucket{Request: testRequest(10), BucketChange: objects.BucketChange{Bucket: "c", Versioning: objects.VersioningSuspended}}, 0))
			}
			put := &objects.PutObjectCommand{PutObject: objects.PutObject{
				Bucket: "c", Key: strings.Repeat("k", 500), ID: testUpload(1), Part: testPart(0, 1, b.attempt(1)),
				Headers: objects.Headers{"content-type": "text/plain"}, Optional: objects.Optional{Tags: objects.Tags{"a": "b"}},
			}}
			first := b.must(at(put, time.Second))
			b.must(at(&objects.DeleteObject{Request: testRequest(11), Bucket: "c", Key: put.Key}, time.Minute))
			if again := b.must(at(put, time.Hour)); !bytes.Equal(again.Payload, first.Payload) {
				t.Errorf("the repeat returned %x, the first %x", again.Payload, first.Payload)
			}
			other := *put
			other.Key = "other"
			if err := b.apply(at(&other, time.Hour))[0].Err(); !errors.Is(err, txn.ErrInvalid) {
				t.Errorf("another PUT with the same ID: %v, want ErrInvalid", err)
			}
			row, closer, err := b.DB.Get(objects.DoneKey(put.ID))
			if err != nil {
				t.Fatal(err)
			}
			defer closer.Close()
			if small := len(row) <= 40; small != tc.small {
				t.Errorf("the row has %d bytes", len(row))
			}
		})
	}
}
