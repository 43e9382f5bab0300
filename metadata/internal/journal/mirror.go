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

// A mirror is a journal on another disk. From Mirror on, all that a journal stores is
// stored there at the same time, and nobody hears of it before both have it. If the
// mirror cannot keep up, the journal goes on without it: what it has is true still, and
// it may be brought up again.
type mirror struct {
	*Journal
	timeout func(idle time.Duration) time.Duration // how long the journal waits for the mirror once it is done itself
	lost    func(error)

	abandoned <-chan struct{}
	written   atomic.Pointer[time.Time] // nil before the first write
	gone      atomic.Bool
	starting  sync.Mutex // keeps a write from starting after end
	writes    sync.WaitGroup
}

var (
	// ErrGap reports a mirror that lacks entries which the log does not have any more:
	// it needs a snapshot first.
	ErrGap = errors.New("a snapshot is missing between the mirror and the log")

	// ErrOlder reports a journal that is older than its mirror, and cannot go on from there.
	ErrOlder = errors.New("the registry is older than its mirror")

	// ErrMirrorLate reports a mirror that the journal has stopped waiting for.
	ErrMirrorLate = errors.New("the mirror's drive did not respond")
	errLogCut     = errors.New("the end of the log was removed")
)

// start runs write in the background, unless the mirror is gone.
func (m *mirror) start(write func()) bool {
	m.starting.Lock()
	defer m.starting.Unlock()
	if m.gone.Load() {
		return false
	}
	m.writes.Go(write)
	return true
}

// end refuses new writes and waits for the running ones.
func (m *mirror) end() {
	m.starting.Lock()
	m.gone.Store(true)
	m.starting.Unlock()
	m.writes.Wait()
}

// along runs do while the mirror, if there is one, stores the same.
func (m *mirror) along(store func(*Journal) error, do func() error) error {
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
		m.leave(errMirror)
	case <-m.abandoned:
		m.leave(ErrMirrorLate)
	case <-late.C:
		m.leave(fmt.Errorf("%w for %s", ErrMirrorLate, timeout))
	}
	return err
}

// Abandon makes the journal that is mirrored to j continue without it, even during a write.
func (j *Journal) Abandon() { tick.Wake(j.abandon) }

// leave has the journal go on without its mirror because of err; nil: it stays.
func (m *mirror) leave(err error) {
	if m != nil && err != nil && !m.gone.Swap(true) {
		m.lost(err)
	}
}

// Mirror brings to up to what j has, whose word counts, and makes it the mirror. Lost
// hears, once, why it is none any more; it must not wait for the journal. End, which is
// never nil, ends it, and returns when nothing is written there.
func (j *Journal) Mirror(ctx context.Context, to *Journal, timeout func(idle time.Duration) time.Duration, lost func(error)) (end func(), err error) {
	var failed error
	m := &mirror{Journal: to, abandoned: to.abandon, timeout: timeout, lost: func(err error) { failed = err }}
	end = m.end
	if to.Log.Last() > 0 && to.Log.term > j.Votes.Term() {
		return end, fmt.Errorf("%w, which has term %d", ErrOlder, to.Log.term)
	}
	if err := to.Log.yield(j.Log); err != nil {
		return end, err
	}
	if err := to.Log.follow(ctx, j.Log); err != nil { // while others write
		return end, err
	}
	j.Log.turn.take()
	defer j.Log.turn.giveUp()
	j.Votes.turn.take()
	defer j.Votes.turn.giveUp()
	if err := errors.Join(j.Log.broken, j.Votes.broken); err != nil {
		return end, err
	}
	_ = m.along(func(to *Journal) error {
		if err := to.Log.follow(ctx, j.Log); err != nil {
			return err
		}
		return to.Votes.adopt(j.Votes.now())
	}, func() error { return nil })
	if failed != nil {
		return end, failed
	}
	m.lost = lost
	j.Log.mirror, j.Votes.mirror = m, m
	return end, nil
}

