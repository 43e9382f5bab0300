package node

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/layout"
)

// latencies are how long a node waits for its drives, its peers and the registry.
type latencies struct {
	stores, peers, registry *prometheus.HistogramVec
}

func newLatencies(r prometheus.Registerer) latencies {
	histogram := func(name, help string, labels ...string) *prometheus.HistogramVec {
		// From a read out of the page cache to 13 s, by when every timeout has struck.
		h := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(0.0001, 2, 18)}, labels)
		r.MustRegister(h)
		return h
	}
	return latencies{
		stores: histogram("partstore_store_duration_seconds", "Drive latency: to read blocks of a chunk, including page cache hits (read), and to sync new chunks (sync).", "store", "do"),
		// No label for the peer: that would be a million histograms in a cluster of a thousand nodes.
		peers:    histogram("partstore_peer_duration_seconds", "Latency of other nodes, including failures: to respond to a call (call), to start reading a chunk (read), and to commit a chunk (commit).", "do"),
		registry: histogram("partstore_registry_duration_seconds", "Registry latency: to commit a command (commit) or confirm a read (read), including the round trip to the leader, and to append to this node's log in data_dir (log).", "do"),
	}
}

// storeObserver returns what hears of each read and sync of one store.
func (n *Node) storeObserver(id layout.StoreID, dir string) func(do string, took time.Duration) {
	measure := observer(n.metrics.latencies.stores.MustCurryWith(prometheus.Labels{"store": id.String()}))
	return func(do string, took time.Duration) {
		measure(do, took)
		if do == "sync" {
			if s, ok := n.localStore(id); ok {
				s.probes.synced.Store(new(time.Now()))
			}
		}
		n.tap.AddDrive(n.cfg.Name, dir, do, took)
	}
}

// observer feeds a histogram whose only open label is "do".
func observer(h prometheus.ObserverVec) func(do string, took time.Duration) {
	return func(do string, took time.Duration) { h.WithLabelValues(do).Observe(took.Seconds()) }
}
