package s3

import (
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// EditLifecycle returns a stored lifecycle setting without the rules whose IDs are in remove, and with
// the rules in add, validated as PutBucketLifecycleConfiguration does. It is nil if no rule is left.
//
// before is the rules of the document was, which either API may have written. Rules that stay, or are
// added unchanged, keep the time at which they were set. Of an added rule, only the filter, the
// expiration by days, and the actions on noncurrent versions, lone delete markers and uploads are used.
func EditLifecycle(was []byte, before []object.LifecycleRule, remove []string, add []object.LifecycleRule, now time.Time) ([]byte, error) {
	var d lifecycle
	if Wrote(was) {
		if err := readKept(was, &d); err != nil {
			return nil, err
		}
	} else {
		for _, r := range before {
			rule := lifecycleRuleOf(r)
			rule.Given = r.Given.Unix()
			d.Rules = append(d.Rules, rule)
		}
	}
	given := d.read()
	d.Rules = slices.DeleteFunc(d.Rules, func(r lifecycleRule) bool { return slices.Contains(remove, r.ID) })
	for _, r := range add {
		d.Rules = append(d.Rules, newLifecycleRule(r))
	}
	if len(d.Rules) == 0 {
		return nil, nil
	}
	if err := d.check(); err != nil {
		return nil, err
	}
	d.setGiven(given, now)
	return storedXML(metadata.SettingLifecycle, d)
}

func newLifecycleRule(r object.LifecycleRule) lifecycleRule {
	rule := lifecycleRuleOf(r)
	filter := criteria{Prefix: ifSet(r.Prefix), Larger: ifSet(r.Larger), Smaller: ifSet(r.Smaller)}
	tags := r.Tags.Tags()
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		filter.Tags = append(filter.Tags, tag{key, tags[key]})
	}
	if rule.Filter = (&lifecycleFilter{criteria: filter}); filter.given() > 1 {
		rule.Filter = &lifecycleFilter{And: &filter}
	}
	if r.ExpireMarkers {
		rule.Expiration = &expiration{Days: r.ExpireDays, Marker: &r.ExpireMarkers}
	}
	if r.KeepNoncurrent > 0 {
		rule.Noncurrent = &noncurrent{Days: ifSet(r.NoncurrentDays), Newer: &r.KeepNoncurrent}
	}
	return rule
}

// ifSet returns nil for a zero value.
func ifSet[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}
