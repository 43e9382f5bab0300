package chunkstore

import (
	"sync"

	"github.com/partstore/partstore/internal/vfs"
)

// Chunks are appended to files called segments, in which offsets and lengths are counted in units of 4 KiB. A lane
// is a stream of appends that fills one segment at a time. Each appended buffer is either a piece (eight blocks of
// a chunk) or a record (the last blocks of a chunk, and its header). doc.go describes the format.

// run is a series of buffers that are adjacent in one segment, and are written together (see writeRun). The fields
// `unit` and `end` are the offsets at which the run starts and ends.
type run struct {
	segment   *segment
	unit, end uint32
	records   []*record
	buffers   [][]byte
}

// appender appends buffers to a lane. It combines adjacent buffers into one write.
type appender struct {
	lane    *lane
	runs    []*run // each run holds a reference to its segment until release is called
	written int    // number of runs that have been written
}

// add reserves space for buf, whose length must be a whole number of units. It returns the run that contains buf
// and the position of buf. The caller may change the content of buf until the caller calls write.
func (a *appender) add(buf []byte) (*run, place, error) {
	units := uint32(len(buf) / unitSize)
	s, unit, err := a.lane.reserve(units)
	if err != nil {
		return nil, place{}, err
	}
	if n := len(a.runs); n > a.written && a.runs[n-1].segment == s && a.runs[n-1].end == unit {
		a.lane.disk.release(s) // the run already holds a reference to s
	} else {
		a.runs = append(a.runs, &run{segment: s, unit: unit})
	}
	last := a.runs[len(a.runs)-1]
	last.buffers, last.end = append(last.buffers, buf), unit+units
	return last, place{s.number, unit}, nil
}

const (
	// zeroUnits is how many units zeroAhead zeroes at a time. Writing that many zeros takes about as long as one
	// commit of the file system's journal.
	zeroUnits = 4 << 20 / unitSize
	// maxZeroedBatch is the longest run, in units, after which zeroAhead writes zeros. Zeroing means that the
	// space is written twice, first with zeros and later with data. That is clearly cheaper than a journal commit
	// for each run only if the runs are short.
	maxZeroedBatch = 512 << 10 / unitSize
)

var zeros = sync.OnceValue(func() []byte { return vfs.AlignedBuffer(16 * unitSize) })

// zeroAhead makes later syncs cheaper by writing zeros to the space that later runs will use. Segments are
// preallocated, and the first write to preallocated space makes the next sync commit the file system's journal.
// That costs an extra flush of the drive's cache and two seeks. Writing data over zeros that were written earlier
// has no such cost.
//
// zeroAhead appends the zeros to the last run, if that run is short and extends beyond the space that was zeroed
// before. The zeros go into unreserved space, where they could overwrite the data of another goroutine. No other
// goroutine may therefore append to the lane until appender.write returns.
func (a *appender) zeroAhead() {
	last := a.runs[len(a.runs)-1]
	s := last.segment
	if last.end <= s.zeroed || last.end-last.unit > maxZeroedBatch {
		return
	}
	s.zeroed = min(last.end+zeroUnits, s.allocated)
	for left := (int(s.zeroed) - int(last.end)) * unitSize; left > 0; left -= len(zeros()) {
		last.buffers = append(last.buffers, zeros()[:min(left, len(zeros()))])
	}
}

func (a *appender) write() error {
	for _, r := range a.runs[a.written:] {
		a.written++
		a.lane.noteWritten(r.end - r.unit)
		if err := a.lane.writeRun(r); err != nil {
			return a.lane.disk.writeError(err)
		}
	}
	return nil
}

func (a *appender) release() {
	for _, r := range a.runs {
		a.lane.disk.release(r.segment)
	}
}
