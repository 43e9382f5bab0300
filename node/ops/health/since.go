package health

import (
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Begun returns the start time of each finding that has begun and not ended, by code. It reads the events that the
// leader has recorded, which must be ordered oldest first.
func Begun(events []admin.Event) map[string]time.Time {
	begun := map[string]time.Time{}
	for _, e := range events {
		switch e.Kind {
		case metadata.EventFindingBegins:
			begun[e.Subject] = e.Time
		case metadata.EventFindingEnds:
			delete(begun, e.Subject)
		}
	}
	return begun
}

// SetStartTimes sets the start time of each reason, if the events include it.
func SetStartTimes(s *admin.Status, events []admin.Event) {
	begun := Begun(events)
	for i, r := range s.Reasons {
		if at, known := begun[r.Code]; known {
			s.Reasons[i].Since = &at
		}
	}
	for i, c := range s.Causes {
		if len(c.Effects) > 0 {
			c.Code = c.Effects[0].Code
		}
		if at, known := begun[c.Code]; known {
			s.Causes[i].Since = &at
		}
	}
}

// A finding counts as begun after looksToBegin consecutive checks have found it, and as ended after looksToEnd
// consecutive checks have not.
const (
	looksToBegin = 2
	looksToEnd   = 2 // a finding that returns any later has a new age
)

// Lasting distinguishes persistent findings from transient ones. It is not safe for concurrent use.
type Lasting struct {
	begun map[string]int // checks since each finding was last seen
	new   map[string]int // checks that found it
}

// NewLasting returns a Lasting in which the given codes have already begun.
func NewLasting(begun map[string]time.Time) *Lasting {
	l := &Lasting{begun: map[string]int{}, new: map[string]int{}}
	for code := range begun {
		l.begun[code] = 0
	}
	return l
}

// Look takes the findings of one check, and returns the reasons that have begun and the codes that have ended.
func (l *Lasting) Look(found []admin.Reason) (begins []admin.Reason, ends []string) {
	there := map[string]int{}
	for _, r := range found {
		if _, begun := l.begun[r.Code]; begun {
			l.begun[r.Code] = -1
			continue
		}
		if there[r.Code] = l.new[r.Code] + 1; there[r.Code] >= looksToBegin {
			delete(there, r.Code)
			l.begun[r.Code] = -1
			begins = append(begins, r)
		}
	}
	l.new = there
	for code := range l.begun {
		if l.begun[code]++; l.begun[code] >= looksToEnd {
			delete(l.begun, code)
			ends = append(ends, code)
		}
	}
	slices.Sort(ends)
	return begins, ends
}
