package faulttable

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"
)

// result is what a cell has measured.
type result struct {
	Passed           bool
	Requests, Failed int
	RunningParts     int           // when the fault hit
	Pause            time.Duration // the longest of fast parts, small writes and small reads
	Slowest          time.Duration // of the same requests
	MedianPart       time.Duration // of the fast parts stored from settleTime on; 0 if there were none
}

func (c cell) resultFile() string { return c.dir() + ".json" }

// newResult discards the cell's previous run. When the cell ends, its result is printed and saved.
func newResult(t *testing.T, c cell) *result {
	must(t, os.RemoveAll(c.dir()))
	must(t, os.RemoveAll(c.resultFile()))
	must(t, os.MkdirAll(c.dir(), 0o700))
	r := new(result)
	t.Cleanup(func() {
		if t.Skipped() {
			return
		}
		r.Passed = !t.Failed()
		verdict := "FAILED, see " + c.dir()
		if r.Passed {
			verdict = "passed"
		}
		t.Logf("RESULT %s: %s: %s", c, r, verdict)
		data, err := json.Marshal(r)
		must(t, err)
		must(t, os.WriteFile(c.resultFile(), data, 0o600))
	})
	return r
}

func readResult(c cell) (r result, err error) {
	data, err := os.ReadFile(c.resultFile())
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	return r, err
}

func (r *result) measure(all requests, hit time.Time) {
	r.Requests = len(all)
	r.Failed = len(all.where(failed))
	r.RunningParts = len(all.runningAt(hit).where(func(q request) bool { return q.Operation == "put_part" }))
	after := all.where(func(q request) bool { return q.Ended.After(hit) })
	parts := after.of(fastParts, "put_part")
	for _, kind := range []requests{parts, after.of(smallObjects, "put_object"), after.of(smallObjects, "get")} {
		r.Pause = max(r.Pause, kind.longestPause())
		for _, q := range kind {
			r.Slowest = max(r.Slowest, q.took())
		}
	}
	r.MedianPart = parts.where(func(q request) bool { return !failed(q) && q.Sent.Sub(hit) >= settleTime }).median()
}

func (r *result) String() string {
	return fmt.Sprintf("%d of %d requests failed, %d parts were running, pause %.1f s, slowest %.1f s, median part %d ms",
		r.Failed, r.Requests, r.RunningParts, r.Pause.Seconds(), r.Slowest.Seconds(), r.MedianPart.Milliseconds())
}
