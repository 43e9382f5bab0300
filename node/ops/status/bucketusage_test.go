package status

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/manage"
)

func quotaAt(bucket string, percent int64) admin.QuotaStatus {
	return admin.QuotaStatus{QuotaSubject: admin.QuotaSubject{Bucket: bucket}, Limit: admin.Quota{Bytes: 100, Objects: 1000}, UsedBytes: percent}
}

func TestQuotaWarningsDoNotRepeat(t *testing.T) {
	var warnedAt []int64
	warned := quotaWarnings{}
	for _, percent := range []int64{79, 80, 100, 75, 81, 69, 75, 85, 86, 87} {
		warned = warned.update([]admin.QuotaStatus{quotaAt("b", percent)}, func(q admin.QuotaStatus) bool {
			warnedAt = append(warnedAt, q.UsedBytes)
			return q.UsedBytes != 85 // at 85%, simulate a failure to record the event
		})
	}
	if want := []int64{80, 85, 86}; !slices.Equal(warnedAt, want) {
		t.Errorf("warnings at %v percent, want %v", warnedAt, want)
	}
}

func TestANewLeaderDoesNotRepeatQuotaWarnings(t *testing.T) {
	events := []metadata.Event{
		{Kind: metadata.EventQuota, Subject: quotaLabel(quotaAt("still", 80))},
		{Kind: metadata.EventQuota, Subject: quotaLabel(quotaAt("freed", 80))},
	}
	warned := recordedWarnings([]admin.QuotaStatus{quotaAt("still", 90), quotaAt("freed", 75), quotaAt("new", 90)}, events)
	if len(warned) != 1 || !warned[admin.QuotaSubject{Bucket: "still"}] {
		t.Errorf("warned of %v, want only the bucket that is still nearly full", warned)
	}
}

func TestUsageMetricsAreBounded(t *testing.T) {
	n, r := &Cluster{}, &usageReport{Usage: manage.Usage{Buckets: map[string]metadata.Usage{}}}
	for i := range 2 * maxQuotaMetrics {
		r.Quotas = append(r.Quotas, quotaAt(fmt.Sprint(i), 1))
		r.Buckets[fmt.Sprint(i)] = metadata.Usage{NoncurrentBytes: int64(i)}
	}
	if r.largest = largestBuckets(r.Buckets); r.largest[0] != fmt.Sprint(2*maxQuotaMetrics-1) {
		t.Errorf("bucket %s counts as the largest", r.largest[0])
	}
	n.bucketUsage.Store(r)
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(usageGauges{n})
	families, err := registry.Gather()
	series := 0
	for _, f := range families {
		series += len(f.GetMetric())
	}
	if want := 4*maxQuotaMetrics + 6*maxBucketMetrics + 6; err != nil || series != want {
		t.Errorf("%d series, %v; want %d", series, err, want)
	}
}
