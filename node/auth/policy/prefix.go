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

// Relax is the opposite of Widen: afterwards, an arbitrary key with the prefix is allowed if some
// key with it may be. It errs towards allowing, so it must not authorize a request.
func (r *Ruling) Relax(prefix string) {
	name := r.bucket + "/" + prefix
	var kept []clause
	for _, c := range r.clauses {
		partly := slices.ContainsFunc(c.Resources, func(pattern string) bool { return mayMatchBelow(pattern, name) })
		switch {
		case c.Allow:
			c.every, c.open = c.every || partly && !c.Beyond, false
		case c.open || c.Beyond && partly:
			continue
		}
		kept = append(kept, c)
	}
	r.clauses = kept
}

// NamedPrefixes returns, in order, the key prefixes of a bucket that the Allow statements of the
// caller's identity policies and limits name. The caller may still be denied access to them.
func (s *Subject) NamedPrefixes(bucket string) (prefixes []string) {
	if s.Identity == nil {
		return nil
	}
	policies := []Policy{s.Identity.Scope, s.Identity.Session}
	for _, p := range s.Identity.Policies {
		policies = append(policies, p.Policy)
	}
	for _, statement := range slices.Concat(policies...) {
		if !statement.Allow || statement.Beyond {
			continue
		}
		for i := range statement.Resources {
			if prefix, ok := strings.CutPrefix(statement.fixedStart(i, s.caller()), bucket+"/"); ok && prefix != "" {
				prefixes = append(prefixes, prefix)
			}
		}
	}
	slices.Sort(prefixes)
	return slices.Compact(prefixes)
}

// fixedStart returns a resource up to its first wildcard, with its variables replaced.
func (s *Statement) fixedStart(resource int, who caller) (start string) {
	segments := template{{text: s.Resources[resource]}}
	if s.templates != nil && s.templates[resource] != nil {
		segments = s.templates[resource]
	}
	for _, part := range segments {
		switch wildcard := strings.IndexAny(part.text, "*?"); {
		case part.variable != nil:
			start += part.variable(who)
		case wildcard >= 0:
			return start + part.text[:wildcard]
		default:
			start += part.text
		}
	}
	return start
}
