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
	LimitBandwidth                // the bandwidth limit, from the configuration or set by an operator
	LimitConcurrency              // an operator has limited how many chunks are healed at once
	LimitClients                  // healing has slowed down in favour of client requests
	LimitMemory                   // buffers for more chunks are not available
	LimitHardware                 // no other limit applies, so drives, network or processors set the speed
)

func (l Limit) String() string {
	return [...]string{"", "paused", "bandwidth", "concurrency", "clients", "memory", "hardware"}[l]
}

// limitLifetime is how long a Limit is still reported after the last call of Pacer.limited for it. Work that is
// waiting repeats that call at least once per policyPoll, so a Limit does not expire during a wait.
const limitLifetime = 2 * policyPoll

// limited records that, at the time `until`, work was still waiting because of l. The caller must hold p.mu.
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
