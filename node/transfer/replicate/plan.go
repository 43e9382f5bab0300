package replicate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/cache"
	"github.com/partstore/partstore/metadata"
)

// plan is what a bucket sends to one target. Its JSON is the consumer's Rules, so it has nothing
// that is only shown: every change to it starts a scan.
type plan struct {
	Rules []Rule `json:"rules"` // the enabled ones, from the highest priority
	SetBy string `json:"set_by,omitempty"`
}

// subscriptions returns one plan for each target that has an enabled rule.
func (c Config) subscriptions() ([]metadata.Subscription, error) {
	ordered := slices.Clone(c.Rules)
	slices.SortStableFunc(ordered, func(a, b Rule) int { return cmp.Compare(b.priority(), a.priority()) })
	byTarget := map[string][]Rule{}
	for _, r := range ordered {
		if r = r.Effective(); r.Status.On() {
			planned := Rule{
				Prefix: r.Prefix, Tags: r.Tags, StorageClass: strings.ToUpper(r.StorageClass),
				Markers: r.Markers, Deletes: r.Deletes, Existing: r.Existing, Since: r.Since, KMSKeyID: r.KMSKeyID,
			}
			if r.KMSObjects.Off() {
				planned.KMSObjects = Disabled
			}
			byTarget[r.Target] = append(byTarget[r.Target], planned)
		}
	}
	var subs []metadata.Subscription
	for _, name := range slices.Sorted(maps.Keys(byTarget)) {
		rules, err := json.Marshal(plan{Rules: byTarget[name], SetBy: c.SetBy})
		if err != nil {
			return nil, err
		}
		subs = append(subs, metadata.Subscription{Target: name, Rules: rules})
	}
	return subs, nil
}

// ruleFor returns the rule that replicates a version, or nil.
func (p *plan) ruleFor(o *metadata.Object) *Rule {
	if r := p.matching(o); r != nil && !r.skipsKMS(o) {
		return r
	}
	return nil
}

// matching returns the first rule whose filter selects a version, or nil.
func (p *plan) matching(o *metadata.Object) *Rule {
	for i := range p.Rules {
		r := &p.Rules[i]
		if strings.HasPrefix(o.Key, r.Prefix) && (o.DeleteMarker || r.matchesTags(o.Tags)) && (!r.Existing.Off() || o.Changed > r.Since) {
			return r
		}
	}
	return nil
}

func (r *Rule) matchesTags(tags metadata.Tags) bool {
	for key, want := range r.Tags {
		if value, ok := tags[key]; !ok || value != want {
			return false
		}
	}
	return true
}

// deleteRule returns the rule that decides about the deletes of a key, or nil if no rule covers
// the key. A deleted object has no tags, so rules without a tag filter come first.
func (p *plan) deleteRule(key string) (found *Rule) {
	for i := range p.Rules {
		switch r := &p.Rules[i]; {
		case !strings.HasPrefix(key, r.Prefix):
		case len(r.Tags) == 0:
			return r
		case found == nil:
			found = r
		}
	}
	return found
}

// removes reports whether the rule replicates the removal of an object. A bucket without
// versioning has only one kind of delete, so either setting enables it.
func (r *Rule) removes(unversioned bool) bool {
	return r.Deletes.On() || unversioned && r.Markers.On()
}

// prefix returns the longest prefix of all keys that the rules cover.
func (p *plan) prefix() string {
	common := p.Rules[0].Prefix
	for _, r := range p.Rules[1:] {
		for !strings.HasPrefix(r.Prefix, common) {
			common = common[:len(common)-1]
		}
	}
	return strings.ToValidUTF8(common, "") // it may end inside a character
}

// maxPlanBytes limits the encoded size of the plans in a planCache.
const maxPlanBytes = 8 * metadata.MaxRulesSize

// planCache saves decoding a plan for each request. The zero value is ready.
type planCache struct{ plans cache.Map[string, *plan] }

func (c *planCache) get(rules []byte) (*plan, error) {
	if p, ok := cache.GetBytes(&c.plans, rules); ok {
		return p, nil
	}
	p := &plan{}
	if err := json.Unmarshal(rules, p); err != nil {
		return nil, fmt.Errorf("stored replication rules: %w", err)
	}
	c.plans.Put(string(rules), p, len(rules), maxPlanBytes)
	return p, nil
}
