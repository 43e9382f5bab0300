package object

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// This file decides whether a request is allowed. The entry point is Judge.Check.
//
// Permissions come from several sources, which are called layers (see authlayers.go): the bucket policy, the
// caller's own policies, ownership of the bucket, and ACLs. A bucket policy is written in either the S3 or the
// QingStor policy language. An Action is an operation of this package. A policy.Need describes what a request must
// be allowed to do: its Action, and the S3 actions, such as s3:GetObject, that S3 policies are matched against.
//
// An object's row is its entry in the registry. A decision can depend on the tags and the ACL in that row.

// permission is what a caller needs for an action if no policy matches the request. The value none means that the
// action is always allowed.
type permission uint8

const (
	none          permission = iota
	authenticated            // any user, but not an anonymous caller
	reader                   // read access to the bucket
	writer                   // write access to the bucket
	owner                    // ownership of the bucket
)

// anonymity says which sources of permissions can allow an action for an anonymous caller.
type anonymity uint8

const (
	never      anonymity = iota // no source can
	byS3Policy                  // only an S3 bucket policy in the format that cluster version 7 added (metadata.PolicyForm)
	byPolicy                    // any bucket policy
	byEither                    // a bucket policy or an ACL
)

// rules gives the requirements for each action.
var rules = [policy.NumActions]struct {
	needs     permission // what a caller needs if no policy matches
	anonymous anonymity
	// true if QingStor policies apply to the action; S3 policies ignore this field, and apply whenever the
	// request's policy.Need names an S3 action
	policies bool
}{
	policy.Public: {}, policy.ListBuckets: {needs: authenticated}, policy.CreateBucket: {needs: authenticated}, policy.DeleteObjects: {needs: authenticated, anonymous: byS3Policy},

	policy.ManageBucket: {needs: owner, anonymous: byS3Policy},
	policy.ReadStats:    {owner, never, true},
	policy.HeadBucket:   {reader, byEither, true},
	policy.ListObjects:  {reader, byPolicy, true},
	policy.ListVersions: {reader, byS3Policy, true},
	policy.ListUploads:  {reader, byS3Policy, true},

	policy.GetObject:    {reader, byEither, true},
	policy.HeadObject:   {reader, byEither, true},
	policy.CreateObject: {writer, byEither, true},
	policy.MoveObject:   {writer, never, true},
	policy.FetchObject:  {writer, never, true},
	policy.DeleteObject: {writer, byS3Policy, true},

	policy.ReadAttributes: {reader, byEither, true},
	policy.ReadTags:       {reader, byEither, true},
	policy.WriteTags:      {writer, byEither, true},

	policy.CreateUpload:   {writer, byEither, true},
	policy.UploadPart:     {writer, byEither, true},
	policy.ListParts:      {reader, byEither, true},
	policy.CompleteUpload: {writer, byEither, true},
	policy.AbortUpload:    {writer, byEither, true},
}

// Settings parses the stored documents of bucket settings.
type Settings interface {
	Policy(document []byte) (policy.Policy, error)
	ACL(document []byte) (ACL, error)
	CORS(document []byte) (CORS, error)
	Lifecycle(document []byte) ([]LifecycleRule, error)
}

// Judge authorizes one request: it evaluates bucket policies, identity policies, ACLs and ownership. The embedded
// Effort is a budget that limits the work that the request may spend on matching wildcard patterns. A Judge is not
// safe for concurrent use.
type Judge struct {
	policy.Effort
	Settings Settings
	policies *policyCache[policy.Policy]
	cors     *policyCache[CORS]
	ctx      context.Context // the request's context
	registry Registry
	service  *Service

	// grants lists the successful permission checks that depended on an object's row. The row may change after
	// such a check. When the request later looks up the object, the checks are therefore repeated for the row that
	// the lookup returns; see lookup.go.
	grants *[]rowGrant
	served *rowFacts // the tags and ACL of the object that the request last looked up; nil before the first lookup

	// the checks that passed, kept so that they can be repeated before a commit; nil unless RecordChecks was
	// called
	log *checkLog

	outcomes    outcomes
	explanation *Explanation // collects the steps of a decision for an operator; nil except during Explain
}

