package report

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/mix"
)

// Limits of a Meter.
const (
	maxPoints    = 3600 // points per line; beyond this, the step doubles
	maxNodeLines = 32
	maxCodes     = 50 // distinct error codes per operation, since the store can return any
)

// Meter counts the operations of a run. It is safe for concurrent use.
type Meter struct {
	began time.Time // the end of the warm-up
	plan  Plan

	mu       sync.Mutex
	ops      map[string]*Operation
	open     map[string]*openPoint // by line
	lap      openPoint
	timeline Timeline
	steps    int // the number of steps in the timeline

	eased         time.Time     // when the load began to end; zero before
	aside         time.Duration // that the clients spent on other work before then
	warmUp        WarmUp
	reads, writes stallWatch
	stages        []Stage
}

// openPoint is the point of the current step.
type openPoint struct {
	Point
	latency Histogram
	last    time.Time // the time of the last success, or the start if there was none
}

// Plan describes the run that a Meter measures.
type Plan struct {
	Operations []string // each gets a row, even if it never runs
	WarmUp     time.Duration
	Clients    int
	Rate       mix.Rate
}

// NewMeter starts a measurement without a warm-up. Each given operation gets a row.
func NewMeter(operations ...string) *Meter { return Plan{Operations: operations}.Start() }

// Start starts the warm-up, which the measurement follows.
func (p Plan) Start() *Meter {
	now := time.Now()
	m := &Meter{
		began: now.Add(p.WarmUp), plan: p, stages: newStages(p.Rate), warmUp: WarmUp{Seconds: p.WarmUp.Seconds()},
		ops: map[string]*Operation{}, open: map[string]*openPoint{}, timeline: Timeline{1, map[string]Line{}},
	}
	m.lap.last, m.reads.succeeded, m.writes.succeeded = m.began, now, now
	m.point(All)
	m.point(Writes)
	for _, name := range p.Operations {
		m.op(name)
		m.point(name)
	}
	return m
}

// Began returns when the warm-up ends.
func (m *Meter) Began() time.Time { return m.began }

// WarmUp counts the requests that ended before the measurement. They count for the verdict, but not for the figures.
type WarmUp struct {
	Seconds float64 `json:"seconds"`
	Count   int64   `json:"count"`
	Errors  int64   `json:"errors"`
	Failed  int64   `json:"failed"`
}

func (w *WarmUp) record(s Sample) {
	switch {
	case s.Operation == WholeUpload:
	case s.Error == "":
		w.Count++
	case s.GaveUp:
		w.Errors, w.Failed = w.Errors+1, w.Failed+1
	default:
		w.Errors++
	}
}

// Sample describes one request. A successful request also completes its operation.
type Sample struct {
	Operation string
	Node      int // counted from 1; 0: none
	Writes    bool
	Bytes     int64
	Size      int64  // of the object or part; 0 if the operation has none
	Error     string // the error code, or "" for success
	GaveUp    bool

	Due, Began time.Time // when the operation was due, and when it began
	Sent       time.Time // when the request was sent
	FirstByte  time.Time // of a body that was read; else zero
	Arrival    time.Time // when its round or step was due; zero in a closed loop
}

// Record counts a request that has just ended.
func (m *Meter) Record(s Sample) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.advance()
	if s.Writes {
		m.writes.note(s, now)
	} else if s.Operation != WholeUpload {
		m.reads.note(s, now)
	}
	if s.Error == "" {
		o, share := m.op(s.Operation), m.shareUnderLoad(s, now)
		o.PerSecond, o.BytesPerSec = o.PerSecond+share, o.BytesPerSec+share*float64(s.Bytes) // Report divides them
	}
	if now.Before(m.began) {
		m.warmUp.record(s)
		return
	}
	for _, t := range []*time.Time{&s.Due, &s.Began, &s.Sent} {
		if m.plan.WarmUp > 0 && t.Before(m.began) {
			*t = m.began // only the wait after the warm-up counts
		}
	}
	m.op(s.Operation).record(s, now)
	if stage := m.stageAt(s.Arrival); stage != nil {
		stage.record(s, now)
	}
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

// shareUnderLoad returns how much of an operation's time lay between the warm-up and the end of the load.
func (m *Meter) shareUnderLoad(s Sample, now time.Time) float64 {
	from, to := s.Began, now
	if m.plan.WarmUp > 0 && from.Before(m.began) {
		from = m.began
	}
	if !m.eased.IsZero() {
		to = m.eased
	}
	if from.Equal(s.Began) && m.eased.IsZero() {
		return 1
	}
	return max(0, to.Sub(from).Seconds()) / max(now.Sub(s.Began), 1).Seconds()
}

// Ease notes that the clients start no more work. What they finish afterwards counts for the rates only in part.
func (m *Meter) Ease() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.eased.IsZero() {
		m.eased = time.Now()
	}
}

// Aside takes a client's share of the time since began out of the rates of a closed loop, because it did other work.
func (m *Meter) Aside(began time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.plan.Clients > 0 && !m.plan.Rate.Open() {
		worked := cmp.Or(m.eased, time.Now()).Sub(began) - max(0, m.began.Sub(began))
		m.aside += max(0, worked) / time.Duration(m.plan.Clients)
	}
}

func (o *Operation) record(s Sample, now time.Time) {
	if s.Error == "" {
		o.Service.record(now.Sub(s.Began).Microseconds(), 1)
		if s.Size > 0 {
			o.sizeClass(s.Size).Latency.record(now.Sub(s.Due).Microseconds(), 1)
		}
	}
	o.count(s, now)
}

// count records only the outcome and the latencies that a user sees.
func (o *Operation) count(s Sample, now time.Time) {
	switch {
	case s.Error == "":
		o.Count, o.Bytes = o.Count+1, o.Bytes+s.Bytes
		o.Latency.record(now.Sub(s.Due).Microseconds(), 1)
		if !s.FirstByte.IsZero() {
			o.FirstByte.record(s.FirstByte.Sub(s.Due).Microseconds(), 1)
		}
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
	r.Seconds, r.LongestGap = max(0, now.Sub(m.began).Seconds()), m.total(now).Gap
	r.LoadSeconds = max(0, cmp.Or(m.eased, now).Sub(m.began)-m.aside).Seconds()
	r.WarmUp, r.Stall = m.warmUp, float64(max(m.reads.longest, m.writes.longest).Milliseconds())
	for name, o := range m.ops {
		rated := Combine(*o)
		rated.PerSecond, rated.BytesPerSec = o.PerSecond/cmp.Or(r.LoadSeconds, 1), o.BytesPerSec/cmp.Or(r.LoadSeconds, 1)
		r.Operations[name] = rated
	}
	r.addStages(m.stages)
	r.rateStages(m.plan.Rate, cmp.Or(m.eased, now).Sub(m.began))
	return r
}
