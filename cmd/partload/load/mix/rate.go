package mix

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/units"
)

// Rate is the number of arrivals per second. It changes linearly from From to To, and then stays constant. The zero
// Rate is a closed loop: each client sends its next request as soon as it has a response.
type Rate struct {
	From, To float64
	Over     time.Duration
}

// ParseRate reads "200/s", or a ramp such as "50/s-400/s:5m".
func ParseRate(s string) (Rate, error) {
	ends, over, timed := strings.Cut(s, ":")
	from, to, ramp := strings.Cut(ends, "-")
	if !ramp && !timed {
		to, over = from, "0"
	}
	r := Rate{From: perSecond(from), To: perSecond(to)}
	var err error
	r.Over, err = units.ParseDuration(over)
	if ok := err == nil && r.Over >= 0 && r.From >= 0 && r.To >= 1e-4 && max(r.From, r.To) <= 1e7; !ok {
		return Rate{}, fmt.Errorf("rate %q: expected one such as 200/s or 30/m, or a ramp such as 50/s-400/s:5m", s)
	}
	return r, nil
}

// perSecond parses a rate, and returns NaN if it is invalid.
func perSecond(s string) float64 {
	number, unit, _ := strings.Cut(s, "/")
	per, errUnit := units.ParseDuration("1" + cmp.Or(strings.TrimSpace(unit), "s"))
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || errUnit != nil || strings.ContainsAny(unit, ".0123456789") {
		return math.NaN()
	}
	return n / per.Seconds()
}

// UnmarshalYAML implements yaml.Unmarshaler. A ramp may be {from, to, over} too.
func (r *Rate) UnmarshalYAML(n *yaml.Node) (err error) {
	s := n.Value
	if n.Kind != yaml.ScalarNode {
		var ramp map[string]string
		if n.Decode(&ramp) != nil || len(ramp) != 3 {
			return atLine(n, errors.New("rate: a ramp needs from, to and over"))
		}
		s = ramp["from"] + "-" + ramp["to"] + ":" + ramp["over"]
	}
	*r, err = ParseRate(s)
	return atLine(n, err)
}

// Open reports whether the rate is an open loop, in which arrivals follow a schedule.
func (r Rate) Open() bool { return r.To > 0 }

// Due returns the time from the start of the run to arrival n, counted from 0.
func (r Rate) Due(n int64) time.Duration {
	count, over := float64(n), r.Over.Seconds()
	inRamp := (r.From + r.To) / 2 * over
	seconds := over + (count-inRamp)/r.To
	if n == 0 {
		return 0
	}
	if count < inRamp { // solves count = From·t + slope·t²/2
		slope := (r.To - r.From) / over
		seconds = 2 * count / (r.From + math.Sqrt(r.From*r.From+2*slope*count))
	}
	return time.Duration(seconds * float64(time.Second))
}

func (r Rate) String() string {
	switch {
	case !r.Open():
		return "closed loop"
	case r.Over == 0:
		return fmt.Sprintf("%g/s", r.To)
	}
	return fmt.Sprintf("%g/s-%g/s:%s", r.From, r.To, r.Over)
}

// At returns the rate at a time since the start.
func (r Rate) At(t time.Duration) float64 {
	if t >= r.Over {
		return r.To
	}
	return r.From + (r.To-r.From)*t.Seconds()/r.Over.Seconds()
}
