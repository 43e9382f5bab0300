package faulttable

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/internal/test/testtier"
)

type request struct {
	load.Request
	stream streamName
	node   int
}

func (r request) took() time.Duration { return r.Ended.Sub(r.Sent) }

func failed(r request) bool { return r.Err != nil }

// requests are sorted by the time at which they ended.
type requests []request

func (rs requests) where(keep func(request) bool) requests {
	return slices.DeleteFunc(slices.Clone(rs), func(r request) bool { return !keep(r) })
}

func (rs requests) of(stream streamName, operation string) requests {
	return rs.where(func(r request) bool { return r.stream == stream && r.Operation == operation })
}

func (rs requests) runningAt(at time.Time) requests {
	return rs.where(func(r request) bool { return r.Sent.Before(at) && r.Ended.After(at) })
}

// longestPause is the longest time from sending a request until it, or one sent later, succeeded. Unlike the time
// between two successes, it does not include the time in which a paced client was idle.
func (rs requests) longestPause() (longest time.Duration) {
	for _, r := range rs {
		next := slices.IndexFunc(rs, func(later request) bool { return !failed(later) && !later.Sent.Before(r.Sent) })
		if next < 0 {
			next = len(rs) - 1
		}
		longest = max(longest, rs[next].Ended.Sub(r.Sent))
	}
	return longest
}

// median returns the median duration, or 0 if there are no requests.
func (rs requests) median() time.Duration {
	if len(rs) == 0 {
		return 0
	}
	var times []time.Duration
	for _, r := range rs {
		times = append(times, r.took())
	}
	slices.Sort(times)
	return times[len(times)/2]
}

// describe returns a line for each request, with times relative to the fault.
func (rs requests) describe(hit time.Time) string {
	var b strings.Builder
	for _, r := range rs {
		outcome := "ok"
		if failed(r) {
			outcome = "FAILED: " + r.Err.Error()
		}
		fmt.Fprintf(&b, "%s sent %+.2fs took %.3fs node%d %s %s %s %s\n", r.Ended.Format("15:04:05.000"),
			r.Sent.Sub(hit).Seconds(), r.took().Seconds(), r.node, r.stream, r.Operation, r.ID, outcome)
	}
	return b.String()
}

// timed returns a request with times in seconds.
func timed(sent, ended int64, err error) request {
	return request{Request: load.Request{Sent: time.Unix(sent, 0), Ended: time.Unix(ended, 0), Err: err}}
}

func TestAPauseLastsUntilASuccess(t *testing.T) {
	testtier.Slow(t)
	for name, rs := range map[string]requests{
		"idle client":      {timed(0, 1, nil), timed(20, 23, nil)},
		"one slow request": {timed(2, 3, nil), timed(0, 9, nil)},
		"failure":          {timed(0, 1, io.EOF), timed(2, 3, nil)},
		"no recovery":      {timed(0, 1, io.EOF), timed(2, 3, io.EOF)},
	} {
		if got := rs.longestPause(); got != 3*time.Second {
			t.Errorf("%s: the pause is %s, want 3s", name, got)
		}
	}
}
