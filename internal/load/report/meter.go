package report

import (
	"maps"
	"sync"
	"time"
)

// Bounds of a Meter.
const (
	maxPoints    = 3600 // of a line; then steps become twice as long
	maxNodeLines = 32
	maxCodes     = 50 // of the errors of an operation: the store chooses them
)

// Meter counts the operations of a run. It is safe for concurrent use.
type Meter struct {
	began time.Time

	mu       sync.Mutex
	ops      map[string]*Operation
	open     map[string]*openPoint // by line
	lap      openPoint
	timeline Timeline
	steps    int // that are in the timeline
}

// openPoint is the point of the present step.
type openPoint struct {
	Point
	latency Histogram
	last    time.Time // of a success; before the first, the begin
}

// NewMeter begins to measure. The operations get a row even if they never happen.
func NewMeter(operations ...string) *Meter {
	m := &Meter{began: time.Now(), ops: map[string]*Operation{}, open: map[string]*openPoint{}, timeline: Timeline{1, map[string]Line{}}}
	m.lap.last = m.began
	m.point(All)
	m.point(Writes)
	for _, name := range operations {
		m.op(name)
		m.point(name)
	}
	return m
}

// Sample is one request, and if it succeeded the operation that it ended.
type Sample struct {
	Operation string
	Node      int // counted from 1; 0: none
	Writes    bool
	Bytes     int64
	Error     string // its code; "": success
	GaveUp    bool

	Due, Began time.Time // of the operation
	Sent       time.Time // of the request
}

// Record counts a request that has just ended.
func (m *Meter) Record(s Sample) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.advance()
	m.op(s.Operation).record(s, now)
	m.point(s.Operation).record(s, s.Due, now)
	if s.Operation != WholeUpload {
		m.point(All).record(s, s.Due, now)
		m.lap.record(s, s.Due, now)
	}
	if s.Writes {
		m.point(Writes).record(s, s.Due, now)
	}
	if s.Node > 0 && s.Node <= maxNodeLines {
		m.point(NodeLine(s.Node)).record(s, s.Sent, now)
	}
}

func (o *Operation) record(s Sample, now time.Time) {
	switch {
	case s.Error == "":
		o.Count, o.Bytes = o.Count+1, o.Bytes+s.Bytes
		o.Latency.record(now.Sub(s.Due).Microseconds(), 1)
		o.Service.record(now.Sub(s.Began).Microseconds(), 1)
	case len(o.Errors) >= maxCodes && o.Errors[s.Error] == 0:
		o.Errors["other"]++
	default:
		o.Errors[s.Error]++
	}
	if s.GaveUp {
		o.Failed++
	}
}

func (p *openPoint) record(s Sample, from, now time.Time) {
	if s.Error != "" {
		p.Errors++
		return
	}
	p.Count, p.Bytes, p.Gap, p.last = p.Count+1, p.Bytes+s.Bytes, p.gapAt(now), now
	p.latency.record(now.Sub(from).Microseconds(), 1)
}

func (p *openPoint) gapAt(t time.Time) float64 {
	return max(p.Gap, float64(t.Sub(p.last).Microseconds())/1000)
}

// close returns the point and opens the next.
func (p *openPoint) close(end time.Time) Point {
	closed := p.Point
	closed.Gap, p.Point = p.gapAt(end), Point{}
	if closed.Count > 0 {
		closed.P50, closed.P99 = p.latency.at(50), p.latency.at(99)
		p.latency.counts.Reset()
	}
	return closed
}

func (m *Meter) op(name string) *Operation {
	if m.ops[name] == nil {
		m.ops[name] = &Operation{Errors: map[string]int64{}}
	}
	return m.ops[name]
}

func (m *Meter) point(line string) *openPoint {
	if m.open[line] == nil {
		m.open[line], m.timeline.Lines[line] = &openPoint{last: m.began}, make(Line, m.steps)
	}
	return m.open[line]
}

// advance closes the steps that are over, and returns the time.
func (m *Meter) advance() time.Time {
	for now := time.Now(); ; {
		end := m.began.Add(time.Duration(m.steps+1) * time.Duration(m.timeline.Step) * time.Second)
		if now.Before(end) {
			return now
		}
		for name, p := range m.open {
			m.timeline.Lines[name] = append(m.timeline.Lines[name], p.close(end))
		}
		if m.steps++; m.steps == maxPoints {
			m.timeline, m.steps = m.timeline.Coarser(2), m.steps/2
		}
	}
}

// Total returns the counts and the longest gap of all operations so far.
func (m *Meter) Total() Point {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total(m.advance())
}

func (m *Meter) total(now time.Time) Point {
	return Line{m.timeline.Lines[All].Sum(), m.open[All].Point, {Gap: m.open[All].gapAt(now)}}.Sum()
}

// Lap returns all operations since the Lap before. Unlike a sum of points, it has their true
// percentiles.
func (m *Meter) Lap() Point {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lap.close(time.Now())
}

// Timeline returns the steps that are over.
func (m *Meter) Timeline() Timeline {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.advance()
	return Timeline{m.timeline.Step, maps.Clone(m.timeline.Lines)} // points never change
}

// Report returns a report with what was measured so far.
func (m *Meter) Report() *Report {
	r := &Report{Began: m.began, Timeline: m.Timeline(), Operations: map[string]Operation{}, Servers: []Server{}}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	r.Seconds, r.LongestGap = now.Sub(m.began).Seconds(), m.total(now).Gap
	for name, o := range m.ops {
		r.Operations[name] = Combine(r.Seconds, *o)
	}
	return r
}
