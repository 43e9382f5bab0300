package metadata

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Marks are collected at intervals, so a recent copy of a directory can pass them. This file
// adds what is never out of date: what the other servers have themselves.
//
//   - Whatever any server has applied is committed, and Raft elects no leader that lacks it
//     unless a voter has lost data. So a server that starts neither gives nor asks for a vote
//     for a log that ends below that floor. A voter that has the entries is elected instead.
//   - The last entries of a log may be committed without its server knowing. So for a short
//     time a server that starts also holds out for the voter with the latest log.
//   - An only voter has stored, and committed, every entry that any other server has.
type floor struct {
	mu      sync.Mutex
	applied map[codec.Server]mark // what each said of itself since this registry was opened
	latest  logEnd                // of the voters that were asked at the start
	until   time.Time             // when latest stops counting: that voter may be unable to win
}

// latestTimeouts is for how many election timeouts a server holds out for the latest log.
const latestTimeouts = 8

// logEnd is the last entry of a log.
type logEnd struct{ index, term uint64 }

func (e logEnd) before(other logEnd) bool {
	return e.term < other.term || e.term == other.term && e.index < other.index
}

func (f *floor) noteApplied(by codec.Server, index, term uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.applied == nil {
		f.applied = map[codec.Server]mark{}
	}
	f.applied[by] = mark{by.Generation, index, term}
}

func (f *floor) heardFrom(s codec.Server) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, ok := f.applied[s]
	return ok
}

// above returns a server that has applied entries beyond a log that ends at the given index
// and term. A log of a later term than that server's was written by a later leader, which
// either had those entries or has begun another history already.
func (f *floor) above(index, term uint64) (codec.Server, mark, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for s, m := range f.applied {
		if m.index > index && m.term >= term {
			return s, m, true
		}
	}
	return codec.Server{}, mark{}, false
}

func (f *floor) noteLog(end logEnd, until time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.latest.before(end) {
		f.latest, f.until = end, until
	}
}

func (f *floor) awaitsLaterThan(end logEnd) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return end.before(f.latest) && time.Now().Before(f.until)
}

// askLogEnd notes where the log of another server ends, if that is a voter.
func (r *Raft) askLogEnd(ctx context.Context, other codec.Server) error {
	if voters, _ := r.otherVoters(); !slices.Contains(voters, other) || !r.Knows(Version7) {
		return nil
	}
	a, err := r.call(ctx, other, request{kind: messageLogEnd}, r.cfg.Peers.Term)
	if err == nil {
		r.floor.noteLog(logEnd{a.index, a.term}, time.Now().Add(latestTimeouts*r.cfg.HeartbeatTimeout))
	}
	return err
}

// answerLogEnd names no entry if the log is empty or changes meanwhile.
func (r *Raft) answerLogEnd() answer {
	var last raft.Log
	if index := r.journal.Log.Last(); index == 0 || r.entries.GetLog(index, &last) != nil {
		return answer{}
	}
	return answer{index: last.Index, term: last.Term}
}

// expectedOf is the answer to a server that starts and asks how far it was.
func (r *Raft) expectedOf(s codec.Server) mark {
	m := r.markOf(s.Node)
	if voters, self := r.otherVoters(); !self && len(voters) == 1 && voters[0] == s && m.generation == s.Generation {
		m.index = max(m.index, r.journal.Log.Last())
	}
	return m
}

// checkCandidate refuses the election of a log that ends below the floor. Once there has
// been a leader it is too late for that; see judge.
func (r *Raft) checkCandidate(lastIndex, lastTerm uint64) error {
	if by, m, below := r.floor.above(lastIndex, lastTerm); below && !r.wentOn() {
		return fmt.Errorf("the candidate's log ends at entry %d, and server %s has applied entry %d", lastIndex, by, m.index)
	}
	if r.floor.awaitsLaterThan(logEnd{lastIndex, lastTerm}) && !r.wentOn() {
		return errLaterLog
	}
	return nil
}

var errLaterLog = errors.New("another voter has a later log than the candidate")

// checkOnlyVoter is checkCandidate for a server that needs no vote but its own. Nobody else
// can be elected, so if it is below the floor it is out of service.
func (r *Raft) checkOnlyVoter() error {
	last := max(r.journal.Log.Last(), r.fsm.applied.load())
	by, m, below := r.floor.above(last, 0)
	if !below || !r.isOnlyVoter() {
		return nil
	}
	return fmt.Errorf("%w: it ends at entry %d; server %s has applied entry %d", ErrEarlierCopy, last, by, m.index)
}

func (r *Raft) isOnlyVoter() bool { return onlyVoter(r.servers(), r.self) }

// admittedVotes keeps Raft from beginning a term before the server is admitted. The transport
// cannot do that for an only voter, which is elected without sending a message.
type admittedVotes struct {
	raft.StableStore
	registry *Raft
}

// SetUint64 implements raft.StableStore. The only value above the stored term is a new term.
func (v admittedVotes) SetUint64(key []byte, value uint64) error {
	if r := v.registry; value > r.journal.Votes.Term() && !r.admission.given() {
		select {
		case <-r.admission.open:
		case <-r.ctx.Done():
			runtime.Goexit() // Raft would panic on an error; its deferred calls let Shutdown end
		}
	}
	return v.StableStore.SetUint64(key, value)
}
