package status

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/events"
	"github.com/partstore/partstore/node/ops/manage"
)

const (
	quotaWarnAt  = 0.8 // fraction of a quota at which a warning event is recorded
	quotaRearmAt = 0.7 // after a warning, usage must fall below this fraction of the quota before another warning is recorded

	// maxQuotaMetrics limits the number of Prometheus series: only this many quotas are exported, the fullest
	// first.
	maxQuotaMetrics = 250
	// maxBucketMetrics limits the per-bucket series in the same way: only the largest buckets are exported.
	maxBucketMetrics = 100
)

// usageReport is the usage of buckets and quotas that WatchUsage last read. usageGauges exports it.
type usageReport struct {
	manage.Usage
	largest []string // names of the buckets that have their own metrics
}

// WatchUsage runs until ctx ends. While this node is the leader, it periodically reads the usage of all buckets
// and quotas for the metrics, and records a warning event for each quota that has become nearly full.
func (cl *Cluster) WatchUsage(ctx context.Context) error {
	// warned holds the quotas that already have a warning. It is nil until this node has become the leader and has
	// loaded the earlier warnings from the registry's events.
	var warned quotaWarnings
	// The registry keeps a limited number of events, and evicts the oldest. budget limits the warnings per hour,
	// so that clients cannot evict other events by causing many warnings.
	var budget events.HourlyQuota
	reset := func() {
		warned = nil
		cl.bucketUsage.Store(nil)
	}
	every := tunable.Fraction(cl.open.OutGrace, 8, findingsInterval)
	return tunable.EveryWhileLeading(ctx, cl.open.Registry.Leads, every, reset, func(ctx context.Context) {
		r, err := cl.open.Manager.ReadUsage(ctx)
		if err != nil {
			cl.cfg.Logger.Debug("cannot read the usage of buckets", "err", err)
			return
		}
		slices.SortStableFunc(r.Quotas, func(a, b admin.QuotaStatus) int { return cmp.Compare(b.Fraction(), a.Fraction()) })
		cl.bucketUsage.Store(&usageReport{r, largestBuckets(r.Buckets)})
		if warned == nil {
			events, _, err := cl.open.Registry.Events(metadata.MaxEvents)
			if err != nil {
				cl.cfg.Logger.Debug("cannot read the events", "err", err)
				return
			}
			warned = recordedWarnings(r.Quotas, events)
		}
		warned = warned.update(r.Quotas, func(q admin.QuotaStatus) bool {
			if !budget.Take() {
				return false
			}
			cl.open.Events.RecordAt(slog.LevelWarn, metadata.Event{Kind: metadata.EventQuota, Subject: quotaLabel(q), Reason: quotaWarning(q)})
			return true
		})
	})
}

// largestBuckets returns the names of the maxBucketMetrics buckets with the most bytes.
func largestBuckets(usages map[string]metadata.Usage) []string {
	size := func(name string) int64 {
		u := usages[name]
		return u.Bytes + u.NoncurrentBytes + u.UploadBytes
	}
	names := slices.SortedFunc(maps.Keys(usages), func(a, b string) int { return cmp.Or(cmp.Compare(size(b), size(a)), cmp.Compare(a, b)) })
	return names[:min(len(names), maxBucketMetrics)]
}

// quotaWarnings is the set of quotas that have been warned about, and whose usage has not fallen below
// quotaRearmAt since.
type quotaWarnings map[admin.QuotaSubject]bool

// recordedWarnings returns the quotas that are nearly full and already have a warning in events. A new leader uses
// it to avoid repeating the warnings of the previous leader.
func recordedWarnings(quotas []admin.QuotaStatus, events []metadata.Event) quotaWarnings {
	subjects := map[string]bool{}
	for _, e := range events {
		if e.Kind == metadata.EventQuota {
			subjects[e.Subject] = true
		}
	}
	warned := quotaWarnings{}
	for _, q := range quotas {
		if q.Fraction() >= quotaWarnAt && subjects[quotaLabel(q)] {
			warned[q.QuotaSubject] = true
		}
	}
	return warned
}

// update calls the function `warn` for each quota that is nearly full and not in w. It returns the set that
// replaces w. That set contains the quotas for which warn returned true, and the quotas in w whose usage is still
// at least quotaRearmAt. If warn returns false, the next update therefore calls warn for that quota again.
func (w quotaWarnings) update(quotas []admin.QuotaStatus, warn func(admin.QuotaStatus) bool) quotaWarnings {
	next := quotaWarnings{}
	for _, q := range quotas {
		if f := q.Fraction(); w[q.QuotaSubject] && f >= quotaRearmAt || f >= quotaWarnAt && warn(q) {
			next[q.QuotaSubject] = true
		}
	}
	return next
}

func quotaLabel(q admin.QuotaStatus) string { return fmt.Sprintf("%s %q", q.Kind(), q.Name()) }

