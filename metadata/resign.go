package metadata

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A leadership transfer needs the leader's disk and network. If one of them is the problem, the leader resigns
// instead: it sends nothing more in its term, so that the other voters hold an election, and it stays out of that
// election as a candidate. It still votes. resign_disk.go and resign_network.go detect the faults.

const (
	// abstainTimeouts is the time, in election timeouts, for which a node that has resigned asks for no
	// votes. It is long enough for an election among followers with the largest adaptive timeout.
	abstainTimeouts = 4 * maxTimeoutFactor

	// maxResignPause limits the pause between two resignations of one node. The pause starts at handOverPause and
	// doubles, so that a fault that all voters share causes few elections.
	maxResignPause = 5 * time.Minute
)

// resignation describes the last time that this node resigned.
type resignation struct {
	term atomic.Uint64 // 0 if this node has never resigned

	mu    sync.Mutex
	at    time.Time
	pause time.Duration // the minimum time until the next resignation
}

// begin records a resignation in the given term, unless the previous one is too recent.
func (s *resignation) begin(term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch elapsed := time.Since(s.at); {
	case s.term.Load() == term, elapsed < s.pause:
		return false
	case elapsed > 2*maxResignPause:
		s.pause = handOverPause
	default:
		s.pause = tick.Backoff{First: handOverPause, Max: maxResignPause}.Next(s.pause)
	}
	s.at = time.Now()
	s.term.Store(term)
	return true
}

func (s *resignation) age() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.at)
}

// canElect reports whether the given voters, which exclude this node, are a majority. That is never true with one
// or two voters.
func (r *Raft) canElect(voters []codec.Server) bool {
	others, _ := r.otherVoters()
	return len(voters) > (len(others)+1)/2
}

// resign gives up the leadership of the given term. The caller must have checked canElect.
func (r *Raft) resign(term uint64, reason string) {
	if r.Leads() && r.raft.CurrentTerm() == term && r.lead.resignation.begin(term) {
		r.log.Warn("stepping down as the registry leader", "term", term, "reason", reason)
		r.cfg.SteppedDown(reason)
	}
}

// resigned reports whether this node has resigned in its current term.
func (r *Raft) resigned() bool {
	term := r.lead.resignation.term.Load()
	return term != 0 && term == r.raft.CurrentTerm()
}

// silenced reports whether the transport must withhold this node's heartbeats and entries.
func (r *Raft) silenced() bool { return r.resigned() || r.stuck() }

var errResigned = errors.New("this node has just stepped down as the leader")

// checkCampaign returns an error if this node should not ask for votes now. After a resignation, that may span
// several terms, because an election can fail. It ends because this node may be the only one that can win.
func (r *Raft) checkCampaign() error {
	switch {
	case r.space.now() == spaceNone:
		return ErrFull // it would step down at its first entry
	case r.lead.resignation.age() < abstainTimeouts*r.cfg.HeartbeatTimeout:
		return errResigned
	}
	return nil
}
