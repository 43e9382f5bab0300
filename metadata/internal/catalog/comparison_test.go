package catalog

import (
	"fmt"
	"testing"
	"time"
)

func comparisonSample() Command {
	return &recordComparison{testRequest(160), "photos", testClock, Comparison{
		Target: "site2", Location: "https://s3.example.com/photos", Started: testClock.Add(time.Hour), Finished: testClock.Add(2 * time.Hour),
		Versions: true, Bytes: true, Equal: 300, Differences: 2, NotCompared: 1,
	}}
}

func TestComparisonsAreLimitedAndEndWithTheirBucket(t *testing.T) {
	b := Bucket{Name: "compared", Created: testClock}
	w, ctx := newTwice(t, b), t.Context()
	stored := func() []Comparison {
		all, err := w.Comparisons(b.Name)
		w.ok(err)
		return all
	}
	w.is(w.RecordComparison(ctx, b, Comparison{Target: "early"}), ErrNotYet)
	w.equal(w.b.rows(rowComparisons), 0)

	w.b.must(&RaiseVersion{To: Version8})
	for i := range maxComparisons + 1 {
		w.ok(w.RecordComparison(ctx, b, Comparison{Target: fmt.Sprint(i)}))
	}
	again := Comparison{Target: "5", Differences: 7, Finished: testClock}
	w.ok(w.RecordComparison(ctx, b, again))
	all := stored()
	w.equal([]any{len(all), all[0], all[len(all)-1].Target}, []any{maxComparisons, again, "1"})
	w.b.mustVerify()

	w.ok(w.DeleteBucket(ctx, b.Name))
	w.ok(w.CreateBucket(ctx, Bucket{Name: b.Name, Created: testClock.Add(time.Second)}))
	w.is(w.RecordComparison(ctx, b, again), ErrBucketNotFound)
	w.equal(len(stored()), 0)
	w.b.mustVerify()
}
