package chunkstore

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

const (
	// measureEvery makes gather skip its wait for every 16th batch. The duration of that batch shows whether the
	// drive is faster than estimated.
	measureEvery = 16
	// maxGather limits how long gather keeps a batch open for more records.
	maxGather = 250 * time.Millisecond
)

// commit is a group commit: a batch of chunks that are made durable by one sync of each segment file involved. A
// chunk is committed by writing its record, which holds its last blocks and its header. Its earlier blocks are in
// pieces, most of which have been written already. See "Writing" in DESIGN.md.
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
// still writing earlier data from its cache. The sync would have to wait for that data anyway. gather does this
// only on a slow drive that has had several writers within the last second.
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

// append writes records, together with any of their pieces that are still held in memory.
func (c *commit) append(records []*record) error {
	l, d := c.lane, c.lane.disk
	if err := d.writable(); err != nil || len(records) == 0 {
		return err
	}
	// An interim footer lists only durable records, and recovery skips the range before it, so it must precede all
	// records of this batch.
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

// place reserves space for a record and for its pieces that are still in memory. It then assigns the record's
// sequence number and encodes its table, label and header.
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
