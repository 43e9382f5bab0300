package transfer

import (
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

const (
	// MaxComparisons is the maximum number of targets for which a bucket keeps a Comparison.
	MaxComparisons = 32
	maxLocation    = 512 // bytes; a longer Location is truncated
)

// Comparison is the result of comparing a whole bucket with a bucket in another object store, as "partctl bucket
// verify" does. Target is the name under which that remote bucket is configured.
type Comparison struct {
	Target            string
	Location          string // the target's URL and bucket at the time of the comparison
	Started, Finished time.Time
	Versions          bool // all versions were compared, not only current objects
	Bytes             bool // the data was compared too, not only the metadata

	Equal, Differences, NotCompared int64
}

func (x *Comparison) Code(c *codec.Coder) {
	c.String(&x.Target, access.MaxAccessNameSize)
	c.String(&x.Location, maxLocation)
	c.Time(&x.Started)
	c.Time(&x.Finished)
	c.Bool(&x.Versions)
	c.Bool(&x.Bytes)
	c.Size(&x.Equal)
	c.Size(&x.Differences)
	c.Size(&x.NotCompared)
}

// Comparisons is the stored list of a bucket's results. It has the latest result for each target, with the most
// recent first.
type Comparisons []Comparison

func (l *Comparisons) Code(c *codec.Coder) {
	codec.List(c, (*[]Comparison)(l), MaxComparisons, (*Comparison).Code)
}

func comparisonsKey(bucket string) []byte { return txn.RowKey(txn.RowComparisons, []byte(bucket)) }

type RecordComparison struct {
	Request layout.RequestID
	Bucket  string
	Created time.Time // the bucket's creation time; detects a bucket that was re-created during the comparison
	Comparison
}

func (*RecordComparison) CommandKind() txn.Kind { return txn.KindRecordComparison }
func (x *RecordComparison) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	c.Time(&x.Created)
	x.Comparison.Code(c)
}

func (x *RecordComparison) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version8, x.Request, func() (txn.Result, error) {
		var b objects.Bucket
		if found, err := m.Get(txn.BucketKey(x.Bucket), b.Code); err != nil || !found || !b.Created.Equal(x.Created) {
			return txn.Refuse(txn.ErrBucketNotFound), err
		}
		var all Comparisons
		if _, err := m.Get(comparisonsKey(x.Bucket), all.Code); err != nil {
			return txn.Result{}, err
		}
		all = slices.DeleteFunc(all, func(c Comparison) bool { return c.Target == x.Target })
		all = slices.Insert(all[:min(len(all), MaxComparisons-1)], 0, x.Comparison)
		return txn.Result{}, m.Put(comparisonsKey(x.Bucket), all.Code)
	})
}

func ForgetComparisons(m *objects.Machine, bucket string) error {
	if m.Meta.Version() < txn.Version8 {
		return nil
	}
	return m.Delete(comparisonsKey(bucket))
}

// RecordComparison stores c as the result for the bucket b and c.Target, replacing any earlier one. It needs
// cluster version 8. It returns ErrBucketNotFound if b has been deleted, even if another bucket has its name now.
func (r *Catalog) RecordComparison(ctx context.Context, b objects.Bucket, c Comparison) error {
	c.Location = objects.Clip(c.Location, maxLocation)
	err := r.db.Do(ctx, &RecordComparison{layout.NewRequestID(), b.Name, b.Created, c})
	if err == nil {
		_ = r.db.Replica.Sync(ctx) // best effort: make the result visible to Comparisons on this node
	}
	return err
}

// Comparisons returns the last result for each target of a bucket, the most recent first. It reads this node's
// copy of the registry, which may lag.
func (r *Catalog) Comparisons(bucket string) ([]Comparison, error) {
	var all Comparisons
	err := r.db.ReadLocal(func(rows pebble.Reader) error {
		_, err := txn.GetRow(rows, comparisonsKey(bucket), all.Code)
		return err
	})
	return all, err
}
