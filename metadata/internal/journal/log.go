package journal

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// Log implements raft.LogStore on top of an underlying store that may return corrupt or outdated data. Log detects
// such damage in two ways:
//
//   - It writes every entry with an envelope, which holds the checksums of the entry and of the previous entry
//     (see envelope.go). It verifies the checksum and the index of every entry that it reads.
//   - It records the last entry in a separate small file, the witness (see witness.go). At open, it checks that
//     the log still reaches that entry.
//
// Log reports the first sign of damage to Config.Fail, which takes this server's copy of the registry out of
// service. If a change runs into damage, or fails in a way that leaves its outcome unknown, Log refuses all
// further changes.
//
// The log has no gaps. After Raft has installed a snapshot that is ahead of the log, its next append would leave a
// gap. Log therefore removes all existing entries before such an append.
type Log struct {
	inner   raft.LogStore
	witness *witness
	cfg     Config

	first, last atomic.Uint64 // the indexes of the first and last entry, or 0 if the log is empty; written only under writeMu

	writeMu   chanMutex // serializes changes, and guards the five fields that follow
	term      uint64    // the term of the last entry
	sum       uint32    // the checksum of the last entry, or 0 if unknown
	broken    error
	mirror    *mirror // a second journal on another drive that receives every append, or nil; see mirror.go
	truncated bool    // entries were removed from the end, and no append has succeeded since

	down atomic.Bool // true once the field `broken` is non-nil; can be read without writeMu
}

var _ raft.LogStore = (*Log)(nil)

// openLog verifies every entry of inner, and checks the log against the witness.
func openLog(inner raft.LogStore, w *witness, cfg Config) (*Log, error) {
	c := &Log{inner: inner, witness: w, cfg: cfg, writeMu: newChanMutex()}
	first, err := inner.FirstIndex()
	if err != nil {
		return nil, err
	}
	last, err := inner.LastIndex()
	if err != nil {
		return nil, err
	}
	get := inner.GetLog
	if b, ok := inner.(*boltLog); ok {
		get = b.get // skip the validation of pages, because opening the file has just validated all of them
	}
	seen := w.current()
	for index := first; index <= last && last > 0; index++ {
		var l raft.Log
		e, err := load(get, index, &l)
		if err != nil {
			return nil, err
		}
		switch {
		case l.Term < c.term || !e.follows(c.sum):
			return nil, disk.Damagef("log", "entry %d of term %d does not follow the one before", index, l.Term)
		case index == seen.last && (l.Term != seen.term || e.sum != seen.sum):
			return nil, disk.Damagef("log", "entry %d of term %d was of term %d, or another", index, l.Term, seen.term)
		}
		c.term, c.sum = l.Term, e.sum
	}
	if last < seen.last {
		return nil, disk.Damagef("log", "ends at entry %d, but had entry %d", last, seen.last)
	}
	c.first.Store(first)
	c.last.Store(last)
	return c, nil
}

// load reads the entry at index from the underlying store and verifies it.
func (c *Log) load(index uint64, l *raft.Log) (envelope, error) {
	return load(c.inner.GetLog, index, l)
}

func load(get func(uint64, *raft.Log) error, index uint64, l *raft.Log) (envelope, error) {
	err := get(index, l)
	if errors.Is(err, raft.ErrLogNotFound) {
		return envelope{}, disk.Damagef("log", "entry %d is missing", index)
	}
	if err != nil {
		return envelope{}, fmt.Errorf("log entry %d: %w", index, err)
	}
	e, err := unseal(l)
	if errors.Is(err, codec.ErrMalformed) || err == nil && l.Index != index {
		return envelope{}, disk.Damagef("log", "entry %d: says it is %d: %w", index, l.Index, err)
	}
	return e, err
}

// GetLog implements raft.LogStore. Raft panics if it cannot read an entry that it expects to exist. GetLog
// therefore returns no error for a damaged entry, or for an entry that is missing after Log has stopped accepting
// changes. It returns a placeholder with an invalid envelope instead. The placeholder is harmless: this server is
// out of service by then and applies nothing, and other servers reject the envelope.
func (c *Log) GetLog(index uint64, l *raft.Log) error {
	if !c.has(index) {
		return c.missing(index, l)
	}
	var found raft.Log
	_, err := c.load(index, &found)
	if err != nil {
		// A concurrent DeleteRange may have removed the entry from the underlying store without having updated
		// first and last yet. The error counts as damage only if it recurs while changes are locked out.
		c.writeMu.lock()
		defer c.writeMu.unlock()
		if !c.has(index) {
			return c.missing(index, l)
		}
		_, err = c.load(index, &found)
	}
	if err != nil {
		c.cfg.Fail(err)
		found = invalidEntry(index)
	}
	*l = found
	return nil
}