// NewJudge returns a Judge for the request with the context ctx.
func (s *Service) NewJudge(ctx context.Context) *Judge {
	return &Judge{Effort: *policy.NewEffort(), Settings: s.cfg.Settings, policies: &s.policies, cors: &s.cors, ctx: ctx, registry: s.cfg.Registry, service: s}
}

// May is like Check, but takes an Action instead of a policy.Need. It checks the permissions that the action needs
// if the request uses no optional features, such as tags.
func (j *Judge) May(who policy.Subject, do policy.Action, b metadata.BucketPermissions, key string) error {
	return j.Check(who, do.Need(), b, key)
}

// Check returns nil if the caller (`who`) may do what `need` describes to the object with the given key in the
// bucket b.
func (j *Judge) Check(who policy.Subject, need policy.Need, b metadata.BucketPermissions, key string) error {
	r, err := j.PermissionsFor(who, need, b)
	if err == nil {
		err = r.To(key)
	}
	if err == nil && need.SetsTags() {
		err = j.CheckTags(who, b, key)
	}
	if err == nil && j.log != nil {
		j.log.passed = append(j.log.passed, passedCheck{who, need, b, key})
	}
	return err
}

// Permissions is a partly evaluated permission check for one caller, action and bucket. Its method To completes the
// check for an object key.
type Permissions struct {
	bucket     string
	need       policy.Need
	policy     policy.Ruling // the statements of the bucket policy that may apply
	caller     []callerRuling
	otherwise  Layer  // the layer that allows the action if no policy matches; empty if there is none
	objectACL  bool   // the object's ACL may allow the action
	authorizer *Judge // nil if the action needs no permission
}

// PermissionsFor evaluates everything that does not depend on the object key, so that checking many keys costs little
// more than checking one. If the action is CreateBucket, the bucket does not exist yet, and only the name in b is
// set.
func (j *Judge) PermissionsFor(who policy.Subject, need policy.Need, b metadata.BucketPermissions) (r Permissions, err error) {
	rule, anonymous := rules[need.Action], who.User == ""
	switch {
	case rule.needs == none, need.Action == policy.DeleteObjects && !anonymous:
		return Permissions{}, nil
	case anonymous && (rule.anonymous == never || who.Alone):
		return r, j.conclude(layerDecision{layer: LayerDefault})
	case need.Action == policy.DeleteObjects:
		return Permissions{}, j.mayDeleteSomething(who, b)
	}
	var p policy.Policy
	// The bucket policy is ignored when the bucket's owner reads, replaces or deletes that policy. An owner can
	// therefore always remove a policy that locks them out.
	ownerEditsPolicy := !anonymous && who.User == b.Owner && need.AboutPolicy()
	if len(b.Policy) > 0 && rule.needs != authenticated && !ownerEditsPolicy && (rule.policies || need.Named()) {
		if p, err = j.policies.get(b.Policy, j.Settings.Policy); err != nil {
			return r, err
		}
	}
	if anonymous && rule.anonymous == byS3Policy && !p.Current() && !j.listsPublicly(who, need, b) {
		return r, j.conclude(layerDecision{layer: LayerDefault})
	}
	r = Permissions{bucket: b.Name, need: need, authorizer: j}
	r.objectACL = objectReads.Has(need.Action) && !who.Alone && HonorsPublicRead(b) && !need.ReachesHistory(b.Bucket)
	if p != nil {
		if r.policy, err = p.Ruling(&j.Effort, who, need, b.Bucket, ReadPublicAccess(b.Public).RestrictPolicies); err != nil {
			return r, err
		}
		j.noteForwarder(who, &r.policy)
	}
	if who.Identity != nil {
		if r.caller, err = j.callerRulings(who, need, b.Bucket); err != nil {
			return r, err
		}
	}
	r.otherwise, err = j.withoutPolicies(who, need, b)
	return r, err
}

