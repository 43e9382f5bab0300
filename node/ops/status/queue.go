package status

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/node/admin"
)

// queues returns a statistics function for each queue in which client requests wait on this node. The map key says
// what the requests wait for. In the queue "memory", they wait for buffers for their bodies. In the queue "turn",
// they wait for permission to write, because the number of concurrent writes is limited.
func (rp *Reporter) queues() map[string]func() shares.QueueStats {
	return map[string]func() shares.QueueStats{"memory": rp.cfg.Memory.Stats, "turn": rp.cfg.Engine.TurnStats}
}

// queueStatus returns the combined statistics of this node's queues.
func (rp *Reporter) queueStatus() (q admin.Queue) {
	for _, stats := range rp.queues() {
		q.Add(describeQueue(stats()))
	}
	return q
}

func describeQueue(s shares.QueueStats) admin.Queue {
	return admin.Queue{Waiting: s.Waiting, LongestSeconds: s.Longest.Seconds(), Refused: s.Refused}
}

// addQueues adds the metrics of each queue, with the queue's key as the "for" label.
func (m *metrics) addQueues(rp *Reporter) {
	for name, stats := range rp.queues() {
		labels := prometheus.Labels{"for": name}
		gauge := func(name, help string, value func() float64) {
			m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}, value))
		}
		counter := func(name, help string, value func() float64) {
			m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: labels}, value))
		}
		gauge("partstore_queue_requests", "Requests that are waiting for memory, or for a turn to write.", func() float64 { return float64(stats().Waiting) })
		gauge("partstore_queue_longest_wait_seconds", "How long the oldest request in the queue has waited.", func() float64 { return stats().Longest.Seconds() })
		counter("partstore_queue_waits_total", "Waits in the queue that have ended. A request can wait several times.", func() float64 { return float64(stats().Waits) })
		counter("partstore_queue_wait_seconds_total", "Total time of the waits that have ended.", func() float64 { return stats().Waited.Seconds() })
		counter("partstore_queue_refused_total", "Requests that the queue refused with status 503.", func() float64 { return float64(stats().Refused) })
	}
}
