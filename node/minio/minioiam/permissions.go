package minioiam

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// permissions are stored policy documents that apply together. Their comparisons look only at the text of statements:
// they can miss that one includes another, but do not claim it falsely.
type permissions []string

// statements returns the statements that have an effect.
func (p permissions) statements(effect string) (all []statement) {
	for _, text := range p {
		for _, s := range storedStatements(text) {
			if s.Effect == effect && !slices.Equal(s.Action, list{"kms:*"}) { // see encode
				all = append(all, s)
			}
		}
	}
	return all
}

// storedStatements reads a policy of either dialect. One that it cannot read is comparable only with itself.
func storedStatements(text string) []statement {
	var many struct{ Statement []statement }
	var one struct{ Statement statement }
	switch {
	case text == "":
		return nil
	case json.Unmarshal([]byte(text), &many) == nil:
		return many.Statement
	case json.Unmarshal([]byte(text), &one) == nil:
		return []statement{one.Statement}
	}
	return []statement{{Effect: allow, Action: list{text}}, {Effect: deny, Action: list{text}}}
}

// includes reports whether p allows, or denies, all that other does.
func (p permissions) includes(effect string, other permissions) bool {
	other = slices.DeleteFunc(slices.Clone(other), func(text string) bool { return slices.Contains(p, text) })
	if len(other) == 0 {
		return true
	}
	own := p.statements(effect)
	return !slices.ContainsFunc(other.statements(effect), func(s statement) bool { return !s.isIn(own) })
}

// within reports whether each request that p permits is permitted by one of the limits.
func (p permissions) within(limits ...permissions) bool {
	limits = slices.DeleteFunc(slices.Clone(limits), func(limit permissions) bool { return !p.includes(deny, limit) })
	return len(limits) > 0 && slices.Concat(limits...).includes(allow, p)
}

// intersect returns a policy that permits only what both a and b permit. Either may be empty, and then allows nothing.
func intersect(a, b []byte) []byte {
	first, second := permissions{string(a)}, permissions{string(b)}
	switch {
	case len(a) > 0 && first.within(second):
		return a
	case len(b) > 0 && second.within(first):
		return b
	}
	var kept []statement
	for _, s := range slices.Concat(first.statements(deny), second.statements(deny), first.allowedBy(second), second.allowedBy(first)) {
		if !s.isIn(kept) {
			kept = append(kept, s)
		}
	}
	text := encode(kept...)
	if _, err := policy.ParseIdentity(text); err != nil || len(text) > metadata.MaxPolicySize {
		return encode(statement{Effect: deny, Action: list{"s3:*"}, Resource: list{arn + "*"}}, statement{Effect: deny, Action: list{"admin:*"}})
	}
	return text
}

// allowedBy returns the parts of the Allow statements of p that other has too.
func (p permissions) allowedBy(other permissions) (common []statement) {
	allowed := other.statements(allow)
	for _, s := range p.statements(allow) {
		if s.isIn(allowed) {
			common = append(common, s)
			continue
		}
		common = append(common, slices.DeleteFunc(s.parts(), func(part statement) bool { return !part.isIn(allowed) })...)
	}
	return common
}

// parts splits a statement into statements with at most one Action and one Resource.
func (s statement) parts() (parts []statement) {
	each := func(l list) []list {
		if len(l) == 0 {
			return []list{nil}
		}
		return slices.Collect(slices.Chunk(l, 1))
	}
	for _, action := range each(s.Action) {
		for _, resource := range each(s.Resource) {
			part := s
			part.Action, part.Resource = action, resource
			parts = append(parts, part)
		}
	}
	return parts
}

// isIn reports whether the statement adds nothing to others.
func (s statement) isIn(others []statement) bool {
	for _, part := range s.parts() {
		if !slices.ContainsFunc(others, func(other statement) bool { return other.covers(part) }) {
			return false
		}
	}
	return true
}

func (s statement) covers(part statement) bool {
	return s.Effect == part.Effect && s.coversAction(part) && s.coversResource(part) &&
		(len(s.Condition) == 0 || reflect.DeepEqual(s.Condition, part.Condition))
}

func (s statement) coversAction(part statement) bool {
	if len(part.Action) == 0 {
		return slices.Equal(s.NotAction, part.NotAction) || s.allows() && s.namesAll()
	}
	action := strings.ToLower(part.Action[0])
	isS3 := strings.HasPrefix(action, "s3:") // neither "*" nor NotAction allows an admin action
	if len(s.Action) == 0 {
		return isS3 && !slices.ContainsFunc(s.NotAction, func(pattern string) bool { return mayOverlap(strings.ToLower(pattern), action) })
	}
	return slices.ContainsFunc(s.Action, func(pattern string) bool {
		return pattern == action || (isS3 || strings.Contains(pattern, ":")) && coversPattern(strings.ToLower(pattern), action)
	})
}

func (s statement) coversResource(part statement) bool {
	switch {
	case slices.Contains(s.Resource, "*"), slices.Contains(s.Resource, arn+"*"):
		return true
	case len(part.Resource) == 0:
		return len(s.Resource) == 0 && slices.Equal(s.NotResource, part.NotResource)
	}
	return slices.ContainsFunc(s.Resource, func(pattern string) bool { return coversPattern(pattern, part.Resource[0]) })
}

// coversPattern reports whether wide matches all that narrow matches.
func coversPattern(wide, narrow string) bool {
	prefix, open := strings.CutSuffix(wide, "*")
	return wide == narrow || open && strings.HasPrefix(narrow, prefix)
}

// mayOverlap reports whether two patterns may match the same text.
func mayOverlap(a, b string) bool {
	head := func(pattern string) string { return pattern[:strings.IndexAny(pattern+"*", "*?")] }
	return strings.HasPrefix(head(a), head(b)) || strings.HasPrefix(head(b), head(a))
}

// ofPolicy returns no document for a policy that does not exist.
func (r rows) ofPolicy(name string) (_ permissions, exists bool) {
	p, exists := r.policies[name]
	return permissions{string(p.Document)}, exists
}

func (r rows) ofPolicies(names metadata.Names) (all permissions) {
	for _, name := range names.List() {
		all = append(all, string(r.policies[name].Document))
	}
	return all
}

func (r rows) ofGroup(name string) (_ permissions, exists bool) {
	g, exists := r.groups[name]
	return r.ofPolicies(g.Policies), exists
}

// ofUser also reports whether the user exists and is enabled.
func (r rows) ofUser(id string) (_ permissions, active bool) {
	u, exists := r.users[id]
	all := r.ofPolicies(u.Policies)
	for _, name := range u.Groups.List() {
		all = append(all, r.ofPolicies(r.groups[name].Policies)...)
	}
	return all, exists && !u.Disabled
}
