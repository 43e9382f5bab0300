package journal

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// A mirror is a second journal (Raft log, term and vote) on another drive of the same node. The journal that Raft
// uses is called the primary. After Journal.Mirror has attached a mirror, every append and every change of the
// term or vote is written to both journals in parallel, and returns only when both writes have finished.
//
// If the mirror fails or is too slow, the primary detaches it and continues alone. The mirror is then out of date
// but still valid, and Journal.Mirror can bring it up to date later.
type mirror struct {
	*Journal
	// timeout returns how long to wait for the mirror's write once the primary's write has finished. idle is the
	// time since the mirror's previous write. It matters because a drive that has been idle for long may have to
	// spin up first.
	timeout func(idle time.Duration) time.Duration
	lost    func(error)

	abandoned <-chan struct{}
	written   atomic.Pointer[time.Time] // the time of the mirror's last write, or nil before the first
	gone      atomic.Bool
	starting  sync.Mutex // prevents a write from starting after the method `end` has been called
	writes    sync.WaitGroup
}

var (
	// ErrGap reports that the mirror lacks entries which the primary log has already removed. The mirror needs a
	// snapshot before it can catch up.
	ErrGap = errors.New("a snapshot is missing between the mirror and the log")

	// ErrOlder reports that the mirror has newer entries than the primary, and that the two logs cannot be
	// reconciled automatically.
	ErrOlder = errors.New("the registry is older than its mirror")

	// ErrMirrorLate reports that the primary journal has stopped waiting for a write to the mirror.
	ErrMirrorLate = errors.New("the mirror's drive did not respond")
	errLogCut     = errors.New("the end of the log was removed")
)

// start runs write in a new goroutine. If the mirror has been detached, it returns false instead.
func (m *mirror) start(write func()) bool {
	m.starting.Lock()
	defer m.starting.Unlock()
	if m.gone.Load() {
		return false
	}
	m.writes.Go(write)
	return true
}

// end prevents new writes to the mirror, and waits for the running writes to finish.
func (m *mirror) end() {
	m.starting.Lock()
	m.gone.Store(true)
	m.starting.Unlock()
	m.writes.Wait()
}

// writeBoth performs one write on both journals concurrently. The callback `do` writes to the primary, and the
// callback `store` writes to the mirror's journal. If m is nil or detached, writeBoth writes only to the primary.
// It returns the error of the primary's write. If either write fails, or the mirror's write takes too long,
// writeBoth detaches the mirror.
func (m *mirror) writeBoth(store func(*Journal) error, do func() error) error {
	if m == nil {
		return do()
	}
	began, stored := time.Now(), make(chan error, 1)
	if !m.start(func() { stored <- store(m.Journal) }) {
		return do()
	}
	err := do()
	idle := time.Duration(math.MaxInt64)
	if at := m.written.Load(); at != nil {
		idle = began.Sub(*at)
	}
	timeout := m.timeout(idle)
	late := time.NewTimer(timeout)
	defer late.Stop()
	select {
	case errMirror := <-stored:
		if errMirror == nil && err != nil {
			errMirror = fmt.Errorf("the mirror has what the journal could not store: %w", err)
		}
		m.written.Store(new(time.Now()))
		m.detach(errMirror)
	case <-m.abandoned:
		m.detach(ErrMirrorLate)
	case <-late.C:
		m.detach(fmt.Errorf("%w for %s", ErrMirrorLate, timeout))
	}
	return err
}

// Abandon is called on a mirror's journal j whose drive does not respond. If the primary is waiting for a write to
// j, the primary stops waiting and detaches j. Otherwise, the primary detaches j at the next write.
func (j *Journal) Abandon() { tick.Wake(j.abandon) }

// detach stops mirroring and reports err as the reason. It does nothing if err is nil.
func (m *mirror) detach(err error) {
	if m != nil && err != nil && !m.gone.Swap(true) {
		m.lost(err)
	}
}

