package status

import (
	"sync"
	"time"
	"weak"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/repair"
)

// Metrics returns the metrics of a node that has not opened its registry (the metadata store). The gauges and
// counters that need the registry report 0. The metrics of individual drives, bucket usage, change feeds and
// cluster space are absent.
func (rp *Reporter) Metrics() prometheus.Gatherer { return newMetrics(rp, nil) }

// Metrics returns all metrics of the node. docs/reference/metrics.md is generated from their help texts.
func (cl *Cluster) Metrics() prometheus.Gatherer { return newMetrics(cl.Reporter, cl) }

// newMetrics builds the metrics for both Metrics methods. cl is nil if the node has not opened its registry. The
// local variable registry is a Prometheus registry, which is unrelated to the metadata store.
func newMetrics(rp *Reporter, cl *Cluster) prometheus.Gatherer {
	registry := prometheus.NewRegistry()
	own := &metrics{registry: registry}
	own.addNode(rp)
	own.addPayloadMemory(rp)
	own.addQueues(rp)
	(&metrics{registry: registry, zero: cl == nil}).addCluster(cl, rp.cfg.HasBackupDir)
	registry.MustRegister(findingGauge{rp.cfg.Agent, cl}, newToleranceGauges(cl))
	if cl != nil {
		registry.MustRegister(usageGauges{cl}, feedGauges{cl.open.Manager}, spaceGauges{cl})
	}
	return prometheus.Gatherers{rp.cfg.Instruments.registry, registry}
}

// metrics adds gauges and counters to a Prometheus registry. Each metric has a value function, which is called at
// every scrape.
type metrics struct {
	registry *prometheus.Registry
	zero     bool // if true, the value functions are never called: metrics report 0, and per-drive gauges are omitted
}

func (m *metrics) gauge(name, help string, value func() float64) {
	m.labeledGauge(name, help, nil, value)
}

func (m *metrics) labeledGauge(name, help string, labels prometheus.Labels, value func() float64) {
	if m.zero {
		value = func() float64 { return 0 }
	}
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}, value))
}

func (m *metrics) counter(name, help string, value func() int64) {
	if m.zero {
		value = func() int64 { return 0 }
	}
	m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(value()) }))
}

// addNode adds the metrics that are available before the node has opened its registry.
func (m *metrics) addNode(rp *Reporter) {
	m.gauge("partstore_http_in_flight", "Client requests in progress.", func() float64 { return float64(rp.cfg.Servers.InFlight()) })
	m.counter("partstore_access_log_lost_total", "Access log lines dropped because they arrived faster than they could be written.", rp.cfg.AccessLog.Lost)
	m.counter("partstore_bucket_log_dropped_total", "Requests missing from bucket logs because the buffer was full or the target bucket could not be written.", rp.cfg.BucketLog.Dropped)
	m.gauge("partstore_known_version", "Highest cluster version that this node's release supports.", func() float64 { return float64(metadata.Known) })
	if certificate := rp.cfg.Servers.Certificate(); certificate != nil {
		const help = "Unix time at which the TLS certificate for clients, or its chain, expires. Only on nodes that have one."
		m.gauge("partstore_certificate_end_timestamp_seconds", help, func() float64 {
			return float64(certificate.Chain(rp.cfg.Now()).NotAfter().Unix())
		})
	}
}

func (m *metrics) addPayloadMemory(rp *Reporter) {
	limit := int64(rp.cfg.PayloadMemory) << 20
	for of, value := range map[string]func() float64{
		"used":  func() float64 { return float64(limit - rp.cfg.Memory.Free()) },
		"limit": func() float64 { return float64(limit) },
	} {
		m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "partstore_payload_memory_bytes", Help: "Memory for request and response bodies: used, and its limit.", ConstLabels: prometheus.Labels{"of": of},
		}, value))
	}
}

// addCluster adds the metrics that need an open registry. If m.zero is true, cl is nil and the value functions are
// never called. addCluster and the methods that it calls may therefore dereference cl only inside value functions.
func (m *metrics) addCluster(cl *Cluster, hasBackupDir bool) {
	m.addRegistry(cl, hasBackupDir)
	m.addLastBackup(cl)
	m.addDrives(cl)
	m.addGarbageCollection(cl)
	m.addHealing(cl)
	m.addCarrying(cl)
	m.addLifecycle(cl)
	m.addScrub(cl)
	m.gauge("partstore_clock_ahead_seconds", "How far this node's clock is ahead of the time that most voters agree on; negative if behind, 0 if unknown.", func() float64 {
		return cl.open.Clock.Ahead(cl.cfg.Now()).Seconds()
	})
}

