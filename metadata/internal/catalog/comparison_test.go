package catalog

import (
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func comparisonSample() txn.Command {
	return &transfer.RecordComparison{Request: testRequest(160), Bucket: "photos", Created: testClock, Comparison: transfer.Comparison{
		Target: "site2", Location: "https://s3.example.com/photos", Started: testClock.Add(time.Hour), Finished: testClock.Add(2 * time.Hour),
		Versions: true, Bytes: true, Equal: 300, Differences: 2, NotCompared: 1,
	}}
}

func TestComparisonsAreLimitedAndEndWithTheirBucket(t *testing.T) {
	b := objects.Bucket{Name: "compared", Created: testClock}
	w, ctx := newTwice(t, b), t.Context()
	stored := func() []transfer.Comparison {
		all, err := w.Comparisons(b.Name)
		w.ok(err)
		return all
	}
	w.is(w.RecordComparison(ctx, b, transfer.Comparison{Target: "early"}), txn.ErrNotYet)
	w.equal(w.b.rows(txn.RowComparisons), 0)

	w.b.must(&RaiseVersion{To: txn.Version8})
	for i := range transfer.MaxComparisons + 1 {
		w.ok(w.RecordComparison(ctx, b, transfer.Comparison{Target: fmt.Sprint(i)}))
	}
	again := transfer.Comparison{Target: "5", Differences: 7, Finished: testClock}
	w.ok(w.RecordComparison(ctx, b, again))
	all := stored()
	w.equal([]any{len(all), all[0], all[len(all)-1].Target}, []any{transfer.MaxComparisons, again, "1"})
	w.b.mustVerify()

	w.ok(w.DeleteBucket(ctx, b.Name))
	w.ok(w.CreateBucket(ctx, objects.Bucket{Name: b.Name, Created: testClock.Add(time.Second)}))
	w.is(w.RecordComparison(ctx, b, again), txn.ErrBucketNotFound)
	w.equal(len(stored()), 0)
	w.b.mustVerify()
}