// mayDeleteSomething refuses an anonymous DeleteObjects request before its body is read, unless the bucket policy
// could allow the deletion of some keys.
func (j *Judge) mayDeleteSomething(who policy.Subject, b metadata.BucketPermissions) error {
	r, err := j.PermissionsFor(who, policy.Needs(policy.DeleteObject).OrAny(policy.S3DeleteObject, policy.S3DeleteObjectVersion), b)
	if err == nil && !r.policy.MayAllow() {
		return j.conclude(layerDecision{layer: LayerDefault})
	}
	return err
}

// ErrDeniedAbsent wraps ErrDenied. It is returned if a read could be allowed only by the object's ACL, but the
// object does not exist and so has no ACL. The S3 and QingStor APIs may report this error as "not found" only to
// callers that may list the bucket. Other callers must get "access denied", so that they cannot learn which
// objects exist.
var ErrDeniedAbsent = fmt.Errorf("%w: no such object", ErrDenied)

// decide makes the final decision for an object key, by combining the results of all layers. It calls the function
// `row` to get the object's tags and ACL only if the decision depends on them, and may call that function once for
// each layer.
func (r Permissions) decide(key string, row func() (rowFacts, error)) error {
	j := r.authorizer
	if j == nil {
		return nil
	}
	var t verdicts
	tags := func() (metadata.Tags, error) {
		f, err := row()
		return f.tags, err
	}
	consult := func(layer Layer, name string, ruling *policy.Ruling) error {
		decision, err := ruling.Decide(&j.Effort, key, tags)
		g := layerDecision{layer, name, decision}
		t.add(g, r.need)
		j.explanation.notePolicy(g, ruling)
		return err
	}
	if err := consult(LayerBucketPolicy, "", &r.policy); err != nil {
		return err
	}
	for i := range r.caller {
		if err := consult(r.caller[i].layer, r.caller[i].name, &r.caller[i].Ruling); err != nil {
			return err
		}
	}
	g := t.result(r.otherwise)
	if g.layer != LayerDefault || !r.objectACL {
		return j.conclude(g)
	}
	f, err := row() // no layer has denied or allowed the request, so the object's ACL decides
	if err != nil {
		return err
	}
	if j.explanation.note(LayerObjectACL, "", f.publicRead); f.publicRead {
		g = t.result(LayerObjectACL)
	}
	if err = j.conclude(g); f.absent {
		return ErrDeniedAbsent
	}
	return err
}

// ACL parses the ACL document of a bucket. It returns nil if the document is empty.
func (j *Judge) ACL(document []byte) (ACL, error) {
	if len(document) == 0 {
		return nil, nil
	}
	return j.Settings.ACL(document)
}

// withoutPolicies returns the layer that allows an action if no policy matches, or "" if there is none.
func (j *Judge) withoutPolicies(who policy.Subject, need policy.Need, b metadata.BucketPermissions) (Layer, error) {
	rule := rules[need.Action]
	if rule.needs == authenticated {
		if need.Action == policy.CreateBucket && who.Identity != nil && who.Identity.Restricted {
			return "", nil
		}
		return LayerDefault, nil
	}
	owns := who.User != "" && who.User == b.Owner
	j.explanation.note(LayerOwnership, b.Owner, owns)
	switch {
	case owns:
		return LayerOwnership, nil
	case j.listsPublicly(who, need, b):
		j.explanation.note(LayerACL, "", true)
		return LayerACL, nil
	case rule.needs == owner, len(b.ACL) == 0, who.User == "" && rule.anonymous != byEither, need.ReachesHistory(b.Bucket):
		return "", nil
	}
	who.Alone = who.Alone || ReadPublicAccess(b.Public).IgnoreACLs
	list, err := j.ACL(b.ACL)
	allowed := list.allows(who, rule.needs)
	if j.explanation.note(LayerACL, "", allowed); allowed {
		return LayerACL, err
	}
	return "", err
}
