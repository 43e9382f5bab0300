package metadata

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
)

// adaptiveTimeout is this node's election timeout. If no message arrives within the timeout, a follower starts an
// election and a leader steps down. The timeout grows when messages arrive late, as they do on a busy machine or
// network, because every needless election pauses all clients.
//
// The timeout is the configured timeout (base) plus delayFactor times the longest recent delay. It is at most
// maxTimeoutFactor times base. A delay is the gap between two consecutive messages from the same server in the
// same term, minus the longest normal gap (maxQuiet). A delay is forgotten after one to two minutes.
//
// A stall is a period in which this process did not run. A stall says nothing about the other nodes, and counting
// it as a delay would only postpone elections. Gaps are therefore measured in "own time", a clock that stops
// during stalls. Long stalls are recorded separately, because a node that stalls repeatedly should not be the
// leader (see the method slow).
//
// Nodes need not agree on the timeout. An election succeeds only if a majority has timed out, so the timeout of
// one slow node can neither force nor prevent an election.
type adaptiveTimeout struct {
	base time.Duration
	wake chan struct{} // makes await return early

	mu        sync.Mutex
	lastAwake time.Time     // when this process was last seen running
	own       time.Duration // the reading of the "own time" clock at lastAwake
	last      map[raft.ServerID]lastMessage
	delays    longest
	stalls    [slowStalls]stall // a ring buffer of the most recent long stalls (see slowTimeouts)
	stalled   int               // the total number of long stalls
}

// stall is a period in which this process did not run.
type stall struct {
	at   time.Time // when the stall ended
	took time.Duration
}

// lastMessage describes the last message received from a server.
type lastMessage struct {
	term uint64
	at   time.Duration // when it arrived, in own time
}

const (
	delayFactor      = 4
	maxTimeoutFactor = 5

	// A stall is long if it lasts at least slowTimeouts times the configured timeout. A node is too slow to lead
	// if it has had slowStalls long stalls within the last slowPeriod.
	slowTimeouts = 2
	slowStalls   = 3
	slowPeriod   = 2 * time.Minute
)

func newAdaptiveTimeout(base time.Duration) *adaptiveTimeout {
	now := time.Now()
	return &adaptiveTimeout{
		base: base, wake: make(chan struct{}, 1),
		lastAwake: now, last: map[raft.ServerID]lastMessage{}, delays: longest{began: now},
	}
}

// interval returns how often await checks that the process is running.
func (p *adaptiveTimeout) interval() time.Duration { return p.base * 9 / 20 }

// maxQuiet returns the longest normal gap between two heartbeats from a server. Any time beyond it counts as a
// delay. The same limit applies to the gap between two calls of beat, where any time beyond it counts as a stall.
// Every release sends heartbeats at intervals of at most 9/20 of the configured timeout. maxQuiet is longer than
// that, so that a node running an earlier release does not appear delayed.
func (p *adaptiveTimeout) maxQuiet() time.Duration { return p.base / 2 }

// await sleeps for one interval or until wakeNow is called, and then calls beat. It returns false once ctx ends.
func (p *adaptiveTimeout) await(ctx context.Context) bool {
	select {
	case <-time.After(p.interval()):
	case <-p.wake:
	case <-ctx.Done():
		return false
	}
	p.beat()
	return true
}

// wakeNow makes await return early.
func (p *adaptiveTimeout) wakeNow() { tick.Wake(p.wake) }

// beat records that the process is running. Stalls are detected from the gaps between such calls.
func (p *adaptiveTimeout) beat() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.beatAt(time.Now())
}

func (p *adaptiveTimeout) beatAt(now time.Time) {
	if took := now.Sub(p.lastAwake); took >= slowTimeouts*p.base {
		p.stalls[p.stalled%slowStalls] = stall{now, took}
		p.stalled++
	}
	p.own, p.lastAwake = p.ownTime(now), now
}

func (p *adaptiveTimeout) ownTime(now time.Time) time.Duration {
	return p.own + min(now.Sub(p.lastAwake), p.maxQuiet())
}

// hear records a message from a server. A gap longer than the maximum timeout is an outage, and does not count as
// a delay.
func (p *adaptiveTimeout) hear(from raft.ServerID, term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.beatAt(now)
	before := p.at(now)
	w := lastMessage{term, p.own}
	if last, ok := p.last[from]; ok && last.term == term && w.at-last.at < maxTimeoutFactor*p.base {
		p.delays.note(now, w.at-last.at-p.maxQuiet())
	}
	p.last[from] = w
	if p.at(now) > before {
		p.wakeNow()
	}
}

// silent returns how long ago the last message from a server arrived, measured in own time. The second result
// reports whether there was such a message in the given term.
func (p *adaptiveTimeout) silent(from raft.ServerID, term uint64) (d time.Duration, ever bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, ok := p.last[from]
	return p.ownTime(time.Now()) - last.at, ok && last.term == term
}

// tolerates reports whether this node, as the leader, should still report a silent member to the Raft library as
// responsive. The library makes a leader step down if no majority has responded within the leader lease, a fixed
// time of about one base timeout. For a silent member, that time starts only when tolerates stops returning true.
// tolerates therefore allows silence for only the adaptive timeout minus one base timeout, so that the two periods
// add up to the adaptive timeout.
func (p *adaptiveTimeout) tolerates(member raft.ServerID, term uint64) bool {
	silent, ever := p.silent(member, term)
	return ever && silent < p.now()-p.base
}

func (p *adaptiveTimeout) now() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.at(time.Now())
}

func (p *adaptiveTimeout) at(now time.Time) time.Duration {
	return min(p.base+delayFactor*p.delays.now(now), maxTimeoutFactor*p.base)
}

// slow returns 0 unless this node is too slow to lead (see slowStalls). For a node that is too slow, it looks at
// the latest slowStalls long stalls, and returns the duration of the shortest one.
func (p *adaptiveTimeout) slow() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stalled < slowStalls || time.Since(p.stalls[p.stalled%slowStalls].at) > slowPeriod {
		return 0
	}
	return slices.MinFunc(p.stalls[:], func(a, b stall) int { return cmp.Compare(a.took, b.took) }).took
}

// longest tracks the maximum of the durations that were passed to its method note in the current and the previous
// one-minute window.
type longest struct {
	began time.Time // the start of the current window
	of    [2]time.Duration
}

func (l *longest) note(at time.Time, d time.Duration) {
	l.advance(at)
	l.of[0] = max(l.of[0], d)
}

func (l *longest) now(at time.Time) time.Duration {
	l.advance(at)
	return max(l.of[0], l.of[1])
}

func (l *longest) advance(at time.Time) {
	for range l.of {
		if at.Sub(l.began) < time.Minute {
			break
		}
		l.began, l.of = l.began.Add(time.Minute), [2]time.Duration{0, l.of[0]}
	}
	if at.Sub(l.began) >= time.Minute {
		l.began = at // both windows have expired, so start a new one now
	}
}
