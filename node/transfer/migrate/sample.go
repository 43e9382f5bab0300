package migrate

import (
	"bytes"
	"context"
	"crypto/md5"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// Limits of the sample that the start of a migration reads.
const (
	sampleCount   = 8
	sampleSize    = 8 << 20 // of each object
	sampleTimeout = 5 * time.Second
)

// sampleETags reads a few of the versions, and returns a warning if their ETags are not their MD5s,
// unless the source detects damage itself.
func sampleETags(ctx context.Context, from source.Bucket, versions []metadata.SourceVersion) []string {
	versions = slices.DeleteFunc(slices.Clone(versions), func(v metadata.SourceVersion) bool {
		stub := stubOf(v)
		return v.Size == 0 || etagMD5(stub) != nil && (v.Size > sampleSize || source.PartCount(stub) > 1)
	})
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	from.Urgent = true
	var reads sync.WaitGroup
	var checked, other atomic.Int64
	n := min(len(versions), sampleCount)
	for i := range n {
		reads.Go(func() {
			stub := stubOf(versions[i*len(versions)/n])
			if is, err := etagIsMD5(ctx, from, stub); err == nil {
				if checked.Add(1); !is && !from.DetectsDamage(ctx, stub) {
					other.Add(1)
				}
			}
		})
	}
	reads.Wait()
	switch {
	case other.Load() > 0:
		return []string{fmt.Sprintf("%sthe ETags of %d of %d sampled objects are not the MD5 of their data. Such objects are read twice unless "+
			"they have a checksum, and damage that they already have at the source cannot be detected", warningPrefix, other.Load(), checked.Load())}
	case n > 0 && checked.Load() == 0:
		return []string{fmt.Sprintf("%snone of %d sampled objects could be read within %v", warningPrefix, n, sampleTimeout)}
	}
	return nil
}

// etagIsMD5 is for an object with one part.
func etagIsMD5(ctx context.Context, from source.Bucket, stub metadata.Object) (bool, error) {
	want := etagMD5(stub)
	if want == nil {
		return false, nil
	}
	p, err := readPiece(ctx, from, stub, object.Span{Length: stub.Size})
	if source.PartCount(stub) == 1 {
		p.md5 = md5.Sum(p.md5[:])
	}
	return bytes.Equal(p.md5[:], want), err
}
