package policy

import (
	"net/netip"
	"slices"
)

// Origin is a condition that holds if all its parts do that are there.
type Origin struct {
	Referers, NotReferers []string // patterns of the referer, or of its host
	Networks, NotNetworks []netip.Prefix
	NoReferer             *bool // that there is none, or that there is one
}

// Holds implements Condition.
func (c Origin) Holds(e *Effort, who Subject) bool {
	referer := func(patterns []string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { return e.Like(pattern, who.Referer) || e.Like(pattern, who.Site) })
	}
	from := func(networks []netip.Prefix) bool {
		return slices.ContainsFunc(networks, func(network netip.Prefix) bool { return network.Contains(who.From) })
	}
	return (c.Referers == nil || referer(c.Referers)) &&
		(c.NotReferers == nil || !referer(c.NotReferers)) &&
		(c.Networks == nil || from(c.Networks)) &&
		(c.NotNetworks == nil || !from(c.NotNetworks)) &&
		(c.NoReferer == nil || *c.NoReferer != who.HasReferer)
}
