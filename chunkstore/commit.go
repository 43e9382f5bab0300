package chunkstore

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

const (
	// measureEvery is how often a batch is closed at once, which shows whether the drive is faster than estimated.
	measureEvery = 16
	// maxGather limits how long a batch stays open.
	maxGather = 250 * time.Millisecond
)

// commit is a batch of records that share a sync.
type commit struct {
	appender
	segments []*segment // with the records and their pieces
	records  int
}

// commit makes the records of a batch durable and visible.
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
	l.disk.show(c.runs)
	return nil
}

// gather writes records as they arrive, while a slow drive with several writers is still emptying
// its cache. The sync would have to wait for that anyway.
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

// append writes records and their held pieces.
func (c *commit) append(records []*record) error {
	l, d := c.lane, c.lane.disk
	if err := d.writable(); err != nil || len(records) == 0 {
		return err
	}
	if c.records == 0 { // an interim footer must not follow a record that it does not list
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

// place reserves space for a record and its held pieces, and completes the record.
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

// backlog estimates how long the drive still needs for what the lane has written.
func (l *lane) backlog() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.drained)
}

// takeWritten returns how many units have been appended since its last call, and when the first was.
func (l *lane) takeWritten() (units int64, since time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	units, l.written = l.written, 0
	return units, l.writtenSince
}

// noteWritten counts units that are about to be written.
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