// addRegistry adds the metrics of this node's copy of the registry, and of its backups.
func (m *metrics) addRegistry(cl *Cluster, hasBackupDir bool) {
	m.gauge("partstore_registry_applied_index", "Highest Raft log index that this node has applied.", func() float64 {
		return float64(cl.open.Registry.Status().AppliedIndex)
	})
	m.gauge("partstore_registry_term", "Current Raft term on this node.", func() float64 {
		return float64(cl.open.Registry.Status().Term)
	})
	m.gauge("partstore_registry_is_leader", "1 if this node is the registry leader, otherwise 0.", func() float64 {
		s := cl.open.Registry.Status()
		if s.Leader == cl.cfg.Self {
			return 1
		}
		return 0
	})
	m.gauge("partstore_cluster_version", "Cluster version in this node's registry; 0 until the registry is open.", func() float64 {
		return float64(cl.open.Registry.Version())
	})
	m.gauge("partstore_registry_room", "Free disk space for the registry on this node: 2 enough, 1 low, 0 none.", func() float64 {
		return map[string]float64{"enough": 2, "low": 1}[cl.open.Registry.Status().Room]
	})
	m.gauge("partstore_registry_digest_index", "Log index of this node's latest registry digest; 0 before the first.", func() float64 {
		return float64(cl.open.Registry.Status().Digest.Index)
	})
	m.gauge("partstore_registry_digest_other", "Nodes whose registry digest differs from this node's at the same log index.", func() float64 {
		return float64(len(cl.open.Registry.Status().Digest.Other))
	})
	if hasBackupDir {
		m.gauge("partstore_backup_timestamp_seconds", "Unix time of this node's newest registry backup; 0 if there is none. Only on nodes with backup_dir.", func() float64 {
			if b := cl.Backup(); b != nil && b.File != "" {
				return float64(b.Made.Unix())
			}
			return 0
		})
	}
}

// addDrives adds the metrics of this node's drives, and the number of placement groups with an unavailable drive.
func (m *metrics) addDrives(cl *Cluster) {
	m.gauge("partstore_groups_not_whole", "Placement groups with an offline or fenced drive, as seen by this node.", func() float64 {
		return float64(admin.CountGroups(cl.open.View.Current()).AtRisk)
	})
	m.driveGauge(cl, "partstore_store_free_bytes", "Free space for chunks on each open drive of this node; 0 if the drive is full.", func(d *drives.Drive) float64 { return float64(cl.open.Drives.Space(d).FreeBytes) })
	m.driveGauge(cl, "partstore_store_capacity_bytes", "Size of each open drive of this node.", func(d *drives.Drive) float64 {
		// After an error, report a capacity of 0, just as the gauge above reports no free space.
		space, _ := d.LastSpace()
		return float64(space.CapacityBytes)
	})
	m.driveGauge(cl, "partstore_store_used_bytes", "Space used by chunks on each open drive of this node.", func(d *drives.Drive) float64 { return float64(d.Usage().LiveBytes) })
	m.driveGauge(cl, "partstore_store_uncompacted_bytes", "At most this much space of deleted chunks awaits compaction on each open drive of this node; 0 on ext4 and XFS.",
		func(d *drives.Drive) float64 { return float64(d.UncompactedBytes()) })
	m.gauge("partstore_stores_missing", "Drives and store_dirs directories that this node could not open. Excludes drives that were replaced.", func() float64 {
		return float64(cl.open.Drives.CountUnopened())
	})
	m.driveGauge(cl, "partstore_store_fenced", "1 if the drive is fenced (read-only after a failed sync), otherwise 0.", func(d *drives.Drive) float64 {
		if d.Fenced() != nil {
			return 1
		}
		return 0
	})
}

