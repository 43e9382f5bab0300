package admin

import (
	"time"

	"github.com/partstore/partstore/internal/traffic"
)

// Work is the progress of one kind of background work.
type Work struct {
	Kind        string   `json:"kind"` // heal, move, narrow, scheme or scrub
	What        string   `json:"what"` // a readable description
	Unit        string   `json:"unit"` // of Done and Left: bytes or chunks
	Done        int64    `json:"done"`
	Left        int64    `json:"left"`
	SecondsLeft *float64 `json:"seconds_left"` // at the rate so far; null if there is no rate yet
	Paused      bool     `json:"paused"`

	// Stalled says that none of the work can proceed.
	Stalled bool `json:"stalled,omitempty"`
	// Waiting is the part of Left that no drive can take.
	Waiting int64 `json:"waiting,omitempty"`
}

// scrubbing combines the running scrub passes, if they have anything to read. The slowest pass determines the time
// left.
func scrubbing(nodes []Node, now time.Time) []Work {
	w := Work{Kind: "scrub", What: "scrub", Unit: "chunks"}
	for _, n := range nodes {
		for _, s := range n.Stores {
			if s.Scrub == nil {
				continue
			}
			done, left := int64(s.Scrub.Read), int64(max(0, s.Scrub.Total-s.Scrub.Read))
			if w.Done, w.Left = w.Done+done, w.Left+left; done < 2 {
				continue // the first chunk is read at once, which says nothing of the pace
			}
			if seconds := now.Sub(s.Scrub.Began).Seconds() * float64(left) / float64(done); w.SecondsLeft == nil || seconds > *w.SecondsLeft {
				w.SecondsLeft = &seconds
			}
		}
	}
	if w.Left == 0 {
		return nil
	}
	return []Work{w}
}

// Growth is the rate at which drive usage grows.
type Growth struct {
	BytesPerDay int64   `json:"growth_bytes_per_day"`
	Seconds     float64 `json:"growth_seconds"` // over which that was measured; 0: not yet
}

// Space is the capacity and free space of the drives that are up and in the state "in".
type Space struct {
	CapacityBytes int64 `json:"capacity_bytes"`
	FreeBytes     int64 `json:"free_bytes"`
	Growth
	DaysToFull     *float64  `json:"days_to_full"` // null: it does not grow, or the history is too short to tell
	Fullest        *StoreRef `json:"fullest"`
	FullestPercent int       `json:"fullest_percent"`
}

// space bases the forecast on the free space that the scheme can use, if that is known.
func space(nodes []Node, growth Growth, usable *Usable) Space {
	all := Space{Growth: growth}
	counts := func(s Store) bool { return s.State == StoreUp && s.Duty == "in" && s.FreeBytes >= 0 }
	all.CapacityBytes, all.FreeBytes = rawSpace(nodes, counts)
	for _, n := range nodes {
		for _, s := range n.Stores {
			if !counts(s) {
				continue
			}
			if taken := s.percentTaken(); all.Fullest == nil || taken > all.FullestPercent {
				all.Fullest, all.FullestPercent = &StoreRef{ID: s.ID, Node: n.Ref(), Dir: s.Dir}, taken
			}
		}
	}
	free := all.FreeBytes
	if usable != nil {
		free = usable.RawFreeBytes
	}
	all.DaysToFull = growth.daysToFill(free)
	return all
}

// Answers summarizes the client requests of the last minutes, on the nodes that currently respond.
type Answers struct {
	Minutes int         `json:"minutes"`
	Reads   AnswerTimes `json:"reads"`
	Writes  AnswerTimes `json:"writes"`
	Failed  int64       `json:"failed"` // server errors
}

// AnswerTimes are in seconds, from the last byte of a request to the first of its answer.
type AnswerTimes struct {
	Requests    int64     `json:"requests"`
	P50         float64   `json:"p50"`
	P99         float64   `json:"p99"`
	P99ByMinute []float64 `json:"p99_by_minute"` // of a whole hour, oldest first; 0: no request
}

// answerMinutes is the period that Answers covers.
const answerMinutes = 5

func answers(hour *traffic.Minutes) Answers {
	var now traffic.Minute
	for _, m := range hour[len(hour)-answerMinutes:] {
		now.Merge(m)
	}
	times := func(t traffic.Times) AnswerTimes {
		return AnswerTimes{Requests: t.Count(), P50: t.Quantile(0.5), P99: t.Quantile(0.99)}
	}
	a := Answers{Minutes: answerMinutes, Reads: times(now.Reads), Writes: times(now.Writes), Failed: now.Failed}
	for _, m := range hour {
		a.Reads.P99ByMinute = append(a.Reads.P99ByMinute, m.Reads.Quantile(0.99))
		a.Writes.P99ByMinute = append(a.Writes.P99ByMinute, m.Writes.Quantile(0.99))
	}
	return a
}
