package policy

import (
	"fmt"
	"slices"
)

// Trace collects why statements did not match, for an explanation. A nil Trace collects nothing.
type Trace struct {
	Missing []string // condition keys and claims that had no value

	skipped map[*Statement]mismatch
}

// mismatch is why a statement does not apply to a request.
type mismatch string

const (
	otherPrincipals mismatch = "other principals"
	otherActions    mismatch = "other actions"
	otherResources  mismatch = "other resources"
	conditionNotMet mismatch = "condition not met"
	publicBlocked   mismatch = "blocked by RestrictPublicBuckets"
	onlyCurrent     mismatch = "a QingStor policy cannot allow access to versions"
)

func (t *Trace) skip(s *Statement, why mismatch) {
	if t == nil {
		return
	}
	if t.skipped == nil {
		t.skipped = map[*Statement]mismatch{}
	}
	t.skipped[s] = why
}

func (t *Trace) miss(key string) {
	if t != nil && !slices.Contains(t.Missing, key) {
		t.Missing = append(t.Missing, key)
	}
}

// Skipped says why each statement of a ruling's policy did not match, in the order of the document.
func (r *Ruling) Skipped() (reasons []string) {
	if r.who.trace == nil {
		return nil
	}
	reasons = make([]string, len(r.source))
	for i := range r.source {
		s := &r.source[i]
		if why, ok := r.who.trace.skipped[s]; ok {
			reasons[s.Index] = fmt.Sprintf("statement %d: %s", s.Index+1, why)
		}
	}
	return slices.DeleteFunc(reasons, func(reason string) bool { return reason == "" })
}
