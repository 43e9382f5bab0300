package report

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Operation holds the results for one kind of operation. Latency is measured as a user sees it, from the due time to
// success, including retries. Service time excludes the wait for a free client. Rates cover only Report.LoadSeconds.
type Operation struct {
	Count       int64            `json:"count"`
	PerSecond   float64          `json:"per_second"`
	Bytes       int64            `json:"bytes"`
	BytesPerSec float64          `json:"bytes_per_second"`
	P50         float64          `json:"p50_ms"`
	P90         float64          `json:"p90_ms"`
	P95         float64          `json:"p95_ms"`
	P99         float64          `json:"p99_ms"`
	P999        float64          `json:"p999_ms"`
	Max         float64          `json:"max_ms"`
	ServiceP50  float64          `json:"service_p50_ms"`
	ServiceP99  float64          `json:"service_p99_ms"`
	Errors      map[string]int64 `json:"errors"` // failed requests by status and code
	Failed      int64            `json:"failed"`
	Latency     Histogram        `json:"latency_us,omitzero"`
	Service     Histogram        `json:"service_us,omitzero"`

	// Of reads: the time from the due time to the first byte of the body.
	FirstByteP50 float64   `json:"ttfb_p50_ms,omitempty"`
	FirstByteP99 float64   `json:"ttfb_p99_ms,omitempty"`
	FirstByte    Histogram `json:"ttfb_us,omitzero"`

	Sizes []SizeClass `json:"by_size,omitempty"` // in ascending order
}

// WholeUpload is the operation that spans all requests of a multipart upload. Totals exclude it.
const WholeUpload = "upload"

// Combine merges the results of operations that ran concurrently.
func Combine(ops ...Operation) Operation {
	o := Operation{Errors: map[string]int64{}}
	for _, one := range ops {
		o.Count, o.Bytes, o.Failed = o.Count+one.Count, o.Bytes+one.Bytes, o.Failed+one.Failed
		o.PerSecond, o.BytesPerSec = o.PerSecond+one.PerSecond, o.BytesPerSec+one.BytesPerSec
		for code, n := range one.Errors {
			o.Errors[code] += n
		}
		o.Latency.add(one.Latency)
		o.Service.add(one.Service)
		o.FirstByte.add(one.FirstByte)
		for _, class := range one.Sizes {
			o.sizeClass(class.UpTo).Latency.add(class.Latency)
		}
	}
	at := o.Latency.at
	o.P50, o.P90, o.P95, o.P99, o.P999, o.Max = at(50), at(90), at(95), at(99), at(99.9), at(100)
	o.ServiceP50, o.ServiceP99 = o.Service.at(50), o.Service.at(99)
	o.FirstByteP50, o.FirstByteP99 = o.FirstByte.at(50), o.FirstByte.at(99)
	for i := range o.Sizes {
		c := &o.Sizes[i]
		c.Count, c.P50, c.P99 = c.Latency.counts.TotalCount(), c.Latency.at(50), c.Latency.at(99)
	}
	return o
}

// SizeClass is the latency of the operations whose size is at most UpTo, and more than a quarter of that.
type SizeClass struct {
	UpTo    int64     `json:"up_to_bytes"`
	Count   int64     `json:"count"`
	P50     float64   `json:"p50_ms"`
	P99     float64   `json:"p99_ms"`
	Latency Histogram `json:"latency_us"`
}

// sizeClass finds or adds the class of a size. The first class has all up to 4 KiB.
func (o *Operation) sizeClass(size int64) *SizeClass {
	upTo := int64(4 << 10)
	for upTo < min(size, 1<<60) {
		upTo *= 4
	}
	i, found := slices.BinarySearchFunc(o.Sizes, upTo, func(c SizeClass, upTo int64) int { return cmp.Compare(c.UpTo, upTo) })
	if !found {
		o.Sizes = slices.Insert(o.Sizes, i, SizeClass{UpTo: upTo})
		o.Sizes[i].Latency.record(1, 0)
	}
	return &o.Sizes[i]
}

// ErrorCount is the number of failed requests.
func (o Operation) ErrorCount() (n int64) {
	for _, count := range o.Errors {
		n += count
	}
	return n
}

// maxLatency is the largest value in a histogram. Higher latencies are recorded as this value.
const maxLatency = 30 * time.Minute

// Histogram counts durations with three significant digits. The zero value is empty. In JSON it is a string of pairs
// MICROSECONDS:COUNT.
type Histogram struct{ counts *hdrhistogram.Histogram }

func (h *Histogram) record(microseconds, n int64) {
	if h.counts == nil {
		h.counts = hdrhistogram.New(1, maxLatency.Microseconds(), 3)
	}
	// The value is clamped to the histogram's range, so this cannot fail.
	_ = h.counts.RecordValues(min(max(microseconds, 1), maxLatency.Microseconds()), n)
}

// buckets yields microseconds and their counts.
func (h Histogram) buckets(yield func(microseconds, n int64) bool) {
	if h.counts == nil {
		return
	}
	for _, bar := range h.counts.Distribution() {
		if bar.Count > 0 && !yield(bar.To, bar.Count) {
			return
		}
	}
}

func (h *Histogram) add(other Histogram) {
	for microseconds, n := range other.buckets {
		h.record(microseconds, n)
	}
}

// at returns a percentile in milliseconds.
func (h Histogram) at(percentile float64) float64 {
	if h.counts == nil {
		return 0
	}
	return float64(h.counts.ValueAtQuantile(percentile)) / 1000
}

// MarshalText implements encoding.TextMarshaler.
func (h Histogram) MarshalText() (text []byte, _ error) {
	for microseconds, n := range h.buckets {
		text = fmt.Appendf(text, "%d:%d ", microseconds, n)
	}
	return bytes.TrimSpace(text), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *Histogram) UnmarshalText(text []byte) error {
	for pair := range strings.FieldsSeq(string(text)) {
		var microseconds, n int64
		if _, err := fmt.Sscanf(pair, "%d:%d", &microseconds, &n); err != nil || n < 0 {
			return fmt.Errorf("histogram: %q is not MICROSECONDS:COUNT", pair)
		}
		h.record(microseconds, n)
	}
	return nil
}