// missing handles a call of GetLog for an index that is not in the log. It returns raft.ErrLogNotFound, unless Log
// has stopped accepting changes. In that case it stores a placeholder in l and returns nil.
func (c *Log) missing(index uint64, l *raft.Log) error {
	if !c.down.Load() {
		return raft.ErrLogNotFound
	}
	*l = invalidEntry(index)
	return nil
}

// invalidEntry returns a placeholder entry whose envelope no server accepts.
func invalidEntry(index uint64) raft.Log {
	return raft.Log{Index: index, Type: raft.LogCommand, Extensions: []byte{0}}
}

func (c *Log) has(index uint64) bool {
	first := c.first.Load()
	return first != 0 && index >= first && index <= c.last.Load()
}

// First returns the index of the first entry, or 0 if the log is empty.
func (c *Log) First() uint64 { return c.first.Load() }

// Last returns the index of the last entry, or 0 if the log is empty.
func (c *Log) Last() uint64 { return c.last.Load() }

// Removed returns the highest index that has ever been removed from the front of the log. The server needs a
// snapshot that covers this index.
func (c *Log) Removed() uint64 { return c.witness.current().removed }

// FirstIndex implements raft.LogStore.
func (c *Log) FirstIndex() (uint64, error) { return c.First(), nil }

// LastIndex implements raft.LogStore.
func (c *Log) LastIndex() (uint64, error) { return c.Last(), nil }

// Read reads and verifies an entry. Unlike GetLog, it returns an error if the entry is damaged.
func (c *Log) Read(index uint64, l *raft.Log) (err error) {
	_, err = c.load(index, l)
	return err
}

// StoreLog implements raft.LogStore.
func (c *Log) StoreLog(l *raft.Log) error { return c.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. Entries that this server creates as the leader have no envelope yet, and
// StoreLogs adds it. Entries received from a leader already have their envelopes.
//
// In two cases, a failed append leaves Raft relying on entries that the log does not have. StoreLogs then reports
// disk.ErrFault to Config.Fail, so that the node restarts Raft from what the log really contains. The cases are:
//
//   - Raft has just truncated entries that conflict with the leader's, and the append of the leader's entries
//     fails. Raft still believes that the truncated entries exist, and panics when it cannot read them.
//   - This server is the leader, and the entries contain a configuration change that it has created. Raft adopts
//     the configuration even if the append fails, and reverts it only if a later leader overwrites that index.
//     Until then, Raft would compute quorums from a configuration that is in no log.
func (c *Log) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	c.writeMu.lock()
	defer c.writeMu.unlock()
	if c.broken != nil {
		return c.broken
	}
	// ChangesServers looks for entries without an envelope, so it must run before c.store adds the envelopes
	changes := ChangesServers(logs)
	err := c.store(logs)
	if err != nil && c.broken == nil {
		switch {
		case c.truncated:
			return c.markBroken(fmt.Errorf("%w: log: its end was removed for other entries, which cannot be stored: %w", disk.ErrFault, err))
		case changes:
			return c.markBroken(fmt.Errorf("%w: log: a change of the members cannot be stored: %w", disk.ErrFault, err))
		}
	}
	c.truncated = c.truncated && err != nil
	return err
}

// ChangesServers reports whether logs contains a configuration change that this server has created as the leader.
// Such an entry is recognized by having no envelope yet. The bootstrap configuration at index 1 does not count,
// because Raft adopts that configuration only after storing it successfully.
func ChangesServers(logs []*raft.Log) bool {
	return slices.ContainsFunc(logs, func(l *raft.Log) bool {
		return l.Type == raft.LogConfiguration && len(l.Extensions) == 0 && l.Index > 1
	})
}

func (c *Log) store(logs []*raft.Log) error {
	if last := c.last.Load(); last > 0 && logs[0].Index > last+1 {
		if err := c.remove(c.first.Load(), last, true); err != nil {
			return err
		}
	}
	stored := make([]*raft.Log, len(logs))
	last, term, sum := c.last.Load(), c.term, c.sum
	for i, l := range logs {
		e, err := c.accept(l, last, term, sum)
		if err != nil {
			return err
		}
		last, term, sum = l.Index, l.Term, e.sum
		// Copy the entry without its timestamp, AppendedAt. Nothing needs the timestamp, and the checksum does not
		// cover it.
		stored[i] = &raft.Log{Index: l.Index, Term: l.Term, Type: l.Type, Data: l.Data, Extensions: l.Extensions}
	}
	if c.cfg.Storing != nil {
		c.cfg.Storing(stored)
	}
	err := c.mirror.writeBoth(func(to *Journal) error { return to.Log.StoreLogs(stored) }, func() error { return c.inner.StoreLogs(stored) })
	if err != nil {
		return c.checkWriteError(err)
	}
	if c.first.Load() == 0 {
		c.first.Store(logs[0].Index)
	}
	c.last.Store(last)
	c.term, c.sum = term, sum
	if err := c.witness.appended(last, term, sum); err != nil {
		return c.markBroken(err)
	}
	return nil
}