// addGarbageCollection adds the metrics of garbage collection, which frees the chunks that no part references.
func (m *metrics) addGarbageCollection(cl *Cluster) {
	m.counter("partstore_gc_freed_chunks_total", "Chunks freed by garbage collection on this node.", cl.sumOverDrives(func(d *drives.Drive) int64 { return int64(d.Freed.Amount().Chunks) }))
	m.counter("partstore_gc_freed_bytes_total", "Payload bytes freed by garbage collection on this node.", cl.sumOverDrives(func(d *drives.Drive) int64 { return d.Freed.Amount().Bytes }))
	m.gauge("partstore_gc_waiting_chunks", "Chunks on this node that are queued for garbage collection. Up to 10 seconds old; an estimate if the queue is long.", func() float64 {
		return float64(cl.open.Background.OwnGarbage().Chunks)
	})
	m.gauge("partstore_gc_waiting_bytes", "Payload bytes on this node that are queued for garbage collection. Up to 10 seconds old; an estimate if the queue is long.", func() float64 {
		return float64(cl.open.Background.OwnGarbage().Bytes)
	})
	m.gauge("partstore_gc_unnamed_chunks", "Chunks on this node that no record placed on their drive in the last orphan scan, including chunks that were being written or had moved.", func() float64 {
		unnamed := 0
		for _, d := range cl.open.Drives.List() {
			last, _ := d.Workers().Orphans.Last()
			unnamed += last.Unnamed - last.Freed
		}
		return float64(unnamed)
	})
	m.counter("partstore_gc_orphan_passes_total", "Scans for unreferenced chunks, summed over this node's drives.", func() (all int64) {
		for _, d := range cl.open.Drives.List() {
			_, passes := d.Workers().Orphans.Last()
			all += int64(passes)
		}
		return all
	})
}

// addCarrying adds the metrics of the transfers that the leader hands to other nodes.
func (m *metrics) addCarrying(cl *Cluster) {
	m.counter("partstore_carried_bytes_total",
		"Bytes of the parts that this node replicated or migrated for the leader. Excludes failed transfers and the leader's own.",
		func() int64 { return cl.open.Carrier.Carried() })
	m.counter("partstore_carrier_failures_total",
		"Parts that one node failed to replicate or migrate and another then copied. Counted on the leader, whose log names the node.",
		func() int64 { return cl.open.Carriers.Failures() })
}

// addHealing adds the metrics of healing, which rebuilds missing or damaged chunks, and of re-encoding.
func (m *metrics) addHealing(cl *Cluster) {
	m.counter("partstore_heal_rebuilt_chunks_total", "Chunks rebuilt on this node's drives.", func() int64 { return int64(cl.open.Background.HealStatus().AllRebuilt) })
	m.counter("partstore_heal_bytes_total", "Bytes that this node rebuilt, or copied for reassigned slots.", cl.sumOverDrives(func(d *drives.Drive) int64 { return d.Workers().Healer.Written() }))
	m.gauge("partstore_heal_making_chunks", "Chunks that this node is rebuilding now. A part that is being re-encoded counts as one.", func() float64 {
		return float64(cl.open.Background.Pacer.Making())
	})
	m.addHealLimits(cl)
	m.gauge("partstore_heal_at_once_chunks", "Cluster-wide limit on concurrent chunk rebuilds (partctl repair throttle --at-once); 0 if there is no limit.", func() float64 {
		p, err := cl.open.Registry.RepairPolicy()
		if err != nil {
			return 0
		}
		return float64(p.AtOnce)
	})
	m.gauge("partstore_heal_left_chunks", "Missing or damaged chunks on this node that the last healing pass could not rebuild.", func() float64 {
		return float64(cl.open.Background.HealStatus().Left)
	})
	m.gauge("partstore_heal_narrow_parts", "Parts that still had a narrower scheme than the cluster's after the last healing pass. Counted on the node that has their first chunk.", func() float64 {
		return float64(cl.open.Background.HealStatus().Narrow)
	})
	m.counter("partstore_heal_widened_parts_total", "Parts that this node re-encoded from a narrower scheme to the cluster's scheme.", func() int64 { return int64(cl.open.Background.HealStatus().AllWidened) })
	m.counter("partstore_scheme_parts_total", "Parts that this node re-encoded after a scheme change. Persists across restarts.", func() int64 { return cl.open.Background.Reencoded().Parts })
	m.counter("partstore_scheme_moved_bytes_total", "Bytes that this node read and wrote to re-encode parts after a scheme change. Persists across restarts.", func() int64 { return cl.open.Background.Reencoded().Moved })
}

