package node

import (
	"runtime"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/dialect"
)

// metrics are the numbers a node shows. docs/reference/metrics.md is generated from their help texts.
type metrics struct {
	registry *prometheus.Registry
	requests *prometheus.CounterVec
	duration *prometheus.HistogramVec
	answer   *prometheus.HistogramVec
	refusals *prometheus.CounterVec
	received prometheus.Counter
	sent     prometheus.Counter

	latencies latencies
}

func newMetrics(n *Node) *metrics {
	m := &metrics{
		registry: prometheus.NewRegistry(),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "partstore_http_requests_total",
			Help: "Client requests, by operation and HTTP status code.",
		}, []string{"op", "code"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "partstore_http_request_duration_seconds",
			Help:    "Total duration of client requests, by operation.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 16),
		}, []string{"op"}),
		answer: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "partstore_http_answer_seconds",
			Help:    "Latency from the last byte of a request to the first byte of its response, by operation. Excludes the client's transfer time and requests that returned an error.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 16),
		}, []string{"op"}),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "partstore_http_refusals_total",
			Help: "Client requests that returned an error, by error code.",
		}, []string{"code"}),
	}
	bytes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "partstore_http_bytes_total",
		Help: "Body bytes of client requests (in) and responses (out).",
	}, []string{"direction"})
	m.received, m.sent = bytes.WithLabelValues("in"), bytes.WithLabelValues("out")
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "partstore_build_info", Help: "Always 1. The labels give the release and the Go version.",
		ConstLabels: prometheus.Labels{"version": version.String(), "go": runtime.Version()},
	})
	build.Set(1)
	m.registry.MustRegister(m.requests, m.duration, m.answer, m.refusals, bytes, build, findingGauge{n}, usageGauges{n}, feedGauges{n},
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.gauge("partstore_http_in_flight", "Client requests in progress.", func() float64 { return float64(n.requests.count()) })
	m.counter("partstore_access_log_lost_total", "Access log lines dropped because they arrived faster than they could be written.", n.access.Lost)
	m.counter("partstore_bucket_log_dropped_total", "Requests missing from bucket logs because the buffer was full or the target bucket could not be written.", n.bucketLog.Dropped)
	m.gauge("partstore_registry_applied_index", "Highest Raft log index that this node has applied.", func() float64 {
		return float64(n.registryStatus().AppliedIndex)
	})
	m.gauge("partstore_registry_term", "Current Raft term on this node.", func() float64 {
		return float64(n.registryStatus().Term)
	})
	m.gauge("partstore_registry_is_leader", "1 if this node is the registry leader, otherwise 0.", func() float64 {
		s := n.registryStatus()
		if s.Leader == n.id {
			return 1
		}
		return 0
	})
	m.gauge("partstore_cluster_version", "Cluster version in this node's registry; 0 until the registry is open.", func() float64 {
		if !n.isOpen() {
			return 0
		}
		return float64(n.registry.Version())
	})
	m.gauge("partstore_known_version", "Highest cluster version that this node's release supports.", func() float64 { return float64(metadata.Known) })
	m.gauge("partstore_registry_room", "Free disk space for the registry on this node: 2 enough, 1 low, 0 none.", func() float64 {
		return map[string]float64{"enough": 2, "low": 1}[n.registryStatus().Room]
	})
	m.gauge("partstore_registry_digest_index", "Log index of this node's latest registry digest; 0 before the first.", func() float64 {
		return float64(n.registryStatus().Digest.Index)
	})
	m.gauge("partstore_registry_digest_other", "Nodes whose registry digest differs from this node's at the same log index.", func() float64 {
		return float64(len(n.registryStatus().Digest.Other))
	})
	m.gauge("partstore_groups_not_whole", "Placement groups with an offline or fenced drive, as seen by this node.", func() float64 {
		return float64(admin.CountGroups(n.currentView()).AtRisk)
	})
	m.registry.MustRegister(newMarginGauges(n))
	m.ofStores(n, "partstore_store_free_bytes", "Free space for chunks on each open drive of this node; 0 if the drive is full.", func(s *localStore) float64 { return float64(n.room(s)) })
	m.ofStores(n, "partstore_store_capacity_bytes", "Size of each open drive of this node.", func(s *localStore) float64 {
		space, _ := s.lastSpace() // 0 if it is not known, as the room is
		return float64(space.CapacityBytes)
	})
	m.ofStores(n, "partstore_store_used_bytes", "Space used by chunks on each open drive of this node.", func(s *localStore) float64 { return float64(s.Usage().LiveBytes) })
	m.ofStores(n, "partstore_store_uncompacted_bytes", "At most this much space of deleted chunks awaits compaction on each open drive of this node; 0 on ext4 and XFS.",
		func(s *localStore) float64 { return float64(s.UncompactedBytes()) })
	m.gauge("partstore_stores_missing", "Drives and store_dirs directories that this node could not open. Excludes drives that were replaced.", func() float64 {
		return float64(n.missedStores())
	})
	m.gauge("partstore_clock_ahead_seconds", "How far this node's clock is ahead of the time that most voters agree on; negative if behind, 0 if unknown.", func() float64 {
		return n.clock.ahead(n.cfg.Now()).Seconds()
	})
	m.counter("partstore_gc_freed_chunks_total", "Chunks freed by garbage collection on this node.", func() int64 { return int64(n.freed().Chunks) })
	m.counter("partstore_gc_freed_bytes_total", "Payload bytes freed by garbage collection on this node.", func() int64 { return n.freed().Bytes })
	m.gauge("partstore_gc_waiting_chunks", "Chunks on this node that are queued for garbage collection. Up to 10 seconds old; an estimate if the queue is long.", func() float64 {
		return float64(n.ownGarbage().Chunks)
	})
	m.gauge("partstore_gc_waiting_bytes", "Payload bytes on this node that are queued for garbage collection. Up to 10 seconds old; an estimate if the queue is long.", func() float64 {
		return float64(n.ownGarbage().Bytes)
	})
	m.gauge("partstore_gc_unnamed_chunks", "Chunks on this node that no record placed on their drive in the last orphan scan, including chunks that were being written or had moved.", func() float64 {
		unnamed := 0
		for _, s := range n.ownStores() {
			last, _ := s.orphans.Last()
			unnamed += last.Unnamed - last.Freed
		}
		return float64(unnamed)
	})
	m.counter("partstore_gc_orphan_passes_total", "Scans for unreferenced chunks, summed over this node's drives.", func() (all int64) {
		for _, s := range n.ownStores() {
			_, passes := s.orphans.Last()
			all += int64(passes)
		}
		return all
	})
	m.counter("partstore_heal_rebuilt_chunks_total", "Chunks rebuilt on this node's drives.", func() int64 { return int64(n.healed().AllRebuilt) })
	m.counter("partstore_heal_bytes_total", "Bytes that this node rebuilt, or copied for reassigned slots.", n.sumOfStores(func(s *localStore) int64 { return s.healer.Written() }))
	m.gauge("partstore_heal_making_chunks", "Chunks that this node is rebuilding now. A part that is being re-encoded counts as one.", func() float64 {
		return float64(n.making.Making())
	})
	m.gauge("partstore_heal_at_once_chunks", "Cluster-wide limit on concurrent chunk rebuilds (partctl repair throttle --at-once); 0 if there is no limit.", func() float64 {
		if !n.isOpen() {
			return 0
		}
		p, err := n.registry.RepairPolicy()
		if err != nil {
			return 0
		}
		return float64(p.AtOnce)
	})
	m.gauge("partstore_heal_left_chunks", "Missing or damaged chunks on this node that the last healing pass could not rebuild.", func() float64 {
		return float64(n.healed().Left)
	})
	m.gauge("partstore_heal_narrow_parts", "Parts that still had a narrower scheme than the cluster's after the last healing pass. Counted on the node that has their first chunk.", func() float64 {
		return float64(n.healed().Narrow)
	})
	m.counter("partstore_heal_widened_parts_total", "Parts that this node re-encoded from a narrower scheme to the cluster's scheme.", func() int64 { return int64(n.healed().AllWidened) })
	m.counter("partstore_scheme_parts_total", "Parts that this node re-encoded after a scheme change. Persists across restarts.", func() int64 { return n.reencoded().Parts })
	m.counter("partstore_scheme_moved_bytes_total", "Bytes that this node read and wrote to re-encode parts after a scheme change. Persists across restarts.", func() int64 { return n.reencoded().Moved })
	m.counter("partstore_lifecycle_expired_total", "Current objects that this node expired by lifecycle rules while it was the leader.", func() int64 { return n.lifecycle.Status().Expired })
	m.counter("partstore_lifecycle_expired_versions_total", "Noncurrent versions that this node deleted by lifecycle rules while it was the leader.", func() int64 { return n.lifecycle.Status().ExpiredVersions })
	m.counter("partstore_lifecycle_expired_markers_total", "Delete markers that this node removed by lifecycle rules while it was the leader.", func() int64 { return n.lifecycle.Status().ExpiredMarkers })
	m.gauge("partstore_lifecycle_locked_versions", "Expired versions that this node's last lifecycle scan kept because of object lock.", func() float64 { return float64(n.lifecycle.Status().Locked) })
	m.counter("partstore_lifecycle_aborted_total", "Multipart uploads that this node aborted by lifecycle rules while it was the leader.", func() int64 { return n.lifecycle.Status().Aborted })
	m.gauge("partstore_lifecycle_last_pass_seconds", "Unix time at which this node last applied all lifecycle rules; 0 if it never has. The leader does so hourly, or at least daily in a large cluster.", func() float64 {
		if passed := n.lifecycle.Status().Passed; !passed.IsZero() {
			return float64(passed.Unix())
		}
		return 0
	})
	m.counter("partstore_scrub_bytes_total", "Bytes of chunks that the scrub verified as intact on this node.", n.sumOfStores(func(s *localStore) int64 { return s.scrub.Verified() }))
	m.counter("partstore_scrub_damaged_chunks_total", "Damaged chunks that the scrub found on this node. Persists across restarts.", func() int64 { return int64(n.scrubbed().Damaged) })
	m.gauge("partstore_scrub_unverified_seconds", "Longest time for which a chunk on this node may have gone unverified; 0 before the first scrub starts.", func() float64 {
		oldest := 0.0
		for _, s := range n.ownStores() {
			state := s.scrubbed()
			if state.Verified.IsZero() {
				state.Verified = state.Began
			}
			if !state.Verified.IsZero() {
				oldest = max(oldest, time.Since(state.Verified).Seconds())
			}
		}
		return oldest
	})
	m.ofStores(n, "partstore_store_fenced", "1 if the drive is fenced (read-only after a failed sync), otherwise 0.", func(s *localStore) float64 {
		if s.Fenced() != nil {
			return 1
		}
		return 0
	})
	m.upkeep(n)
	m.payloadMemory(n)
	m.queues(n)
	m.latencies = newLatencies(m.registry)
	return m
}