// accept checks that l may follow the previous entry. `last`, `term` and `sum` are the index, term and checksum of
// that previous entry. accept also checks l with Config.Accept. If l has no envelope, accept adds one.
func (c *Log) accept(l *raft.Log, last, term uint64, sum uint32) (envelope, error) {
	var e envelope
	if len(l.Extensions) == 0 {
		e = seal(l, sum)
	} else {
		var err error
		if e, err = unseal(l); err != nil {
			return e, fmt.Errorf("log entry %d, term %d: %w", l.Index, l.Term, err)
		}
	}
	if last > 0 && l.Index != last+1 || l.Term < term || !e.follows(sum) {
		return e, fmt.Errorf("log entry %d, term %d, does not follow entry %d, term %d: %w", l.Index, l.Term, last, term, codec.ErrMalformed)
	}
	return e, c.cfg.Accept(l)
}

// DeleteRange implements raft.LogStore. Raft removes either a prefix that a snapshot covers, or a suffix that
// conflicts with the leader's log. DeleteRange refuses to remove a suffix that contains an applied entry, because
// clients may have seen that entry's effect. As an exception, it allows the removal of the whole log if a snapshot
// covers all its entries.
func (c *Log) DeleteRange(first, last uint64) error {
	c.writeMu.lock()
	defer c.writeMu.unlock()
	if c.broken != nil {
		return c.broken
	}
	from, to := max(first, c.first.Load()), min(last, c.last.Load())
	front := to < c.last.Load()
	if whole := from == c.first.Load(); !front && !(whole && to <= c.cfg.Covered()) {
		if err := c.checkNotApplied(from); err != nil {
			return c.markBroken(err)
		}
	}
	return c.remove(from, to, front)
}

// remove removes the entries in the range [from, to], which must include the first or the last entry of the log.
// If front is true, the entries count as removed from the front of the log: a snapshot must cover them, and the
// index that Removed returns is raised to `to`. If front is false, they count as truncated from the end.
//
// remove updates and syncs the witness before it removes the entries. In the opposite order, a crash between the
// two steps would leave a witness that records an entry which the log lacks, and that would look like damage.
func (c *Log) remove(from, to uint64, front bool) error {
	first, last := c.first.Load(), c.last.Load()
	if first == 0 || from > to {
		return nil
	}
	if from > first && to < last {
		return fmt.Errorf("remove entries %d to %d of %d to %d", from, to, first, last)
	}
	if to == last {
		c.mirror.detach(errLogCut)
	}
	tail, sum := raft.Log{Term: c.term}, c.sum
	switch {
	case from == first && to == last:
		first, last, tail.Term, sum = 0, 0, 0, 0
	case front:
		first = to + 1
	default:
		e, err := c.load(from-1, &tail)
		if err != nil {
			return c.markBroken(err)
		}
		last, sum = from-1, e.sum
	}
	err := c.witness.change(true, func(s *witnessState) {
		s.last, s.term, s.sum = last, tail.Term, sum
		if front {
			s.removed = max(s.removed, to)
		}
	})
	if err != nil {
		return c.markBroken(err)
	}
	if err := c.inner.DeleteRange(from, to); err != nil {
		return c.checkWriteError(err)
	}
	c.first.Store(first)
	c.last.Store(last)
	c.term, c.sum = tail.Term, sum
	c.truncated = c.truncated || !front
	return nil
}

// checkWriteError returns err, an error from the underlying store. If err means that the log is damaged, or that
// the outcome of a change is unknown, checkWriteError also blocks all further changes.
func (c *Log) checkWriteError(err error) error {
	if errors.Is(err, errInDoubt) || errors.Is(err, disk.ErrDamaged) {
		return c.markBroken(err)
	}
	return err
}

// markBroken blocks all further changes, reports err to Config.Fail, and returns err.
func (c *Log) markBroken(err error) error {
	c.broken = err
	c.down.Store(true)
	c.cfg.Fail(err)
	return err
}
