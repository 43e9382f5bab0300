package catalog

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestRepeatedPutHasTheSameResultFromASmallRow(t *testing.T) {
	for name, tc := range map[string]struct {
		version Version
		bucket  Bucket
		suspend bool
		small   bool
	}{
		"before version 7": {version: Version6},
		"unversioned":      {version: Version7, small: true},
		"versioned":        {version: Version7, bucket: Bucket{Versioning: VersioningEnabled}, small: true},
		"suspended":        {version: Version7, bucket: Bucket{Versioning: VersioningEnabled}, suspend: true, small: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newStockedBench(t)
			b.must(&RaiseVersion{To: tc.version})
			at := func(cmd Command, after time.Duration) Command {
				if tc.version < Version7 {
					return cmd
				}
				return Clocked(cmd, testClock.Add(after))
			}
			tc.bucket.Name = "c"
			b.must(at(&createBucket{Request: testRequest(9), Bucket: tc.bucket}, 0))
			if tc.suspend {
				b.must(at(&configureBucket{testRequest(10), BucketChange{Bucket: "c", Versioning: VersioningSuspended}}, 0))
			}
			put := &putObject{PutObject{
				Bucket: "c", Key: strings.Repeat("k", 500), ID: testUpload(1), Part: testPart(0, 1, b.attempt(1)),
				Headers: Headers{"content-type": "text/plain"}, Optional: Optional{Tags: Tags{"a": "b"}},
			}}
			first := b.must(at(put, time.Second))
			b.must(at(&deleteObject{testRequest(11), "c", put.Key}, time.Minute))
			if again := b.must(at(put, time.Hour)); !bytes.Equal(again.Payload, first.Payload) {
				t.Errorf("the repeat returned %x, the first %x", again.Payload, first.Payload)
			}
			other := *put
			other.Key = "other"
			if err := b.apply(at(&other, time.Hour))[0].Err(); !errors.Is(err, ErrInvalid) {
				t.Errorf("another PUT with the same ID: %v, want ErrInvalid", err)
			}
			row, closer, err := b.db.Get(doneKey(put.ID))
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
