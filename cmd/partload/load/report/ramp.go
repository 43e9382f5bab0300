package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/chart"
	"github.com/partstore/partstore/cmd/partload/load/mix"
)

const rampStages = 10

// Stage holds the results for the arrivals that were due in one tenth of a ramp, however late they ended.
type Stage struct {
	Rate       float64              `json:"offered_per_second"` // the mean
	Operations map[string]Operation `json:"operations"`         // only counts, errors and latencies
	Dropped    int64                `json:"dropped"`
	Missed     []string             `json:"missed,omitempty"` // objectives
}

func newStages(r mix.Rate) (stages []Stage) {
	for i := 0; i < rampStages && r.Over > 0 && r.From != r.To; i++ {
		stages = append(stages, Stage{Operations: map[string]Operation{}})
	}
	return stages
}

// rateStages gives each stage the mean rate of the part of it that has run.
func (r *Report) rateStages(rate mix.Rate, ran time.Duration) {
	length := rate.Over / rampStages
	for i := range r.Ramp {
		from := time.Duration(i) * length
		r.Ramp[i].Rate = math.Round(rate.At((from+max(from, min(from+length, ran)))/2)*1e4) / 1e4
	}
}

// stageAt returns nil unless the arrival was due during a ramp.
func (m *Meter) stageAt(arrival time.Time) *Stage {
	if after := arrival.Sub(m.began); m.stages != nil && after >= 0 && after < m.plan.Rate.Over {
		return &m.stages[int(rampStages*after.Seconds()/m.plan.Rate.Over.Seconds())]
	}
	return nil
}

// Drop counts an arrival that was never sent.
func (m *Meter) Drop(arrival time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if stage := m.stageAt(arrival); stage != nil {
		stage.Dropped++
	}
}

func (s *Stage) record(sample Sample, now time.Time) {
	o, known := s.Operations[sample.Operation]
	if !known {
		o.Errors = map[string]int64{}
	}
	o.count(sample, now)
	s.Operations[sample.Operation] = o
}

// addStages merges the stages of a meter or of another host.
func (r *Report) addStages(stages []Stage) {
	for i, s := range stages {
		if i == len(r.Ramp) {
			r.Ramp = append(r.Ramp, Stage{Rate: s.Rate, Operations: map[string]Operation{}})
		}
		r.Ramp[i].Dropped += s.Dropped
		for name, o := range s.Operations {
			r.Ramp[i].Operations[name] = Combine(r.Ramp[i].Operations[name], o)
		}
	}
}

// RisingStages returns the stages that had arrivals, from the lowest rate.
func (r *Report) RisingStages() (stages []*Stage) {
	for i := range r.Ramp {
		if s := &r.Ramp[i]; len(s.Operations) > 0 || s.Dropped > 0 {
			stages = append(stages, s)
		}
	}
	slices.SortFunc(stages, func(a, b *Stage) int { return cmp.Compare(a.Rate, b.Rate) })
	return stages
}

// describeCapacity answers how much the store can take.
func (r *Report) describeCapacity() string {
	stages := r.RisingStages()
	switch {
	case r.Err() != nil:
		return "unknown, because the run has failed"
	case r.Capacity == nil:
		return "unknown; give --slo an objective for latency, errors or failures"
	case *r.Capacity == 0:
		return "no rate of the ramp met the objectives"
	case *r.Capacity == stages[len(stages)-1].Rate:
		return fmt.Sprintf("at least %.4g/s; no offered rate missed an objective for latency, errors or failures", *r.Capacity)
	}
	return fmt.Sprintf("%.4g/s is the highest rate that met the objectives", *r.Capacity)
}

func (r *Report) rampTable() Table {
	name := cmp.Or(r.RampOperation, r.mainOperation())
	t := newTable("Ramp", "offered per s|"+name+"|p50 ms|p99 ms|errors|dropped|objectives missed")
	for _, s := range r.RisingStages() {
		o := s.Operations[name]
		failed, missed := total(s.Operations).ErrorCount(), strings.Join(s.Missed, "\n")
		t.add("%.4g|%d|%s|%s|%d|%d|%s", s.Rate, o.Count, unlessZero("%.1f", o.P50), unlessZero("%.1f", o.P99), failed, s.Dropped, missed)
	}
	return t
}

// latencyByRate plots the latency of the main operation against the offered rate.
func (r *Report) latencyByRate() []chart.Plot {
	name, stages := cmp.Or(r.RampOperation, r.mainOperation()), r.RisingStages()
	if len(stages) == 0 {
		return nil
	}
	p := chart.Plot{Title: name + ", ms by offered rate", Width: wide, Height: 190, Span: float64(len(stages)), Log: true}
	p.Series = []chart.Series{{Name: "p50", Class: "first", Step: 1}, {Name: "p99", Class: "second", Step: 1}}
	for i, s := range stages {
		o := s.Operations[name]
		p.Ticks = append(p.Ticks, chart.Tick{At: float64(i) + 0.5, Label: fmt.Sprintf("%.4g/s", s.Rate)})
		p.Series[0].Values = append(p.Series[0].Values, cmp.Or(o.P50, math.NaN()))
		p.Series[1].Values = append(p.Series[1].Values, cmp.Or(o.P99, math.NaN()))
		if s.Missed != nil {
			p.Bands = append(p.Bands, chart.Band{From: float64(i), To: float64(i + 1), Class: "fault", Title: "objectives missed"})
		}
	}
	return []chart.Plot{p}
}