// Mirror brings the journal `to` up to date with j, and then attaches `to` as the mirror of j. Entries of the
// mirror that conflict with those of j are removed. `timeout` limits the wait for each write to the mirror; see
// mirror.timeout.
//
// If the mirror is detached later, the callback `lost` is called once with the reason. That callback runs while j
// is locked, so it must not wait for j. The returned function, `end`, stops mirroring, and returns when no write
// to the mirror is in progress. `end` is never nil, even if Mirror fails.
func (j *Journal) Mirror(ctx context.Context, to *Journal, timeout func(idle time.Duration) time.Duration, lost func(error)) (end func(), err error) {
	var failed error
	m := &mirror{Journal: to, abandoned: to.abandon, timeout: timeout, lost: func(err error) { failed = err }}
	end = m.end
	surplus, err := j.Surplus(to)
	if err == nil && surplus > 0 {
		err = to.Log.DeleteRange(to.Log.Last()-surplus+1, to.Log.Last())
	}
	if err != nil {
		return end, err
	}
	if err := to.Log.copyFrom(ctx, j.Log); err != nil { // copy most entries without blocking appends to j
		return end, err
	}
	j.Log.writeMu.lock()
	defer j.Log.writeMu.unlock()
	j.Votes.writeMu.lock()
	defer j.Votes.writeMu.unlock()
	if err := errors.Join(j.Log.broken, j.Votes.broken); err != nil {
		return end, err
	}
	_ = m.writeBoth(func(to *Journal) error {
		if err := to.Log.copyFrom(ctx, j.Log); err != nil {
			return err
		}
		return to.Votes.adopt(j.Votes.current())
	}, func() error { return nil })
	if failed != nil {
		return end, failed
	}
	m.lost = lost
	j.Log.mirror, j.Votes.mirror = m, m
	return end, nil
}

// CatchUpFromMirror copies to j the entries and the term that mirror has and j lacks. It must be called before
// Raft starts. The mirror can be ahead if a crash came between the two parallel writes, or if j is a stale copy,
// for example from a VM snapshot.
//
// The logs are compared as in a Raft election: the log with the higher last term is newer, and for equal terms the
// longer log is newer. If the mirror's log is newer but does not continue from the last entry of j,
// CatchUpFromMirror returns ErrOlder.
func (j *Journal) CatchUpFromMirror(mirror *Journal) error {
	ours, theirs := j.Log, mirror.Log
	if err := j.copyFirstEntry(theirs); err != nil {
		return err
	}
	term, last := ours.term, ours.Last()
	if last == 0 {
		term, last = j.Votes.Term(), ours.cfg.Covered()
	}
	if theirs.Last() > 0 && (theirs.term > term || theirs.term == term && theirs.Last() > last) {
		common, err := ours.lastCommonIndex(theirs)
		if err != nil {
			return err
		}
		if common != ours.Last() || common == 0 && (last > 0 || theirs.First() > 1) {
			return fmt.Errorf("%w: it ends at entry %d of term %d, and the mirror at entry %d of term %d", ErrOlder, last, term, theirs.Last(), theirs.term)
		}
		if err := ours.copyFrom(context.Background(), theirs); err != nil {
			return err
		}
	}
	if now := mirror.Votes.current(); now.term > j.Votes.Term() {
		return j.Votes.adopt(now)
	}
	return nil
}

// copyFirstEntry completes the first append to an empty log, such as that of a rebuilt registry, if only the mirror
// has stored it. That entry follows the snapshot, and has the journal's current term.
func (j *Journal) copyFirstEntry(mirror *Log) error {
	next := j.Log.cfg.Covered() + 1
	if j.Log.Last() > 0 || !mirror.has(next) {
		return nil
	}
	var first raft.Log
	if err := mirror.Read(next, &first); err != nil || first.Term != j.Votes.Term() {
		return err
	}
	return j.Log.StoreLog(&first)
}

// adopt stores the term and vote of v, which comes from another journal of the same server.
func (s *Votes) adopt(v vote) error {
	if now := s.current(); now.term == v.term && now.votedTerm == v.votedTerm && now.candidate == v.candidate {
		return nil
	}
	return s.change(func(now *vote) { now.term, now.votedTerm, now.candidate = v.term, v.votedTerm, v.candidate })
}

