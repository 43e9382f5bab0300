package status

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/manage"
)

// maxConsumerMetrics is the maximum number of feed consumers that have metrics. It limits the number of Prometheus
// series.
const maxConsumerMetrics = 100

// feedGauges is a prometheus.Collector for the change feeds. A feed lists the undelivered changes of a bucket, and
// a consumer delivers them to one notification or replication target.
//
// Every node computes the gauges from its own copy of the registry, without asking the consumers. A consumer that
// is stuck or not running therefore shows up as growing lag.
type feedGauges struct{ manager *manage.Operator }

var (
	consumerLabels = []string{"bucket", "kind", "target"}

	feedLagDesc = prometheus.NewDesc("partstore_feed_lag_seconds",
		"Age of the oldest change of a bucket that is not delivered to a target; 0 if none is waiting.", consumerLabels, nil)
	feedBacklogDesc = prometheus.NewDesc("partstore_feed_backlog_changes",
		"Changes of a bucket that wait for a target, including keys that replication has set aside.", consumerLabels, nil)
	feedBacklogBytesDesc = prometheus.NewDesc("partstore_feed_backlog_bytes",
		"Size of the changes that wait for a target. It counts toward feed_bucket_limit, and excludes object data.", consumerLabels, nil)
	feedFailedDesc = prometheus.NewDesc("partstore_feed_failed_keys",
		"Keys whose replication to a target has failed and is being retried.", consumerLabels, nil)
	feedLostDesc = prometheus.NewDesc("partstore_feed_lost_total",
		"Notifications that were dropped because the feed was full or the target kept rejecting them. Survives restarts.", consumerLabels, nil)
	feedBytesDesc = prometheus.NewDesc("partstore_feed_bytes",
		"Size of all change feeds in the registry. It counts toward feed_total_limit.", nil, nil)
)

func (feedGauges) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{feedLagDesc, feedBacklogDesc, feedBacklogBytesDesc, feedFailedDesc, feedLostDesc, feedBytesDesc} {
		ch <- d
	}
}

func (g feedGauges) Collect(ch chan<- prometheus.Metric) {
	s, err := g.manager.FeedStatus(context.Background())
	if err != nil {
		return
	}
	ch <- prometheus.MustNewConstMetric(feedBytesDesc, prometheus.GaugeValue, float64(s.Bytes))
	for _, c := range exportedConsumers(s.Consumers) {
		export := func(d *prometheus.Desc, kind prometheus.ValueType, value float64) {
			ch <- prometheus.MustNewConstMetric(d, kind, value, strings.ToValidUTF8(c.Bucket, "?"), c.Kind, c.Target)
		}
		export(feedLagDesc, prometheus.GaugeValue, c.LagSeconds)
		export(feedBacklogDesc, prometheus.GaugeValue, float64(c.Backlog))
		export(feedBacklogBytesDesc, prometheus.GaugeValue, float64(c.BacklogBytes))
		export(feedFailedDesc, prometheus.GaugeValue, float64(c.Failed))
		export(feedLostDesc, prometheus.CounterValue, float64(c.Lost))
	}
}

// exportedConsumers returns up to maxConsumerMetrics consumers, those with the most lag first. A consumer's lag is
// the age of its oldest undelivered change.
//
// If a bucket was deleted and created again with the same name, the consumers of both buckets have the same
// labels. Prometheus rejects duplicate series, so such consumers are merged.
func exportedConsumers(all []admin.FeedConsumer) (merged []admin.FeedConsumer) {
	index := map[[3]string]int{}
	for _, c := range all {
		labels := [3]string{c.Bucket, c.Kind, c.Target}
		i, seen := index[labels]
		if !seen {
			index[labels], merged = len(merged), append(merged, c)
			continue
		}
		m := &merged[i]
		m.LagSeconds, m.Backlog, m.BacklogBytes = max(m.LagSeconds, c.LagSeconds), m.Backlog+c.Backlog, m.BacklogBytes+c.BacklogBytes
		m.Failed, m.Lost = m.Failed+c.Failed, m.Lost+c.Lost
	}
	slices.SortStableFunc(merged, func(a, b admin.FeedConsumer) int {
		return cmp.Or(cmp.Compare(b.LagSeconds, a.LagSeconds), cmp.Compare(b.Lost, a.Lost))
	})
	return merged[:min(len(merged), maxConsumerMetrics)]
}
