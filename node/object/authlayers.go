package object

import (
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// Layer is one source of permissions, such as the bucket policy or ownership. This file combines the results of
// the layers into one decision. The values appear in the access log and the admin API.
type Layer string

// The layers.
const (
	LayerBucketPolicy Layer = "bucket_policy"
	LayerIdentity     Layer = "identity_policy"
	LayerScope        Layer = "key_scope"
	LayerSession      Layer = "session_policy"
	LayerOwnership    Layer = "ownership"
	LayerACL          Layer = "acl"
	LayerObjectACL    Layer = "object_acl"
	LayerDefault      Layer = "default" // applies if no other layer does: users may list and create buckets, and the rest is denied
)

// isLimit reports whether the layer only restricts access. Such a layer must allow a request, but another layer
// has to grant it.
func (l Layer) isLimit() bool { return l == LayerScope || l == LayerSession }

// callerRuling is one policy of the caller's Identity, reduced to the statements that can apply to the current
// request.
type callerRuling struct {
	policy.Ruling
	layer Layer
	name  string // set only for an identity policy
}

// callerRulings evaluates the caller's identity policies, key scope and session policy as far as that is possible
// without the object key.
func (j *Judge) callerRulings(who Subject, need policy.Need, b metadata.Bucket) (rulings []callerRuling, err error) {
	add := func(layer Layer, name string, p policy.Policy) {
		if p == nil || err != nil {
			return
		}
		r := callerRuling{layer: layer, name: name}
		r.Ruling, err = p.Ruling(&j.Effort, who, need, b, false)
		j.noteForwarder(who, &r.Ruling)
		if r.MayMatch() || layer.isLimit() || j.explanation != nil {
			rulings = append(rulings, r)
		}
	}
	for _, p := range who.Identity.Policies {
		add(LayerIdentity, p.Name, p.Policy)
	}
	add(LayerScope, "", who.Identity.Scope)
	add(LayerSession, "", who.Identity.Session)
	return rulings, err
}

// layerDecision is a decision together with the layer that made it.
type layerDecision struct {
	layer Layer // empty if no decision was made
	name  string
	policy.Decision
}

// verdicts collects the results of the policies for one object key.
type verdicts struct {
	denied  layerDecision // the first Deny
	limited layerDecision // the first limiting layer (see isLimit) that does not allow the request
	allowed layerDecision // an Allow, preferably from an identity policy
	granted policy.Grants
}

func (t *verdicts) add(g layerDecision, need policy.Need) {
	if !g.layer.isLimit() && t.granted.Add(g.Decision, need) && g.Verdict == policy.NoMatch {
		g.Verdict = policy.Allow // this policy and earlier ones together allow all required actions
	}
	switch {
	case g.Verdict == policy.Deny && t.denied.layer == "":
		t.denied = g
	case g.layer.isLimit():
		if g.Verdict == policy.NoMatch && t.limited.layer == "" {
			t.limited = g
		}
	case g.Verdict == policy.Allow && t.allowed.layer != LayerIdentity:
		t.allowed = g
	}
}

// result returns the final decision. The argument is the layer that allows the request regardless of policies,
// such as ownership, or "" if there is none. An explicit Deny and a limiting layer override every grant.
func (t *verdicts) result(otherwise Layer) layerDecision {
	switch {
	case t.denied.layer != "":
		return t.denied
	case t.limited.layer != "":
		return t.limited
	case t.allowed.layer != "" && otherwise != LayerOwnership:
		return t.allowed
	case otherwise != "":
		return layerDecision{layer: otherwise, Decision: policy.Decision{Verdict: policy.Allow}}
	}
	return layerDecision{layer: LayerDefault}
}

// outcomes records which layers decided the permission checks of one request.
type outcomes struct{ firstAllow, lastAllow, lastDenial Layer }

// conclude records the result of a permission check. It returns nil if the check passed, and otherwise ErrDenied.
func (j *Judge) conclude(g layerDecision) error {
	if j.explanation != nil {
		j.explanation.Allowed, j.explanation.Decided = g.Verdict == policy.Allow, g.step()
	}
	if g.Verdict != policy.Allow {
		j.outcomes.lastDenial = g.layer
		return ErrDenied
	}
	if j.outcomes.lastAllow = g.layer; j.outcomes.firstAllow == "" {
		j.outcomes.firstAllow = g.layer
	}
	return nil
}

// DecidedBy returns the layer to report for a request. If refused is set, that is the layer of the last denial, if
// there was one. Otherwise it is the layer of the first successful check, or of the last denial if no check
// succeeded. The result is empty if nothing was checked.
func (j *Judge) DecidedBy(refused bool) Layer {
	if o := j.outcomes; o.firstAllow == "" || refused && o.lastDenial != "" {
		return o.lastDenial
	}
	return j.outcomes.firstAllow
}

// AllowedDirectly reports whether ownership or an identity policy allowed the last successful check.
func (j *Judge) AllowedDirectly() bool {
	return j.outcomes.lastAllow == LayerOwnership || j.outcomes.lastAllow == LayerIdentity
}