// lastCommonIndex returns the index of the last entry that is identical in both logs, or 0 if there is no such
// entry.
func (c *Log) lastCommonIndex(other *Log) (uint64, error) {
	for i := min(c.Last(), other.Last()); i > 0 && i >= max(c.First(), other.First()); i-- {
		var a, b raft.Log
		ours, err := c.load(i, &a)
		if err != nil {
			return 0, err
		}
		theirs, err := other.load(i, &b)
		if err != nil {
			return 0, err
		}
		if a.Term == b.Term && ours.sum == theirs.sum {
			return i, nil
		}
	}
	return 0, nil
}

// Surplus returns how many entries at the end of the mirror's log are not in j. One append that succeeded on the
// mirror and failed on j can leave up to maxBatchEntries such entries. If there are more than that, or the mirror has a
// later term, j must have lost entries, and Surplus returns ErrOlder.
func (j *Journal) Surplus(mirror *Journal) (uint64, error) {
	c := mirror.Log
	if c.Last() > 0 && c.term > j.Votes.Term() {
		return 0, fmt.Errorf("%w, which has term %d", ErrOlder, c.term)
	}
	if c.Last() < j.Log.First() {
		return 0, nil // the logs do not overlap, so they cannot be compared
	}
	common, err := c.lastCommonIndex(j.Log)
	if err != nil {
		return 0, err
	}
	more := c.Last() - common
	if more > maxBatchEntries {
		return 0, fmt.Errorf("%w, which has %d other entries", ErrOlder, more)
	}
	return more, nil
}

// maxBatchEntries is the number of entries that copyFrom copies per append. It is also the maximum number of
// entries that Raft appends at once.
const maxBatchEntries = 64

// copyFrom extends c with the entries of the log `from` that come after the last entry of c. It copies them in
// batches, and `from` may keep growing meanwhile. Before each batch, copyFrom reads the last index of `from`
// again. It returns after the first batch that includes the entry at that index.
func (c *Log) copyFrom(ctx context.Context, from *Log) error {
	for ctx.Err() == nil {
		next, first, last := c.Last()+1, from.First(), from.Last()
		if next < first {
			if c.cfg.Covered() < first-1 {
				return ErrGap
			}
			next = first
		}
		var entries []*raft.Log
		for ; next <= last && len(entries) < maxBatchEntries; next++ {
			l := new(raft.Log)
			if _, err := from.load(next, l); err != nil {
				return err
			}
			entries = append(entries, l)
		}
		if err := c.StoreLogs(entries); err != nil || next > last {
			return err
		}
	}
	return ctx.Err()
}

// restoredTerms is added to the term when a journal is restored from a mirror or rebuilt from a damaged journal.
// The original journal may have reached later terms than the surviving data shows. The new term must exceed all of
// those terms, so that the server does not vote or lead twice in one term.
const restoredTerms = 1 << 20

// Restore fills the empty journal j with the entries and the vote of mirror, and raises the term by restoredTerms.
func (j *Journal) Restore(mirror *Journal) error {
	if err := j.Log.copyFrom(context.Background(), mirror.Log); err != nil {
		return err
	}
	v := mirror.Votes.current()
	v.term += restoredTerms
	return j.Votes.adopt(v)
}

// Summary describes a journal. Owner is the cluster and server that it belongs to, and Term is its current term.
// Last is a lower bound for the index of its last entry.
type Summary struct {
	Owner codec.Owner
	Term  uint64
	Last  uint64
}

// ReadSummary returns a summary of the journal in dir, without opening its log. It reads only two small files: the
// vote file, and the witness file, which records the log's last index (see witness.go).
func ReadSummary(fs vfs.FS, dir string) (s Summary, err error) {
	b, err := readSector(fs, dir, VoteName)
	if err != nil {
		return s, err
	}
	v, err := decodeVote(b)
	if err != nil {
		return s, err
	}
	if b, err = readSector(fs, dir, WitnessName); err != nil {
		return s, err
	}
	seen, err := decodeWitness(b)
	return Summary{v.owner, v.term, seen.last}, err
}

func readSector(fs vfs.FS, dir, name string) ([]byte, error) {
	s, err := disk.OpenSector(fs, filepath.Join(dir, name), name)
	if err != nil {
		return nil, err
	}
	b, err := s.Read()
	return b, errors.Join(err, s.Close())
}
