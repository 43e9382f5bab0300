package status

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/storage/census"
)

// toleranceGauges is a prometheus.Collector for the cluster's fault tolerance. A scrape computes all three gauges
// from the same view of the cluster, so that they are consistent with each other.
type toleranceGauges struct {
	cluster                  *Cluster // nil if the node has not opened its registry
	groups, parts, unreached *prometheus.Desc
}

func newToleranceGauges(cl *Cluster) toleranceGauges {
	return toleranceGauges{
		cl,
		prometheus.NewDesc("partstore_groups", "Placement groups in the cluster, by how many more drives they can lose; -1 means unreadable.", []string{"spare"}, nil),
		prometheus.NewDesc("partstore_parts", "Parts in the cluster, by how many more chunks they can lose; -1 means unreadable. An offline drive counts at once; undetected damage on a drive does not.", []string{"spare"}, nil),
		prometheus.NewDesc("partstore_stores_unreached", "Drives with slots that are offline, or that this node avoids after a failure. partstore_groups and partstore_parts count them as lost.", nil, nil),
	}
}

func (g toleranceGauges) Describe(ch chan<- *prometheus.Desc) {
	ch <- g.groups
	ch <- g.parts
	ch <- g.unreached
}

func (g toleranceGauges) Collect(ch chan<- prometheus.Metric) {
	view, parts := &layout.View{}, new(census.Counter)
	if g.cluster != nil {
		view, parts = g.cluster.open.View.Current(), g.cluster.open.Census
	}
	ch <- prometheus.MustNewConstMetric(g.unreached, prometheus.GaugeValue, float64(view.Unreached()))
	for _, c := range parts.Tolerance(view).BySpare {
		ch <- prometheus.MustNewConstMetric(g.groups, prometheus.GaugeValue, float64(c.Groups), strconv.Itoa(c.Spare))
		ch <- prometheus.MustNewConstMetric(g.parts, prometheus.GaugeValue, float64(c.Parts), strconv.Itoa(c.Spare))
	}
}

// spaceGauges is a prometheus.Collector for the capacity and free space of the whole cluster. If several drives
// share a file system or storage pool, these gauges count its space once, whereas a sum of the per-drive gauges
// would count it for each drive. Only the leader exports them.
type spaceGauges struct{ cluster *Cluster }

var (
	clusterCapacityDesc = prometheus.NewDesc("partstore_cluster_capacity_bytes", "Size of all drives in the cluster; space that drives share counts once. Exported by the leader.", nil, nil)
	clusterFreeDesc     = prometheus.NewDesc("partstore_cluster_free_bytes", "Free space for chunks on all drives that are up; space that drives share counts once. Exported by the leader.", nil, nil)
)

func (spaceGauges) Describe(ch chan<- *prometheus.Desc) {
	ch <- clusterCapacityDesc
	ch <- clusterFreeDesc
}

func (g spaceGauges) Collect(ch chan<- prometheus.Metric) {
	if drives := g.cluster.driveCounts.Load(); drives != nil {
		ch <- prometheus.MustNewConstMetric(clusterCapacityDesc, prometheus.GaugeValue, float64(drives.CapacityBytes))
		ch <- prometheus.MustNewConstMetric(clusterFreeDesc, prometheus.GaugeValue, float64(drives.FreeBytes))
	}
}
