package report

import (
	"maps"
	"sync"
	"time"
)

// Limits of a Meter.
const (
	maxPoints    = 3600 // points per line; beyond this, the step doubles
	maxNodeLines = 32
	maxCodes     = 50 // distinct error codes per operation, since the store can return any
)

// Meter counts the operations of a run. It is safe for concurrent use.
type Meter struct {
	began time.Time

	mu       sync.Mutex
	ops      map[string]*Operation
	open     map[string]*openPoint // by line
	lap      openPoint
	timeline Timeline
	steps    int // the number of steps in the timeline
}

// openPoint is the point of the current step.
type openPoint struct {
	Point
	latency Histogram
	last    time.Time // the time of the last success, or the start if there was none
}

// NewMeter starts a measurement. Each given operation gets a row, even if it never runs.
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

// Sample describes one request. A successful request also completes its operation.
type Sample struct {
	Operation string
	Node      int // counted from 1; 0: none
	Writes    bool
	Bytes     int64
	Error     string // the error code, or "" for success
	GaveUp    bool

	Due, Began time.Time // when the operation was due, and when it began
	Sent       time.Time // when the request was sent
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

// advance closes the steps that have ended, and returns the current time.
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

// Lap returns all operations since the previous call of Lap. Unlike a sum of points, it has their true percentiles.
func (m *Meter) Lap() Point {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lap.close(time.Now())
}

// Timeline returns the completed steps.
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
