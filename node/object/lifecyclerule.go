package object

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
)

const day = 24 * time.Hour

// LifecycleRule is one lifecycle rule of a bucket. A field with the zero value adds no filter or action.
type LifecycleRule struct {
	ID         string
	Off        bool
	Prefix     string
	Larger     int64     // applies only to objects larger than this
	Smaller    int64     // applies only to objects smaller than this
	Given      time.Time // when the rule was set; see Ready
	ExpireDays int       // delete objects this many days after their last modification
	ExpireFrom time.Time // delete all matching objects from this time on
	Midnights  bool      // round deadlines up to midnight UTC
	AbortDays  int       // abort uploads this many days after they were started
	MoveDays   int       // days until a transition to the storage class MoveTo; stored, but never acted on
	MoveTo     string

	NotEmpty bool             // the rule skips empty objects; needed because Larger == 0 means no filter
	Tags     TagFilter        // the rule applies only to objects with these tags
	Since    metadata.Version // the lowest cluster version at which every node interprets the rule correctly

	NoncurrentDays int  // delete versions this many days after they became noncurrent
	KeepNoncurrent int  // keep this many of the newest noncurrent versions of each key
	ExpireMarkers  bool // delete a delete marker that is the only version of its key
	AllVersions    bool // when an object expires, delete all its versions
	MarkerDays     int  // delete all versions of a key this many days after a delete marker became its current version
}

// Ready reports whether the rule is enabled and at least a day old. The delay gives the bucket's owner time to
// correct a mistake before data is deleted.
func (r LifecycleRule) Ready(now time.Time) bool { return !r.Off && now.Sub(r.Given) >= day }

// KeepGiven compares a bucket's new rules with its previous rules, which are in `before`. For each rule that is
// unchanged, it copies the field Given from the previous rule. A rule is unchanged if all its other fields are
// equal. Storing a rule again therefore does not restart the one-day delay of Ready.
func KeepGiven(rules, before []LifecycleRule) {
	given := map[LifecycleRule]time.Time{}
	for _, r := range before {
		at := r.Given
		r.Given = time.Time{}
		given[r] = at
	}
	for i, r := range rules {
		r.Given = time.Time{}
		if at, ok := given[r]; ok {
			rules[i].Given = at
		}
	}
}

// selects reports whether the rule is enabled and its filter matches a version.
func (r *LifecycleRule) selects(o *metadata.Object) bool {
	return !r.Off && strings.HasPrefix(o.Key, r.Prefix) &&
		(r.Larger == 0 || o.Size > r.Larger) && (r.Smaller == 0 || o.Size < r.Smaller) &&
		(!r.NotEmpty || o.Size > 0) && r.Tags.matches(o.Tags)
}

// daysAfter returns t plus the given number of days, rounded up to midnight UTC if r.Midnights is set.
func (r *LifecycleRule) daysAfter(t time.Time, days int) time.Time {
	if t = t.Add(time.Duration(days) * day); r.Midnights && days > 0 {
		return t.Add(day - 1).Truncate(day)
	}
	return t
}

// expires returns when the rule expires a current version, or zero if it never does.
func (r *LifecycleRule) expires(o *metadata.Object) time.Time {
	if !r.selects(o) {
		return time.Time{}
	}
	if r.ExpireDays > 0 {
		if at := r.daysAfter(o.Modified, r.ExpireDays); !reached(r.ExpireFrom, at) {
			return at
		}
	}
	return r.ExpireFrom
}

// reached reports whether a deadline is set and is not after now.
func reached(deadline, now time.Time) bool { return !deadline.IsZero() && !deadline.After(now) }

// currentDue reports whether a current version has expired. The caller removes an expired delete marker only if it
// is the last version of its key.
func (r *LifecycleRule) currentDue(o *metadata.Object, now time.Time) bool {
	return reached(r.expires(o), now) || o.DeleteMarker && r.ExpireMarkers && r.selects(o)
}

// keyDue reports whether the rule deletes all versions of a key now. `current` is the key's current version.
func (r *LifecycleRule) keyDue(current *metadata.Object, now time.Time) bool {
	if current.DeleteMarker {
		return r.MarkerDays > 0 && r.selects(current) && reached(r.daysAfter(current.Modified, r.MarkerDays), now)
	}
	return r.AllVersions && reached(r.expires(current), now)
}

// noncurrentDue reports whether a noncurrent version has expired. `newer` is the number of noncurrent versions of
// the same key that are newer than v.
func (r *LifecycleRule) noncurrentDue(v *metadata.ListedVersion, newer int, now time.Time) bool {
	return (r.NoncurrentDays > 0 || r.KeepNoncurrent > 0) && newer >= r.KeepNoncurrent &&
		r.selects(&v.Object) && reached(r.daysAfter(v.Superseded, r.NoncurrentDays), now)
}

// removesNoncurrent reports whether the rule has an action that deletes noncurrent versions.
func (r *LifecycleRule) removesNoncurrent() bool {
	return r.NoncurrentDays > 0 || r.KeepNoncurrent > 0 || r.AllVersions || r.MarkerDays > 0
}

// removesMarkers reports whether the rule has an action that deletes expired delete markers.
func (r *LifecycleRule) removesMarkers() bool {
	return r.ExpireMarkers || r.MarkerDays > 0 || r.ExpireDays > 0 || !r.ExpireFrom.IsZero()
}

// needsScan reports whether the rule may delete an object or a version now, so that the bucket must be listed.
// versioned says whether the bucket can have noncurrent versions.
func (r *LifecycleRule) needsScan(versioned bool, now time.Time) bool {
	return r.ExpireDays > 0 || reached(r.ExpireFrom, now) || versioned && (r.ExpireMarkers || r.removesNoncurrent())
}

// ruleGroup is a key prefix together with all rules whose prefixes start with it.
type ruleGroup struct {
	prefix string
	rules  []LifecycleRule
}

// groupRules selects the rules for which the function `wanted` returns true. It sorts them into groups with
// disjoint prefixes, so that no key is listed twice.
func groupRules(rules []LifecycleRule, wanted func(*LifecycleRule) bool) (groups []ruleGroup) {
	rules = slices.DeleteFunc(slices.Clone(rules), func(r LifecycleRule) bool { return !wanted(&r) })
	slices.SortFunc(rules, func(a, b LifecycleRule) int { return strings.Compare(a.Prefix, b.Prefix) })
	for _, r := range rules {
		if len(groups) == 0 || !strings.HasPrefix(r.Prefix, groups[len(groups)-1].prefix) {
			groups = append(groups, ruleGroup{prefix: r.Prefix})
		}
		last := &groups[len(groups)-1]
		last.rules = append(last.rules, r)
	}
	return groups
}

// any reports whether a rule of the group satisfies a condition.
func (g ruleGroup) any(is func(*LifecycleRule) bool) bool {
	for i := range g.rules {
		if is(&g.rules[i]) {
			return true
		}
	}
	return false
}

// TagFilter is the set of tags that an object must have for a lifecycle rule to apply. The zero value matches
// every object. The tags are stored as a string, not a map, so that KeepGiven can use a LifecycleRule as a map
// key.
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

// Tags returns the tags that the filter requires, or nil if it matches every object.
func (f TagFilter) Tags() metadata.Tags {
	if f.pairs == "" {
		return nil
	}
	tags, fields := metadata.Tags{}, strings.Split(f.pairs, "\x00")
	for i := 0; i+1 < len(fields); i += 2 {
		tags[fields[i]] = fields[i+1]
	}
	return tags
}