// addLifecycle adds the metrics of the buckets' lifecycle rules, which expire objects and abort old uploads.
func (m *metrics) addLifecycle(cl *Cluster) {
	m.counter("partstore_lifecycle_expired_total", "Current objects that this node expired by lifecycle rules while it was the leader.", func() int64 { return cl.open.Lifecycle.Status().Expired })
	m.counter("partstore_lifecycle_expired_versions_total", "Noncurrent versions that this node deleted by lifecycle rules while it was the leader.", func() int64 { return cl.open.Lifecycle.Status().ExpiredVersions })
	m.counter("partstore_lifecycle_expired_markers_total", "Delete markers that this node removed by lifecycle rules while it was the leader.", func() int64 { return cl.open.Lifecycle.Status().ExpiredMarkers })
	m.gauge("partstore_lifecycle_locked_versions", "Expired versions that this node's last lifecycle scan kept because of object lock.", func() float64 { return float64(cl.open.Lifecycle.Status().Locked) })
	m.counter("partstore_lifecycle_aborted_total", "Multipart uploads that this node aborted by lifecycle rules while it was the leader.", func() int64 { return cl.open.Lifecycle.Status().Aborted })
	m.gauge("partstore_lifecycle_last_pass_seconds", "Unix time at which this node last applied all lifecycle rules; 0 if it never has. The leader does so hourly, or at least daily in a large cluster.", func() float64 {
		if passed := cl.open.Lifecycle.Status().Passed; !passed.IsZero() {
			return float64(passed.Unix())
		}
		return 0
	})
}

// addScrub adds the metrics of the scrub, which reads all local chunks to find corruption.
func (m *metrics) addScrub(cl *Cluster) {
	m.counter("partstore_scrub_bytes_total", "Bytes of chunks that the scrub verified as intact on this node.", cl.sumOverDrives(func(d *drives.Drive) int64 { return d.Workers().Scrub.Verified() }))
	m.counter("partstore_scrub_damaged_chunks_total", "Damaged chunks that the scrub found on this node. Persists across restarts.", func() int64 { return int64(cl.scrubStatus().Damaged) })
	m.gauge("partstore_scrub_period_seconds", "Longest scrub period of the drives on this node.", func() float64 { return cl.scrubStatus().PeriodSeconds })
	m.gauge("partstore_scrub_unverified_seconds", "Longest time for which a chunk on this node may have gone unverified; 0 before the first scrub starts.", func() float64 {
		oldest := 0.0
		for _, d := range cl.open.Drives.List() {
			state := d.ScrubStatus()
			if state.Verified.IsZero() {
				state.Verified = state.Began
			}
			if !state.Verified.IsZero() {
				oldest = max(oldest, time.Since(state.Verified).Seconds())
			}
		}
		return oldest
	})
}

// addHealLimits adds one series for each factor that can limit the speed of healing.
func (m *metrics) addHealLimits(cl *Cluster) {
	for limit := repair.LimitPaused; limit <= repair.LimitHardware; limit++ {
		m.labeledGauge("partstore_heal_limited", "1 for what limits healing, moves and re-encoding on this node now: paused, bandwidth, concurrency, clients, memory or hardware. All are 0 if there is no such work.",
			prometheus.Labels{"by": limit.String()}, func() float64 {
				if cl.open.Background.Pacer.Limit() == limit {
					return 1
				}
				return 0
			})
	}
}

// driveGauge adds a gauge that has one series for each open drive of this node.
func (m *metrics) driveGauge(cl *Cluster, name, help string, value func(*drives.Drive) float64) {
	if !m.zero {
		m.registry.MustRegister(driveCollector{cl.open.Drives.Set, prometheus.NewDesc(name, help, []string{"store"}, nil), value})
	}
}

// sumOverDrives returns a function that sums a counter over the drives of this node. A drive that has been closed
// still contributes its last value, because a Prometheus counter must never decrease. The map of last values has
// weak pointers as keys, so that Go's garbage collector can free closed drives.
func (cl *Cluster) sumOverDrives(value func(*drives.Drive) int64) func() int64 {
	var mu sync.Mutex
	last := map[weak.Pointer[drives.Drive]]int64{}
	return func() (sum int64) {
		mu.Lock()
		defer mu.Unlock()
		for _, d := range cl.open.Drives.List() {
			last[weak.Make(d)] = value(d)
		}
		for _, v := range last {
			sum += v
		}
		return sum
	}
}

// driveCollector is a prometheus.Collector that calls value for each open drive.
type driveCollector struct {
	drives *drives.Set
	desc   *prometheus.Desc
	value  func(*drives.Drive) float64
}

func (g driveCollector) Describe(ch chan<- *prometheus.Desc) { ch <- g.desc }

func (g driveCollector) Collect(ch chan<- prometheus.Metric) {
	for _, d := range g.drives.List() {
		ch <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, g.value(d), d.ID().String())
	}
}
