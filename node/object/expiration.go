package object

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
)

// TagFilter is the set of tags that an object must have for a lifecycle rule to apply.
// The zero value matches every object. Unlike a map, it keeps LifecycleRule comparable.
type TagFilter struct {
	pairs string // sorted by key; each key and value ends with NUL, which tags cannot contain
}

// NewTagFilter returns a filter that requires all of the given tags.
func NewTagFilter(tags metadata.Tags) TagFilter {
	var pairs strings.Builder
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		pairs.WriteString(key + "\x00" + tags[key] + "\x00")
	}
	return TagFilter{pairs.String()}
}

func (f TagFilter) matches(tags metadata.Tags) bool {
	for rest := f.pairs; rest != ""; {
		var key, want string
		key, rest, _ = strings.Cut(rest, "\x00")
		want, rest, _ = strings.Cut(rest, "\x00")
		if value, ok := tags[key]; !ok || value != want {
			return false
		}
	}
	return true
}

// Expiration says when an object expires, and by which rule.
type Expiration struct {
	At   time.Time // zero: no rule expires the object
	Rule string
}

// Expiration returns the earliest expiration of an object under the lifecycle rules of its bucket.
func (s *Service) Expiration(b metadata.BucketRights, o metadata.Object) (first Expiration, err error) {
	if len(b.Lifecycle) == 0 {
		return first, nil
	}
	rules, err := s.lifecycles.get(b.Lifecycle, s.cfg.Settings.Lifecycle)
	if err != nil {
		return first, err
	}
	for _, r := range rules {
		if at := r.expires(o); !at.IsZero() && (first.At.IsZero() || at.Before(first.At)) {
			first = Expiration{at, r.ID}
		}
	}
	return first, nil
}

// expires returns when the rule expires an object, or zero if it never does.
func (r LifecycleRule) expires(o metadata.Object) time.Time {
	if r.Off || !strings.HasPrefix(o.Key, r.Prefix) || !r.covers(o) {
		return time.Time{}
	}
	if r.ExpireDays == 0 {
		return r.ExpireFrom
	}
	at := o.Modified.Add(time.Duration(r.ExpireDays) * day)
	if r.Midnights {
		at = at.Add(day - 1).Truncate(day)
	}
	return at
}
