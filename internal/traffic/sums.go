package traffic

import (
	"cmp"
	"net/http"
)

// By is what requests are summed by.
type By string

// The values of By.
const (
	ByUser   By = "users"
	ByBucket By = "buckets"
	ByClient By = "clients"
	ByOp     By = "ops"
	ByNode   By = "nodes"
	ByDrive  By = "drives" // sums reads and syncs of drives, whoever they are for
)

// Bys are all of them.
var Bys = []By{ByUser, ByBucket, ByClient, ByOp, ByNode, ByDrive}

func (by By) nameOf(r *Request) string {
	switch by {
	case ByUser:
		return cmp.Or(r.User, "(anonymous)")
	case ByBucket:
		return cmp.Or(r.Bucket, "(none)")
	case ByClient:
		return r.Client.String()
	case ByOp:
		return r.Op
	default:
		return r.Node
	}
}

// Sum is what requests amount to.
type Sum struct {
	Times    Times `json:"times"` // of each as a whole
	Errors   int64 `json:"errors"`
	BytesIn  int64 `json:"bytes_in"`
	BytesOut int64 `json:"bytes_out"`
}

func (s *Sum) add(r *Request) {
	s.Times.Add(r.Seconds)
	s.BytesIn, s.BytesOut = s.BytesIn+r.BytesIn, s.BytesOut+r.BytesOut
	if r.Status >= http.StatusBadRequest {
		s.Errors++
	}
}

// Sums are by name.
type Sums map[string]*Sum

// Others is the name for all that a node meets after maxNames others.
const Others = "(others)"

// Bounds of the names in Sums.
const (
	maxNames       = 1000    // of one node
	maxMergedNames = 100_000 // of all
)

// of returns the sum that a name counts for.
func (s Sums) of(name string, limit int) *Sum {
	if sum := s[name]; sum != nil {
		return sum
	}
	if name = clip(name); len(s) >= limit {
		name = Others
	}
	if s[name] == nil {
		s[name] = &Sum{}
	}
	return s[name]
}

// Merge adds other sums.
func (s Sums) Merge(others Sums) {
	for name, other := range others {
		if other == nil {
			continue
		}
		sum := s.of(name, maxMergedNames)
		sum.Times.Merge(other.Times)
		sum.Errors, sum.BytesIn, sum.BytesOut = sum.Errors+other.Errors, sum.BytesIn+other.BytesIn, sum.BytesOut+other.BytesOut
	}
}
