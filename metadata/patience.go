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

// patience is how long this node goes without a word from the others before it
// draws conclusions: a follower stands for election, a leader steps down. On a busy
// machine or network words come late, and each conclusion drawn too soon is a pause
// for every client. So it follows what is seen: the configured time-out, and patienceFactor
// times the longest that a word of a server came late after its last in the same term, in
// this minute and the one before; patienceMost times the time-out at most.
//
// Silence is measured in this node's own time, which stands still while the node
// does: its own stalls say nothing about the others, and would only have it elect
// late. They are kept apart, for people and for who leads.
//
// Nobody has to agree on it. An election takes a majority whose patience is at an
// end, so one slow node neither calls for one nor keeps the others from it.
type patience struct {
	least time.Duration
	look  chan struct{} // ends await early

	mu      sync.Mutex
	pulse   time.Time     // the last time this node was seen to be awake
	own     time.Duration // its own time then
	words   map[raft.ServerID]word
	delays  longest
	stalls  [slowStalls]stall // the last long ones, in a ring
	stalled int               // how many there were
}

// stall is a time in which this node did nothing.
type stall struct {
	at   time.Time // its end
	took time.Duration
}

// word is the last that was heard of a server.
type word struct {
	term uint64
	at   time.Duration // in own time
}

const (
	patienceFactor = 4
	patienceMost   = 5

	// A node that stalls for slowTimeouts times the configured time-out, and does
	// so slowStalls times in slowPeriod, is too slow to lead, and its vote comes late.
	slowTimeouts = 2
	slowStalls   = 3
	slowPeriod   = 2 * time.Minute
)

func newPatience(least time.Duration) *patience {
	now := time.Now()
	return &patience{
		least: least, look: make(chan struct{}, 1),
		pulse: now, words: map[raft.ServerID]word{}, delays: longest{began: now},
	}
}

// interval is how often the node checks that it is awake.
func (p *patience) interval() time.Duration { return p.least * 9 / 20 }

// awake is the longest that a node says nothing of itself while it is awake. A word after that is late.
// It exceeds the heartbeat interval of earlier releases, which is 9/20 of the timeout at most.
func (p *patience) awake() time.Duration { return p.least / 2 }

// await beats after an interval, and returns false once ctx ends.
func (p *patience) await(ctx context.Context) bool {
	select {
	case <-time.After(p.interval()):
	case <-p.look:
	case <-ctx.Done():
		return false
	}
	p.beat()
	return true
}

// lookNow ends await.
func (p *patience) lookNow() { tick.Wake(p.look) }

// beat notes that the node is awake.
func (p *patience) beat() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.beatAt(time.Now())
}

func (p *patience) beatAt(now time.Time) {
	if took := now.Sub(p.pulse); took >= slowTimeouts*p.least {
		p.stalls[p.stalled%slowStalls] = stall{now, took}
		p.stalled++
	}
	p.own, p.pulse = p.ownTime(now), now
}

func (p *patience) ownTime(now time.Time) time.Duration {
	return p.own + min(now.Sub(p.pulse), p.awake())
}

// hear notes a word of a server. A silence that no patience would have outlasted
// was no delay but an outage, and is not counted.
func (p *patience) hear(from raft.ServerID, term uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.beatAt(now)
	before := p.at(now)
	w := word{term, p.own}
	if last, ok := p.words[from]; ok && last.term == term && w.at-last.at < patienceMost*p.least {
		p.delays.note(now, w.at-last.at-p.awake())
	}
	p.words[from] = w
	if p.at(now) > before {
		p.lookNow()
	}
}

// silent is for how long a server has said nothing in a term, in own time.
func (p *patience) silent(from raft.ServerID, term uint64) (d time.Duration, ever bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, ok := p.words[from]
	return p.ownTime(time.Now()) - last.at, ok && last.term == term
}

// tolerates reports whether the silence of a member that this node leads is too short to
// mean anything: the library's leader waits for its lease, the least patience, after that.
func (p *patience) tolerates(member raft.ServerID, term uint64) bool {
	silent, ever := p.silent(member, term)
	return ever && silent < p.now()-p.least
}

func (p *patience) now() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.at(time.Now())
}

func (p *patience) at(now time.Time) time.Duration {
	return min(p.least+patienceFactor*p.delays.now(now), patienceMost*p.least)
}

// slow is 0, or how long this node stands still again and again.
func (p *patience) slow() (least time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stalled < slowStalls || time.Since(p.stalls[p.stalled%slowStalls].at) > slowPeriod {
		return 0
	}
	return slices.MinFunc(p.stalls[:], func(a, b stall) int { return cmp.Compare(a.took, b.took) }).took
}

// longest is the longest of some durations noted in this minute and the one
// before.
type longest struct {
	began time.Time // this minute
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
		l.began = at // nothing was noted for long
	}
}
