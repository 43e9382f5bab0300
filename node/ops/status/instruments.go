package status

import (
	"runtime"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/node/api"
)

// Instruments records metrics as events happen on a node: client requests, and the latency of drives, other nodes
// and the registry. It is safe for concurrent use.
type Instruments struct {
	Tap  traffic.Tap  // passes live requests to `partctl trace` and `partctl top`
	Hour traffic.Hour // per-minute request statistics of the last hour, for the status page

	node      string
	registry  *prometheus.Registry
	requests  *prometheus.CounterVec
	duration  *prometheus.HistogramVec
	firstByte *prometheus.HistogramVec
	refusals  *prometheus.CounterVec
	received  prometheus.Counter
	sent      prometheus.Counter
	latencies latencies
}

// NewInstruments returns the Instruments for the node with the given name.
func NewInstruments(node string) *Instruments {
	m := &Instruments{
		node:     node,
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
		firstByte: prometheus.NewHistogramVec(prometheus.HistogramOpts{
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
	m.registry.MustRegister(m.requests, m.duration, m.firstByte, m.refusals, bytes, build,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.latencies = newLatencies(m.registry)
	return m
}

// Request counts one finished client request.
func (m *Instruments) Request(a *api.Access) {
	m.requests.WithLabelValues(a.Op, strconv.Itoa(a.Status)).Inc()
	m.duration.WithLabelValues(a.Op).Observe(a.Seconds)
	if a.Code != "" {
		m.refusals.WithLabelValues(a.Code).Inc()
	} else if a.Answer > 0 {
		m.firstByte.WithLabelValues(a.Op).Observe(a.Answer)
	}
	m.received.Add(float64(a.BytesIn))
	m.sent.Add(float64(a.BytesOut))
	m.Hour.Add((*traffic.Request)(a))
	m.Tap.Add((*traffic.Request)(a))
}

// PeerObserver returns a function that records the latency of a request to another node. That function's argument
// `do` is the kind of operation, such as "read", and becomes the value of the metric's "do" label.
func (m *Instruments) PeerObserver() func(do string, took time.Duration) {
	return observer(m.latencies.peers)
}

// RegistryObserver is like PeerObserver, but for operations of the registry (the metadata store).
func (m *Instruments) RegistryObserver() func(do string, took time.Duration) {
	return observer(m.latencies.registry)
}

// DriveObserver is like PeerObserver, but for operations of the drive with the given ID and directory. The
// returned function also passes each operation to m.Tap.
func (m *Instruments) DriveObserver(id layout.DriveID, dir string) func(do string, took time.Duration) {
	measure := observer(m.latencies.stores.MustCurryWith(prometheus.Labels{"store": id.String()}))
	return func(do string, took time.Duration) {
		measure(do, took)
		m.Tap.AddDrive(m.node, dir, do, took)
	}
}

// latencies holds the histograms of how long a node waits for its drives (stores), for other nodes (peers) and for
// the registry.
type latencies struct {
	stores, peers, registry *prometheus.HistogramVec
}

func newLatencies(r prometheus.Registerer) latencies {
	histogram := func(name, help string, labels ...string) *prometheus.HistogramVec {
		// The histogram's buckets range from 0.1 ms, the time of a read from the page cache, to 13 s. Larger
		// buckets are not needed, because the measured operations time out sooner.
		h := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(0.0001, 2, 18)}, labels)
		r.MustRegister(h)
		return h
	}
	return latencies{
		stores: histogram("partstore_store_duration_seconds", "Drive latency: to read blocks of a chunk, including page cache hits (read), and to sync new chunks (sync).", "store", "do"),
		// There is no label for the peer, because each node would then export histograms for every other node,
		// which adds up to a million in a cluster of 1,000 nodes.
		peers:    histogram("partstore_peer_duration_seconds", "Latency of other nodes, including failures: to respond to a call (call), to start reading a chunk (read), and to commit a chunk (commit).", "do"),
		registry: histogram("partstore_registry_duration_seconds", "Registry latency: to commit a command (commit) or confirm a read (read), including the round trip to the leader, and to append to this node's log in data_dir (log).", "do"),
	}
}

// observer returns a function that records a duration in h. All labels of h except "do" must already have values.
func observer(h prometheus.ObserverVec) func(do string, took time.Duration) {
	return func(do string, took time.Duration) { h.WithLabelValues(do).Observe(took.Seconds()) }
}
