package admin

import "fmt"

// Queue describes the requests that wait for memory or for a turn to write, on one node or on all.
type Queue struct {
	Waiting        int     `json:"waiting"`
	LongestSeconds float64 `json:"longest_seconds"` // of those that are waiting
	Refused        int64   `json:"refused"`         // since the start of each node
}

// Add includes another queue.
func (q *Queue) Add(other Queue) {
	q.Waiting, q.Refused = q.Waiting+other.Waiting, q.Refused+other.Refused
	q.LongestSeconds = max(q.LongestSeconds, other.LongestSeconds)
}

func (q Queue) String() string {
	text := "none"
	if q.Waiting > 0 {
		text = fmt.Sprintf("%d, for up to %.1f s", q.Waiting, q.LongestSeconds)
	}
	if q.Refused > 0 {
		text += fmt.Sprintf("; %d refused since the nodes started", q.Refused)
	}
	return text
}