func quotaWarning(q admin.QuotaStatus) string {
	var figures []string
	if q.Limit.Bytes > 0 {
		figures = append(figures, fmt.Sprintf("%d of %d bytes", q.UsedBytes, q.Limit.Bytes))
	}
	if q.Limit.Objects > 0 {
		figures = append(figures, fmt.Sprintf("%d of %d objects", q.UsedObjects, q.Limit.Objects))
	}
	if used, limit := q.Records(); float64(used) >= quotaWarnAt*float64(limit) {
		figures = append(figures, fmt.Sprintf("%d of %d metadata records", used, limit))
	}
	return quotaLabel(q) + " uses " + q.Percent() + " of its quota: " + strings.Join(figures, ", ")
}

// usageGauges is a prometheus.Collector for the usage of buckets and quotas. It exports nothing unless this node
// is the leader.
type usageGauges struct{ cluster *Cluster }

var (
	usageBytesDesc = prometheus.NewDesc("partstore_usage_bytes",
		"Logical size of all buckets: current objects, noncurrent versions, and parts of open uploads. Exported by the leader; up to 10 seconds old.", []string{"of"}, nil)
	usageObjectsDesc = prometheus.NewDesc("partstore_usage_objects",
		"Current objects, noncurrent versions and delete markers in all buckets. Exported by the leader; up to 10 seconds old.", []string{"of"}, nil)

	bucketBytesDesc = prometheus.NewDesc("partstore_bucket_usage_bytes",
		"Like partstore_usage_bytes, for each of the 100 largest buckets.", []string{"bucket", "of"}, nil)
	bucketObjectsDesc = prometheus.NewDesc("partstore_bucket_usage_objects",
		"Like partstore_usage_objects, for each of the 100 largest buckets.", []string{"bucket", "of"}, nil)

	quotaLabels        = []string{"kind", "name"}
	quotaUsedBytesDesc = prometheus.NewDesc("partstore_quota_used_bytes",
		"Bytes that count toward the quota of a bucket or user.", quotaLabels, nil)
	quotaUsedObjectsDesc = prometheus.NewDesc("partstore_quota_used_objects",
		"Object versions that count toward the quota of a bucket or user.", quotaLabels, nil)
	quotaLimitBytesDesc = prometheus.NewDesc("partstore_quota_limit_bytes",
		"Byte limit of a bucket or user; absent if there is none.", quotaLabels, nil)
	quotaLimitObjectsDesc = prometheus.NewDesc("partstore_quota_limit_objects",
		"Object limit of a bucket or user; absent if there is none.", quotaLabels, nil)
)

func (usageGauges) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		usageBytesDesc, usageObjectsDesc, bucketBytesDesc, bucketObjectsDesc,
		quotaUsedBytesDesc, quotaUsedObjectsDesc, quotaLimitBytesDesc, quotaLimitObjectsDesc,
	} {
		ch <- d
	}
}

func (g usageGauges) Collect(ch chan<- prometheus.Metric) {
	r := g.cluster.bucketUsage.Load()
	if r == nil {
		return
	}
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	export := func(total, perBucket *prometheus.Desc, of string, field func(metadata.Usage) int64) {
		sum := 0.0
		for _, u := range r.Buckets {
			sum += float64(field(u))
		}
		gauge(total, sum, of)
		for _, name := range r.largest {
			gauge(perBucket, float64(field(r.Buckets[name])), strings.ToValidUTF8(name, "?"), of)
		}
	}
	export(usageBytesDesc, bucketBytesDesc, "current", func(u metadata.Usage) int64 { return u.Bytes })
	export(usageBytesDesc, bucketBytesDesc, "noncurrent", func(u metadata.Usage) int64 { return u.NoncurrentBytes })
	export(usageBytesDesc, bucketBytesDesc, "uploads", func(u metadata.Usage) int64 { return u.UploadBytes })
	export(usageObjectsDesc, bucketObjectsDesc, "current", func(u metadata.Usage) int64 { return u.Objects })
	export(usageObjectsDesc, bucketObjectsDesc, "noncurrent", func(u metadata.Usage) int64 { return u.NoncurrentObjects })
	export(usageObjectsDesc, bucketObjectsDesc, "delete_markers", func(u metadata.Usage) int64 { return u.DeleteMarkers })
	for _, q := range r.Quotas[:min(len(r.Quotas), maxQuotaMetrics)] {
		labels := []string{q.Kind(), strings.ToValidUTF8(q.Name(), "?")}
		gauge(quotaUsedBytesDesc, float64(q.UsedBytes), labels...)
		gauge(quotaUsedObjectsDesc, float64(q.UsedObjects), labels...)
		if q.Limit.Bytes > 0 {
			gauge(quotaLimitBytesDesc, float64(q.Limit.Bytes), labels...)
		}
		if q.Limit.Objects > 0 {
			gauge(quotaLimitObjectsDesc, float64(q.Limit.Objects), labels...)
		}
	}
}
