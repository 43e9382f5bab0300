package object

import (
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// Layer is one source of permissions. The values appear in the access log and the admin API.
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
	LayerDefault      Layer = "default" // users may list their buckets and create one; everything else is denied
)

// isLimit reports whether the layer must allow a request, and grants nothing by itself.
func (l Layer) isLimit() bool { return l == LayerScope || l == LayerSession }

// callerRuling is one policy of the caller's Identity, reduced to a request.
type callerRuling struct {
	policy.Ruling
	layer Layer
	name  string // of an identity policy
}

// callerRulings evaluates the identity policies and limits of a caller for all but the key.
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

// ground is the layer that a decision rests on.
type ground struct {
	layer Layer // empty for none
	name  string
	policy.Decision
}

// verdicts collects the results of the policies for one key.
type verdicts struct {
	denied  ground // the first Deny
	limited ground // the first limit without an Allow
	allowed ground // an Allow; identity policies come before the bucket policy
	granted policy.Grants
}

func (t *verdicts) add(g ground, need policy.Need) {
	if !g.layer.isLimit() && t.granted.Add(g.Decision, need) && g.Verdict == policy.NoMatch {
		g.Verdict = policy.Allow // together with an earlier policy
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

// result combines the policies with the layer, if any, that allows the request without them.
func (t *verdicts) result(otherwise Layer) ground {
	switch {
	case t.denied.layer != "":
		return t.denied
	case t.limited.layer != "":
		return t.limited
	case t.allowed.layer != "" && otherwise != LayerOwnership:
		return t.allowed
	case otherwise != "":
		return ground{layer: otherwise, Decision: policy.Decision{Verdict: policy.Allow}}
	}
	return ground{layer: LayerDefault}
}

// outcomes are the layers that decided the checks of one request.
type outcomes struct{ firstAllow, lastAllow, lastDenial Layer }

// conclude records the result of a check, and returns it as an error.
func (j *Judge) conclude(g ground) error {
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

// DecidedBy returns the layer that denied a refused request, or else the one that allowed its
// first check. It is empty if nothing was checked.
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
