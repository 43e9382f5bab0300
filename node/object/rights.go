package object

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// permission is what it takes to be let in.
type permission uint8

const (
	none   permission = iota
	known             // a name
	reader            // a right to read the bucket
	writer            // a right to write to it
	owner             // to be its owner
)

// anonymity says what may open an action to callers nobody knows.
type anonymity uint8

const (
	never      anonymity = iota // nothing
	byS3Policy                  // an S3 policy in the current format
	byPolicy                    // a policy alone
	byEither                    // a policy or an ACL
)

// rules says who may have each action.
var rules = [policy.NumActions]struct {
	needs     permission // of who is not named in a policy
	anonymous anonymity
	policies  bool // QingStor policies have a say; S3 policies do wherever a Need has an S3 action
}{
	Public: {}, ListBuckets: {needs: known}, CreateBucket: {needs: known}, DeleteObjects: {needs: known, anonymous: byS3Policy},

	ManageBucket: {needs: owner, anonymous: byS3Policy},
	ReadStats:    {owner, never, true},
	HeadBucket:   {reader, byEither, true},
	ListObjects:  {reader, byPolicy, true},
	ListVersions: {reader, byS3Policy, true},
	ListUploads:  {reader, byS3Policy, true},

	GetObject:    {reader, byEither, true},
	HeadObject:   {reader, byEither, true},
	CreateObject: {writer, byEither, true},
	MoveObject:   {writer, never, true},
	FetchObject:  {writer, never, true},
	DeleteObject: {writer, byS3Policy, true},

	ReadAttributes: {reader, byEither, true},
	ReadTags:       {reader, byEither, true},
	WriteTags:      {writer, byEither, true},

	CreateUpload:   {writer, byEither, true},
	UploadPart:     {writer, byEither, true},
	ListParts:      {reader, byEither, true},
	CompleteUpload: {writer, byEither, true},
	AbortUpload:    {writer, byEither, true},
}

// Settings reads the documents of buckets in the form in which they are kept.
type Settings interface {
	Policy(document []byte) (Policy, error)
	ACL(document []byte) (ACL, error)
	CORS(document []byte) (CORS, error)
	Lifecycle(document []byte) ([]LifecycleRule, error)
}

// Judge decides for one request who may do what. It is not safe for concurrent use.
type Judge struct {
	Effort
	Settings Settings
	policies *policyCache[Policy]
	cors     *policyCache[CORS]
	ctx      context.Context // of the request
	registry Registry
	service  *Service

	// These two are pointers so that Judge stays comparable, as in earlier releases.
	grants *[]rowGrant // nil until there is one; see lookup.go
	served *rowFacts   // of the last lookup; nil before the first

	log *checkLog // nil unless RecordChecks was called

	outcomes    outcomes
	explanation *Explanation // nil unless Explain asks
}

// NewJudge returns a Judge for one request, whose context it gets.
func (s *Service) NewJudge(ctx context.Context) *Judge {
	return &Judge{Effort: *NewEffort(), Settings: s.cfg.Settings, policies: &s.policies, cors: &s.cors, ctx: ctx, registry: s.cfg.Registry, service: s}
}

// May is Check for the plainest request for an action.
func (j *Judge) May(who Subject, do Action, b metadata.BucketRights, key string) error {
	return j.Check(who, do.Need(), b, key)
}

// Check returns nil if the caller has the permissions that a request needs on a key of a bucket.
func (j *Judge) Check(who Subject, need policy.Need, b metadata.BucketRights, key string) error {
	r, err := j.RightsFor(who, need, b)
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

// Rights are those of somebody to have one action in one bucket.
type Rights struct {
	bucket    string
	need      policy.Need
	policy    policy.Ruling // of the bucket policy
	caller    []callerRuling
	otherwise Layer  // that allows the action if no policy matches; empty for none
	objectACL bool   // the ACL of the object may allow the action
	judge     *Judge // nil if the action needs no permission
}

// Rights is RightsFor for the plainest request for an action.
func (j *Judge) Rights(who Subject, do Action, b metadata.BucketRights) (Rights, error) {
	return j.RightsFor(who, do.Need(), b)
}

// RightsFor evaluates all of a request but the key, so that many keys cost little more than one.
// For CreateBucket, b has only the name.
func (j *Judge) RightsFor(who Subject, need policy.Need, b metadata.BucketRights) (r Rights, err error) {
	rule, anonymous := rules[need.Action], who.User == ""
	switch {
	case rule.needs == none, need.Action == DeleteObjects && !anonymous:
		return Rights{}, nil
	case anonymous && (rule.anonymous == never || who.Alone):
		return r, j.conclude(ground{layer: LayerDefault})
	case need.Action == DeleteObjects:
		return Rights{}, j.mayDeleteSomething(who, b)
	}
	var p Policy
	repairs := !anonymous && who.User == b.Owner && need.AboutPolicy() // no bucket policy can lock the owner out
	if len(b.Policy) > 0 && rule.needs != known && !repairs && (rule.policies || need.Named()) {
		if p, err = j.policies.get(b.Policy, j.Settings.Policy); err != nil {
			return r, err
		}
	}
	if anonymous && rule.anonymous == byS3Policy && !p.Current() && !j.listsPublicly(who, need, b) {
		return r, j.conclude(ground{layer: LayerDefault})
	}
	r = Rights{bucket: b.Name, need: need, judge: j}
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

// mayDeleteSomething refuses an anonymous DeleteObjects before its body is read, unless the
// policy can allow some of its keys.
func (j *Judge) mayDeleteSomething(who Subject, b metadata.BucketRights) error {
	r, err := j.RightsFor(who, policy.Needs(DeleteObject).OrAny(policy.S3DeleteObject, policy.S3DeleteObjectVersion), b)
	if err == nil && !r.policy.MayAllow() {
		return j.conclude(ground{layer: LayerDefault})
	}
	return err
}

// ErrDeniedAbsent is ErrDenied for a read that the object's ACL could have allowed, if the object
// existed. Only callers who may list the bucket may learn the difference.
var ErrDeniedAbsent = fmt.Errorf("%w: no such object", ErrDenied)

// decide is the one place that combines the layers, for a key. It calls row only if the result
// depends on the object, and may do so once for each layer.
func (r Rights) decide(key string, row func() (rowFacts, error)) error {
	j := r.judge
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
		g := ground{layer, name, decision}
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
	f, err := row() // nothing denies the request, and nothing else allows it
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

// ACL reads the ACL of a bucket, which may not be set.
func (j *Judge) ACL(document []byte) (ACL, error) {
	if len(document) == 0 {
		return nil, nil
	}
	return j.Settings.ACL(document)
}

// withoutPolicies returns the layer that allows an action if no policy matches, or "".
func (j *Judge) withoutPolicies(who Subject, need policy.Need, b metadata.BucketRights) (Layer, error) {
	rule := rules[need.Action]
	if rule.needs == known {
		if need.Action == CreateBucket && who.Identity != nil && who.Identity.Restricted {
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
	gives := list.gives(who, rule.needs)
	if j.explanation.note(LayerACL, "", gives); gives {
		return LayerACL, err
	}
	return "", err
}