// Learn takes over what a mirror of j has and j lacks: a crash came between the two
// writes, or j is an earlier copy of itself. By Raft's rule the log with the later term is
// the newer one, and of those of one term the longer. It is used before Raft is there.
func (j *Journal) Learn(mirror *Journal) error {
	ours, theirs := j.Log, mirror.Log
	term, last := ours.term, ours.Last()
	if last == 0 {
		term, last = j.Votes.Term(), ours.cfg.Covered()
	}
	if theirs.Last() > 0 && (theirs.term > term || theirs.term == term && theirs.Last() > last) {
		met, err := ours.meets(theirs)
		if err != nil {
			return err
		}
		if met != ours.Last() || met == 0 && (last > 0 || theirs.First() > 1) {
			return fmt.Errorf("%w: it ends at entry %d of term %d, and the mirror at entry %d of term %d", ErrOlder, last, term, theirs.Last(), theirs.term)
		}
		if err := ours.follow(context.Background(), theirs); err != nil {
			return err
		}
	}
	if now := mirror.Votes.now(); now.term > j.Votes.Term() {
		return j.Votes.adopt(now)
	}
	return nil
}

// adopt takes over what another vote of the same server says.
func (s *Votes) adopt(v vote) error {
	if now := s.now(); now.term == v.term && now.votedTerm == v.votedTerm && now.candidate == v.candidate {
		return nil
	}
	return s.change(func(now *vote) { now.term, now.votedTerm, now.candidate = v.term, v.votedTerm, v.candidate })
}

// meets returns the last entry that both logs have; 0: none.
func (c *Log) meets(other *Log) (uint64, error) {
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

// yield removes what the other log does not have from the end of c, if that may be of a write
// that failed there. More is of a time that the other log knows nothing of.
func (c *Log) yield(to *Log) error {
	if c.Last() < to.First() {
		return nil // nobody can tell any more
	}
	met, err := c.meets(to)
	if err != nil || met == c.Last() {
		return err
	}
	if more := c.Last() - met; more > followBatch {
		return fmt.Errorf("%w, which has %d other entries", ErrOlder, more)
	}
	return c.DeleteRange(met+1, c.Last())
}

// followBatch is how many entries a log takes over together, and Raft stores at most.
const followBatch = 64

// follow copies the entries that from has and c lacks, one batch at a time. It returns after
// the batch that reaches the end of from, which may keep growing.
func (c *Log) follow(ctx context.Context, from *Log) error {
	for ctx.Err() == nil {
		next, first, last := c.Last()+1, from.First(), from.Last()
		if next < first {
			if c.cfg.Covered() < first-1 {
				return ErrGap
			}
			next = first
		}
		var entries []*raft.Log
		for ; next <= last && len(entries) < followBatch; next++ {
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

// restoredTerms is how far the term of a restored journal is ahead of what its mirror knew.
// The lost one may have gone on without its mirror for a while.
const restoredTerms = 1 << 20

// Restore fills an empty journal with what a mirror has.
func (j *Journal) Restore(mirror *Journal) error {
	if err := j.Log.follow(context.Background(), mirror.Log); err != nil {
		return err
	}
	v := mirror.Votes.now()
	v.term += restoredTerms
	return j.Votes.adopt(v)
}

// Seen is what Look found.
type Seen struct {
	Owner codec.Owner
	Term  uint64
	Last  uint64
}

// Look reads whose journal is in dir, and how far it goes at least.
func Look(fs vfs.FS, dir string) (s Seen, err error) {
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
	seen, err := decodeSighting(b)
	return Seen{v.owner, v.term, seen.last}, err
}

func readSector(fs vfs.FS, dir, name string) ([]byte, error) {
	s, err := disk.OpenSector(fs, filepath.Join(dir, name), name)
	if err != nil {
		return nil, err
	}
	b, err := s.Read()
	return b, errors.Join(err, s.Close())
}
