package object

import (
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// Layer is one source of permissions, such as the bucket policy or ownership of the bucket. This file combines the
// results of the layers into one decision. The names of the layers appear in the access log and the admin API.
//
// Three layers are policies of the caller. An identity policy is attached to the caller's user, group or role. A
// key scope is a policy that limits one access key. A session policy limits temporary credentials.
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
	// LayerKMSKey appears only in an Explanation, if the KMS key refuses a request that the other layers allow.
	LayerKMSKey Layer = "kms_key"
	// LayerDefault decides if no other layer does. It allows authenticated users to list and create buckets, and
	// denies everything else.
	LayerDefault Layer = "default"
)

// isLimit reports whether the layer can only restrict access, and never grant it. If the caller has a policy in
// such a layer, both that policy and a layer that can grant access must allow the request.
func (l Layer) isLimit() bool { return l == LayerScope || l == LayerSession }

// callerRuling is one policy of the caller, reduced to the statements that can apply to the current request. A
// policy.Ruling holds those statements.
type callerRuling struct {
	policy.Ruling
	layer Layer
	name  string // the name of an identity policy; empty for the other layers
}

// callerRulings evaluates the caller's identity policies, key scope and session policy as far as that is possible
// without the object key.
func (j *Judge) callerRulings(who policy.Subject, need policy.Need, b metadata.Bucket) (rulings []callerRuling, err error) {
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
	// an Allow from a layer that can grant access; if both an identity policy and the bucket policy allow the
	// request, this field holds the identity policy's Allow
	allowed layerDecision
	granted policy.Grants
}

func (t *verdicts) add(g layerDecision, need policy.Need) {
	if !g.layer.isLimit() && t.granted.Add(g.Decision, need) && g.Verdict == policy.NoMatch {
		// The request needs permission for several S3 actions. This policy allows only some of them, but the
		// policies that were added earlier allow the rest.
		g.Verdict = policy.Allow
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

// result returns the final decision. The argument `otherwise` is the layer that allows the request if no policy
// matches, such as ownership, or "" if there is no such layer. An explicit Deny overrides every grant, and so does
// a limiting layer that does not allow the request.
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

// conclude records the result of a permission check in j, the Judge that authorizes the request. It returns nil if
// the check passed, and ErrDenied if it failed.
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

// DecidedBy returns the layer to report as having decided a request, which may have made several permission
// checks. The argument `refused` says whether the request was refused in the end.
//
// If the request was refused and a check was denied, the result is the layer of the last denial. The same applies
// if no check succeeded. In all other cases, the result is the layer of the first successful check. It is empty if
// nothing was checked.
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
