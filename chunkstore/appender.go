package chunkstore

import (
	"sync"

	"github.com/partstore/partstore/internal/vfs"
)

// run is a series of adjacent pieces and records.
type run struct {
	segment   *segment
	unit, end uint32
	records   []*record
	buffers   [][]byte
}

// appender appends buffers to a lane, with one write for those that are adjacent.
type appender struct {
	lane    *lane
	runs    []*run // each has a use of its segment until release
	written int    // of the runs
}

// add reserves space for a buffer of whole units, whose content may change until write.
func (a *appender) add(buf []byte) (*run, place, error) {
	units := uint32(len(buf) / unitSize)
	s, unit, err := a.lane.reserve(units)
	if err != nil {
		return nil, place{}, err
	}
	if n := len(a.runs); n > a.written && a.runs[n-1].segment == s && a.runs[n-1].end == unit {
		a.lane.disk.release(s) // one use per run is enough
	} else {
		a.runs = append(a.runs, &run{segment: s, unit: unit})
	}
	last := a.runs[len(a.runs)-1]
	last.buffers, last.end = append(last.buffers, buf), unit+units
	return last, place{s.number, unit}, nil
}

const (
	// zeroUnits is how much is zeroed at a time. That takes about as long as one journal commit.
	zeroUnits = 4 << 20 / unitSize
	// maxZeroedBatch is the largest batch for which writing twice is clearly cheaper than the journal.
	maxZeroedBatch = 512 << 10 / unitSize
)

var zeros = sync.OnceValue(func() []byte { return vfs.AlignedBuffer(16 * unitSize) })

// zeroAhead adds zeros after the last run, if that has used up the previous ones. The first write
// to preallocated space makes the next sync commit the file system's journal, which costs a second
// flush and two seeks. An overwrite does not. Nobody else may append to the lane until write returns.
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
		if err := r.segment.writer.WriteBuffers(r.buffers, int64(r.unit)*unitSize); err != nil {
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
