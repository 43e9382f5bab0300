package policy

import (
	"slices"
	"strings"
)

// Widen changes the ruling so that its verdict for an arbitrary key with a prefix holds for all
// keys with that prefix. It errs towards denying: a Deny that may match any of them applies, and
// an Allow that may leave one out does not.
func (r *Ruling) Widen(prefix string) {
	name := r.bucket + "/" + prefix
	var kept []clause
	for _, c := range r.clauses {
		partly := slices.ContainsFunc(c.Resources, func(pattern string) bool { return mayMatchBelow(pattern, name) })
		switch {
		case c.Allow && (c.open || c.Beyond && partly):
			continue
		case !c.Allow:
			c.every, c.open = c.every || partly && !c.Beyond, false
		}
		kept = append(kept, c)
	}
	r.clauses = kept
}

// mayMatchBelow reports whether a resource pattern may match a name that begins with prefix.
func mayMatchBelow(pattern, prefix string) bool {
	i := strings.IndexAny(pattern, `*?$[\`)
	if i < 0 {
		return strings.HasPrefix(pattern, prefix)
	}
	return strings.HasPrefix(pattern[:i], prefix) || strings.HasPrefix(prefix, pattern[:i])
}
