package catalog

import (
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

const (
	// maxComparisons is the number of targets for which a bucket keeps a result.
	maxComparisons = 32
	maxLocation    = 512 // bytes; a longer one is cut
)

// Comparison is the result of comparing a whole bucket with the bucket of a target.
type Comparison struct {
	Target            string
	Location          string // the target's URL and bucket at that time
	Started, Finished time.Time
	Versions          bool // all versions were compared, not only current objects
	Bytes             bool // all data was read

	Equal, Differences, NotCompared int64
}

func (x *Comparison) code(c *codec.Coder) {
	c.String(&x.Target, MaxAccessNameSize)
	c.String(&x.Location, maxLocation)
	c.Time(&x.Started)
	c.Time(&x.Finished)
	c.Bool(&x.Versions)
	c.Bool(&x.Bytes)
	c.Size(&x.Equal)
	c.Size(&x.Differences)
	c.Size(&x.NotCompared)
}

// comparisons is the row of a bucket: one result for each target, the most recent first.
type comparisons []Comparison

func (l *comparisons) code(c *codec.Coder) {
	codec.List(c, (*[]Comparison)(l), maxComparisons, (*Comparison).code)
}

func comparisonsKey(bucket string) []byte { return rowKey(rowComparisons, []byte(bucket)) }

type recordComparison struct {
	Request layout.RequestID
	Bucket  string
	Created time.Time // of the bucket, which may have been replaced during the comparison
	Comparison
}

func (*recordComparison) kind() commandKind { return kindRecordComparison }
func (x *recordComparison) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	c.Time(&x.Created)
	x.Comparison.code(c)
}

func (x *recordComparison) apply(m *Machine) (Result, error) {
	return m.onceSince(Version8, x.Request, func() (Result, error) {
		var b Bucket
		if found, err := m.get(bucketKey(x.Bucket), b.code); err != nil || !found || !b.Created.Equal(x.Created) {
			return refuse(ErrBucketNotFound), err
		}
		var all comparisons
		if _, err := m.get(comparisonsKey(x.Bucket), all.code); err != nil {
			return Result{}, err
		}
		all = slices.DeleteFunc(all, func(c Comparison) bool { return c.Target == x.Target })
		all = slices.Insert(all[:min(len(all), maxComparisons-1)], 0, x.Comparison)
		return Result{}, m.put(comparisonsKey(x.Bucket), all.code)
	})
}

func (m *Machine) forgetComparisons(bucket string) error {
	if m.meta.version() < Version8 {
		return nil
	}
	return m.delete(comparisonsKey(bucket))
}

// comparisonsRow checks a row Z.
func (k *rowCheck) comparisonsRow(key, value []byte) error {
	k.compared = append(k.compared, string(key))
	return codec.Decode(value, new(comparisons).code)
}

func (k *rowCheck) finishComparisons() {
	for _, bucket := range k.compared {
		if !k.buckets[bucket] {
			k.problem("bucket %q has comparison results but does not exist", bucket)
		}
	}
}

// RecordComparison replaces the result for a bucket and a target. It needs Version8, and returns
// ErrBucketNotFound if b has been deleted, even if another bucket has its name now.
func (r *Catalog) RecordComparison(ctx context.Context, b Bucket, c Comparison) error {
	c.Location = clip(c.Location, maxLocation)
	err := r.do(ctx, &recordComparison{layout.NewRequestID(), b.Name, b.Created, c})
	if err == nil {
		_ = r.replica.Sync(ctx) // so that Comparisons on this node has it
	}
	return err
}

// Comparisons returns the last result for each target of a bucket, the most recent first. It reads
// this node's copy, which may lag.
func (r *Catalog) Comparisons(bucket string) ([]Comparison, error) {
	var all comparisons
	err := r.asTheyAre(func(rows pebble.Reader) error {
		_, err := getRow(rows, comparisonsKey(bucket), all.code)
		return err
	})
	return all, err
}
