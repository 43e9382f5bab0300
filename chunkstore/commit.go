package chunkstore

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// This file makes new chunks durable. Chunks are appended to files called segments, and a lane is a stream of
// appends that fills one segment at a time. A long chunk is written in groups of eight blocks, called pieces,
// while its data arrives. Every chunk ends with a record, which holds its last blocks, a table of the positions of
// its pieces, and a header. The chunk is committed once its pieces and its record are synced.

const (
	// measureEvery makes gather skip its wait for one batch in 16, in order to measure the drive's write rate.
	// gather waits as long as the writes would take at the estimated rate, and the measurement includes that wait.
	// Only a batch that does not wait can therefore show that the drive is faster than estimated.
	measureEvery = 16
	// maxGather limits how long gather keeps a batch open for more records.
	maxGather = 250 * time.Millisecond
)

// commit is a group commit: a batch of chunks that are made durable by one sync of each segment involved. See
// "Writing" in DESIGN.md.
type commit struct {
	appender
	segments []*segment // segments to sync: those that hold the records and their pieces
	records  int
}

// commit writes and syncs the records of a batch, and then makes their chunks visible to readers.
func (l *lane) commit(b *batch[*record]) error {
	c := commit{appender: appender{lane: l}}
	defer c.release()
	if err := c.gather(b); err != nil {
		return err
	}
	defer l.takeTurn()()
	if err := c.append(b.close()); err != nil {
		return err
	}
	if c.records > 1 || l.writers.Load() > 1 {
		l.shared = time.Now()
	}
	l.unsynced.Store(0)
	units, since := l.takeWritten()
	if err := l.disk.syncAll(c.segments); err != nil {
		return err
	}
	l.disk.medium.noteDurable(units, time.Since(since))
	l.disk.publish(c.runs)
	return nil
}

// gather keeps the batch open, and writes records as they arrive, for as long as the drive is estimated to be
// still writing earlier data from its cache. The batch's sync would have to wait for that data anyway, so more
// chunks can share the sync at little cost. gather does nothing unless the drive is slow and the lane has had
// several writers within the last second.
func (c *commit) gather(b *batch[*record]) error {
	l := c.lane
	if l.disk.medium.get() == vfs.Fast || time.Since(l.shared) > time.Second {
		return nil
	}
	if l.gathers++; l.gathers%measureEvery == 0 {
		return nil
	}
	for end := time.Now().Add(maxGather); time.Now().Before(end); {
		records := b.take(min(l.backlog(), time.Until(end)))
		if len(records) == 0 && l.backlog() <= 0 {
			break
		}
		endTurn := l.takeTurn()
		err := c.append(records)
		endTurn()
		if err != nil {
			return err
		}
	}
	return nil
}

// append writes records, together with any pieces of the same chunks that are still held in memory.
func (c *commit) append(records []*record) error {
	l, d := c.lane, c.lane.disk
	if err := d.writable(); err != nil || len(records) == 0 {
		return err
	}
	// From time to time, the lane writes an interim footer: a list of the records that are already durable in the
	// segment. Recovery after a crash trusts that list, and does not scan the range that precedes the footer. The
	// records of this batch are not in the list, so they must come after the footer, or recovery would miss them.
	if c.records == 0 {
		footer, err := l.interim()
		if err != nil {
			return err
		}
		if footer != nil {
			c.runs = append(c.runs, footer)
		}
	}
	for _, r := range records {
		if err := c.place(r); err != nil {
			return err
		}
	}
	if l == &d.short && d.medium.get() == vfs.Spinning {
		c.zeroAhead()
	}
	if err := c.write(); err != nil {
		return err
	}
	for _, r := range c.runs {
		c.include(r.segment)
	}
	for _, r := range records {
		r.body.freeHeld()
		c.include(r.body.segments...)
	}
	return nil
}

// place reserves space for a record, and for the chunk's pieces that are still in memory. It then assigns the
// record's sequence number, which orders all records of the drive. Finally it encodes the end of the record: the
// table of the pieces' positions, the chunk's label (opaque metadata from the caller) and the header.
func (c *commit) place(r *record) error {
	if err := r.body.place(&c.appender, r.body.buffers()); err != nil {
		return err
	}
	last, at, err := c.add(r.buf)
	if err != nil {
		return err
	}
	r.at, r.sequence = at, c.lane.disk.sequence.Add(1)
	appendTail(r.buf[:len(r.buf)-int(r.tail())], NewSeal(r.id), r.body.table, r.label)
	r.encode(r.buf[len(r.buf)-headerSize:], last.segment.salt, at.unit)
	last.records = append(last.records, r)
	c.records++
	return nil
}

func (c *commit) include(segments ...*segment) {
	for _, s := range segments {
		if !slices.Contains(c.segments, s) {
			c.segments = append(c.segments, s)
		}
	}
}

// backlog estimates how much longer the drive needs to store the data that the lane has written.
func (l *lane) backlog() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.drained)
}

// takeWritten returns the number of 4 KiB units that the lane has written since the previous call, and the time of
// the first of those writes.
func (l *lane) takeWritten() (units int64, since time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	units, l.written = l.written, 0
	return units, l.writtenSince
}

// noteWritten counts units that are about to be written, and updates the estimate that backlog returns.
func (l *lane) noteWritten(units uint32) {
	each := l.disk.medium.unitTime()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.written == 0 {
		l.writtenSince = time.Now()
	}
	l.written += int64(units)
	l.drained = time.Now().Add(min(max(time.Until(l.drained), 0)+time.Duration(units)*each, maxGather))
}