func (m *metrics) payloadMemory(n *Node) {
	limit := int64(n.cfg.PayloadMemory) << 20
	for of, value := range map[string]func() float64{
		"used":  func() float64 { return float64(limit - n.memory.Free()) },
		"limit": func() float64 { return float64(limit) },
	} {
		m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "partstore_payload_memory_bytes", Help: "Memory for request and response bodies: used, and its limit.", ConstLabels: prometheus.Labels{"of": of},
		}, value))
	}
}

// upkeep adds the times of what is renewed regularly, as far as the node has any of it.
func (m *metrics) upkeep(n *Node) {
	if n.certificate != nil {
		m.gauge("partstore_certificate_end_timestamp_seconds", "Unix time at which the TLS certificate for clients expires. Only on nodes that have one.", func() float64 {
			return float64(n.certificate.Leaf().NotAfter.Unix())
		})
	}
	if n.cfg.BackupDir != "" {
		m.gauge("partstore_backup_timestamp_seconds", "Unix time of this node's newest registry backup; 0 if there is none. Only on nodes with backup_dir.", func() float64 {
			if b := n.backupStatus(); b != nil && b.File != "" {
				return float64(b.Made.Unix())
			}
			return 0
		})
	}
}

func (m *metrics) gauge(name, help string, value func() float64) {
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
}

