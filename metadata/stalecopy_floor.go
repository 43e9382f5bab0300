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

// floor is the minimum log position that a starting server requires of any candidate, including itself. It keeps a
// stale copy (a registry directory that was rolled back) from being elected.
//
// The first check for stale copies compares a server with its marks, the progress that other servers have saved
// about it (see marks.go). Marks are saved only periodically, so a copy that was rolled back only slightly can
// pass that check. The floor instead uses the current progress of the other servers themselves:
//
//   - An entry that any server has applied is committed. Raft elects no leader that lacks such an entry, unless a
//     voter has lost data. A starting server therefore does not vote for a candidate whose log ends before that
//     entry, and does not request votes if its own log ends before it. A voter that has the entry is elected
//     instead.
//   - The last entries of a voter's log may be committed although no running server knows that. For a short time,
//     a starting server therefore also refuses candidates whose log is less up to date than the log of some voter.
//   - If there is only one voter, every entry on any other server came from that voter's log. The voter is stale
//     if it lacks one of them.
type floor struct {
	mu      sync.Mutex
	applied map[codec.Server]mark // the applied index and term that each server has reported since Open
	latest  logEnd                // the last entry of the most up-to-date log among the voters that were asked at startup
	// until this time, candidates whose log is behind the field `latest` are refused; the refusal must end,
	// because the voter with the most up-to-date log may be unable to win an election
	until time.Time
}

// latestTimeouts is the time, in election timeouts, during which a starting server refuses candidates whose log is
// behind floor.latest.
const latestTimeouts = 8

// logEnd identifies the last entry of a log.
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

// above looks for a server that has applied more entries than a candidate's log contains. index and term describe
// the last entry of that log.
//
// above ignores a server whose term is lower than the given term. The candidate's last entry then comes from a
// leader that was elected after the server's term. Either that leader had all entries that the server has applied,
// or the metadata has already diverged.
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

// askLogEnd asks another server where its log ends and records the result. It does nothing if that server is not a
// voter.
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

// answerLogEnd responds with the index and term of the last entry in this node's log. Both are zero if the log is
// empty, or if that entry was removed before it could be read.
func (r *Raft) answerLogEnd() response {
	var last raft.Log
	if index := r.journal.Log.Last(); index == 0 || r.entries.GetLog(index, &last) != nil {
		return response{}
	}
	return response{index: last.Index, term: last.Term}
}

// expectedOf returns the minimum progress that the starting server s must have. That is the mark that this node
// has for s. If s is the only voter, it must also have every entry in this node's log.
func (r *Raft) expectedOf(s codec.Server) mark {
	m := r.markOf(s.Node)
	if voters, self := r.otherVoters(); !self && len(voters) == 1 && voters[0] == s && m.generation == s.Generation {
		m.index = max(m.index, r.journal.Log.Last())
	}
	return m
}

// checkCandidate returns an error if a candidate's log ends below the floor. It accepts every candidate once a
// leader has been elected. If that leader lacked entries, the metadata has already diverged, and refusing votes
// would not undo that (see checkNotStale).
func (r *Raft) checkCandidate(lastIndex, lastTerm uint64) error {
	if by, m, below := r.floor.above(lastIndex, lastTerm); below && !r.hadLeader() {
		return fmt.Errorf("the candidate's log ends at entry %d, and server %s has applied entry %d", lastIndex, by, m.index)
	}
	if r.floor.awaitsLaterThan(logEnd{lastIndex, lastTerm}) && !r.hadLeader() {
		return errLaterLog
	}
	return nil
}

var errLaterLog = errors.New("another voter has a later log than the candidate")

// checkOnlyVoter is like checkCandidate, for the only voter, which needs no vote but its own. No other server can
// be elected instead, so a log below the floor results in ErrEarlierCopy.
func (r *Raft) checkOnlyVoter() error {
	last := max(r.journal.Log.Last(), r.fsm.applied.load())
	by, m, below := r.floor.above(last, 0)
	if !below || !r.isOnlyVoter() {
		return nil
	}
	return fmt.Errorf("%w: it ends at entry %d; server %s has applied entry %d", ErrEarlierCopy, last, by, m.index)
}

func (r *Raft) isOnlyVoter() bool { return onlyVoter(r.servers(), r.self) }

// admittedVotes wraps Raft's stable store so that Raft cannot begin a term before the checks for a stale copy have
// passed (see admission). The transport holds back messages until then, but that is not enough if this server is
// the only voter, because it can then win an election without sending a message.
type admittedVotes struct {
	raft.StableStore
	registry *Raft
}

// SetUint64 implements raft.StableStore. It blocks a new term until the checks for a stale copy have passed. Raft
// uses this method for only two values, the current term and the term of its last vote. A value above the stored
// term is therefore always a new term.
func (v admittedVotes) SetUint64(key []byte, value uint64) error {
	if r := v.registry; value > r.journal.Votes.Term() && !r.admission.granted() {
		select {
		case <-r.admission.open:
		case <-r.ctx.Done():
			// The registry is closing, so the term must not be stored. Raft would panic if this method returned an
			// error. End the calling Raft goroutine instead, so that Shutdown can finish.
			runtime.Goexit()
		}
	}
	return v.StableStore.SetUint64(key, value)
}
