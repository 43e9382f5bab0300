package repair

import "time"

// The Healers of a node's drives share one Pacer, which makes their work wait when a limit is reached. This file
// lets the Pacer report which limit that is, so that the node's status can show it.

// Limit is the reason why a node does not heal faster.
type Limit uint8

// These are the values of Limit. If several limits apply, the one that is listed first is reported.
const (
	LimitNone        Limit = iota // there is no work
	LimitPaused                   // an operator has paused healing
	LimitBandwidth                // the configured bandwidth, or the operator's throttle
	LimitConcurrency              // the operator's limit on chunks at a time
	LimitClients                  // healing has slowed down in favour of client requests
	LimitMemory                   // buffers for more chunks are not available
	LimitHardware                 // no other limit applies, so drives, network or processors set the speed
)

func (l Limit) String() string {
	return [...]string{"", "paused", "bandwidth", "concurrency", "clients", "memory", "hardware"}[l]
}

// limitLifetime is how long a Limit is reported after it was last recorded. Work that is waiting records its
// reason again at least once per policyPoll.
const limitLifetime = 2 * policyPoll

// limited records that work is waiting because of l at the given time. The caller must hold p.mu.
func (p *Pacer) limited(l Limit, until time.Time) { p.waited[l] = until }

// Limit returns what limits the node's healing, moves and re-encoding now.
func (p *Pacer) Limit() Limit {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l, until := range p.waited {
		if time.Since(until) < limitLifetime {
			return Limit(l)
		}
	}
	if p.making > 0 || time.Since(p.ended) < limitLifetime {
		return LimitHardware
	}
	return LimitNone
}