func (m *metrics) counter(name, help string, value func() int64) {
	m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(value()) }))
}

// ofStores adds a gauge with a value for each open store of the node.
func (m *metrics) ofStores(n *Node, name, help string, value func(*localStore) float64) {
	m.registry.MustRegister(storeGauge{n, prometheus.NewDesc(name, help, []string{"store"}, nil), value})
}

// sumOfStores adds up a value of the node's open stores.
func (n *Node) sumOfStores(value func(*localStore) int64) func() int64 {
	return func() (sum int64) {
		for _, s := range n.ownStores() {
			sum += value(s)
		}
		return sum
	}
}

// storeGauge implements prometheus.Collector.
type storeGauge struct {
	node  *Node
	desc  *prometheus.Desc
	value func(*localStore) float64
}

func (g storeGauge) Describe(ch chan<- *prometheus.Desc) { ch <- g.desc }

func (g storeGauge) Collect(ch chan<- prometheus.Metric) {
	for _, s := range g.node.ownStores() {
		ch <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, g.value(s), s.ID().String())
	}
}

// request counts one finished client request.
func (m *metrics) request(a *dialect.Access) {
	m.requests.WithLabelValues(a.Op, strconv.Itoa(a.Status)).Inc()
	m.duration.WithLabelValues(a.Op).Observe(a.Seconds)
	if a.Code != "" {
		m.refusals.WithLabelValues(a.Code).Inc()
	} else if a.Answer > 0 {
		m.answer.WithLabelValues(a.Op).Observe(a.Answer)
	}
	m.received.Add(float64(a.BytesIn))
	m.sent.Add(float64(a.BytesOut))
}

// isOpen reports whether registry and store are there.
func (n *Node) isOpen() bool {
	select {
	case <-n.opened:
		return true
	default:
		return false
	}
}

func (n *Node) registryStatus() metadata.Status {
	if !n.isOpen() {
		return metadata.Status{Node: n.id}
	}
	return n.registry.Status()
}

// room is what is left in a store, 0 if that is not known.
func (n *Node) room(s *localStore) int64 {
	space, err := s.lastSpace()
	if err != nil {
		n.log.Debug("cannot read the free space of a drive", "err", err)
	}
	return space.FreeBytes
}
