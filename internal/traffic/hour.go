package traffic

import (
	"net/http"
	"sync"
	"time"
)

// Minute is what was answered in one minute.
type Minute struct {
	Reads  Times `json:"reads,omitempty"` // Request.Answer of those that went well
	Writes Times `json:"writes,omitempty"`
	Failed int64 `json:"failed,omitempty"` // by the cluster's fault

	// These count every request that ended in the minute, whatever its result.
	Requests int64 `json:"requests,omitempty"`
	BytesIn  int64 `json:"bytes_in,omitempty"`
	BytesOut int64 `json:"bytes_out,omitempty"`
}

// Merge adds another minute.
func (m *Minute) Merge(other Minute) {
	m.Reads.Merge(other.Reads)
	m.Writes.Merge(other.Writes)
	m.Failed += other.Failed
	m.Requests += other.Requests
	m.BytesIn += other.BytesIn
	m.BytesOut += other.BytesOut
}

// Minutes are an hour, oldest first. The last one is not over.
type Minutes [60]Minute

// Hour keeps the last Minutes. It is safe for concurrent use.
type Hour struct {
	mu      sync.Mutex
	last    int64 // which minute since 1970 the last one is
	minutes Minutes
}

// Add takes a request that is over.
func (h *Hour) Add(r *Request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advance()
	m := &h.minutes[len(h.minutes)-1]
	m.Requests++
	m.BytesIn += r.BytesIn
	m.BytesOut += r.BytesOut
	switch {
	case r.failed():
		m.Failed++
	case r.Code != "" || r.Answer == 0: // a refusal is quick, and says nothing of the cluster
	case r.Reads:
		m.Reads.Add(r.Answer)
	default:
		m.Writes.Add(r.Answer)
	}
}

// failed reports whether the cluster is to blame for an error.
func (r *Request) failed() bool {
	return r.Status >= http.StatusInternalServerError && r.Status != http.StatusNotImplemented
}

// Minutes returns a copy of what there is.
func (h *Hour) Minutes() (all Minutes) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advance()
	for i, m := range h.minutes {
		all[i].Merge(m)
	}
	return all
}

func (h *Hour) advance() {
	now := time.Now().Unix() / 60
	if passed := min(now-h.last, int64(len(h.minutes))); passed > 0 {
		kept := copy(h.minutes[:], h.minutes[passed:])
		clear(h.minutes[kept:])
	}
	h.last = now
}
