package object

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/auth/policy"
)

// This file explains to an operator why a request would be allowed or denied. A layer is one source of permissions
// or restrictions, such as the bucket policy, an ACL, or ownership of the bucket. A Judge makes the permission
// checks of one request. Explain uses a Judge as a real request does, and the Judge reports the result of each
// layer to an Explanation.

// Question describes a hypothetical request, for which Service.Explain determines whether it would be allowed.
type Question struct {
	User     string           // the user's ID; empty for an anonymous request
	Identity *policy.Identity // the caller's identity policies, session policy and key scope; nil if there are none
	Action   string           // such as "s3:GetObject"
	Bucket   string           // empty only for s3:ListAllMyBuckets
	Key      string           // the object's key, or the prefix of a listing
	// Context has values for condition keys, such as aws:SourceIp and jwt:sub. Unless Context overrides them, the
	// request's time is the current time, aws:SecureTransport is false, and s3:ExistingObjectTag comes from the
	// stored object.
	Context map[string]string
}

// Explanation says whether a request is allowed, and why.
type Explanation struct {
	Allowed bool
	Reason  string   // such as "the key's scope does not allow s3:PutObject"
	Decided Step     // the result of the layer that decided the request
	Steps   []Step   // the result of each layer that exists for this caller and bucket
	Missing []string // condition keys and token claims that a policy tested, but that had no value
}

// Step is the result of one layer.
type Step struct {
	Layer     Layer
	Name      string // the name of an identity policy, or the bucket's owner for LayerOwnership
	Verdict   policy.Verdict
	Statement int      // number of the statement that matched, from 1; 0 if none did
	Sid       string   // the Sid of that statement
	Skipped   []string // for NoMatch, why each statement did not apply, such as "statement 1: other actions"
}

// Explain runs the permission checks for a hypothetical request, and reports the result of each layer. It returns
// a *Refusal of the kind ErrInvalid if q is invalid, and metadata.ErrBucketNotFound if the bucket does not exist.
func (s *Service) Explain(ctx context.Context, q Question) (x Explanation, err error) {
	sim, err := policy.Simulate(policy.Subject{User: q.User, Identity: q.Identity, At: s.cfg.Now()}, q.Action, q.Key, q.Context)
	if err != nil {
		return x, Refuse(ErrInvalid, "%v", err)
	}
	action := sim.Need.All.List()[0]
	b := metadata.BucketPermissions{Bucket: metadata.Bucket{Name: q.Bucket}}
	switch {
	case sim.Need.Action == policy.ListBuckets:
	case !iam.IsBucketName(q.Bucket):
		return x, Refuse(ErrInvalid, "%s needs a valid bucket name, not %.100q", action, q.Bucket)
	case sim.Need.Action != policy.CreateBucket:
		if b, err = s.BucketPermissions(ctx, q.Bucket); err != nil {
			return x, err
		}
	}
	j := s.NewJudge(ctx)
	j.explanation = &x
	if sim.Who.Tags != nil {
		row := rowFacts{bucket: b.Name, key: sim.Key, version: sim.Need.Version}
		if HonorsPublicRead(b) {
			if row, err = j.facts(Target{Bucket: b.Name, Key: sim.Key, VersionID: sim.Need.Version}); err != nil {
				return x, err
			}
		}
		row.tags = sim.Who.Tags
		j.served = &row
	}
	if err := j.Check(sim.Who, sim.Need, b, sim.Key); err != nil && !errors.Is(err, ErrDenied) {
		return Explanation{}, err
	}
	x.Reason, x.Missing = x.Decided.reason(action, q.User == ""), sim.Who.Trace.Missing
	if x.Allowed && s.cfg.KMS != nil {
		err = s.explainKMSKey(kms.WithUser(ctx, sim.Who.Grantee()), &x, sim, b.Name)
	}
	return x, err
}

// explainKMSKey denies x if the request reads or writes with a KMS key that the caller cannot use.
func (s *Service) explainKMSKey(ctx context.Context, x *Explanation, sim policy.Simulation, bucket string) (err error) {
	var m sse.Mode
	switch sim.Need.Action {
	case policy.GetObject:
		var o metadata.Object
		if o, err = s.cfg.Registry.ObjectVersion(ctx, bucket, sim.Key, sim.Need.Version); isGone(err) || errors.Is(err, metadata.ErrInvalidVersionID) {
			return nil
		}
		m = sse.Of(o.DataKey)
	case policy.CreateObject:
		algorithm, _, _ := sim.Who.Values.Value(policy.KeySSE) // the values of a simulation have no errors
		m.KeyID, _, _ = sim.Who.Values.Value(policy.KeySSEKMSKeyID)
		if m.Algorithm = sse.Algorithm(algorithm); !m.Encrypts() {
			m, err = s.cfg.Registry.DefaultEncryption(ctx, bucket)
		}
	}
	if err != nil || !m.IsKMS() {
		return err
	}
	if refusal := s.cfg.KMS.Explain(ctx, m); refusal != "" {
		x.Decided = Step{Layer: LayerKMSKey, Name: m.KeyName(), Verdict: policy.Deny}
		x.Allowed, x.Reason, x.Steps = false, refusal, append(x.Steps, x.Decided)
	}
	return nil
}

func (g layerDecision) step() Step {
	s := Step{Layer: g.layer, Name: g.name, Verdict: g.Verdict}
	if g.Statement != nil {
		s.Statement, s.Sid = g.Statement.Index+1, g.Statement.Sid
	}
	return s
}

// notePolicy adds the result of a policy to x. It does nothing if x is nil.
func (x *Explanation) notePolicy(g layerDecision, r *policy.Ruling) {
	if x == nil || !r.HasPolicy() {
		return
	}
	s := g.step()
	if g.Verdict == policy.NoMatch {
		s.Skipped = r.Skipped()
	}
	x.Steps = append(x.Steps, s)
}

// note adds the result of the ownership check or of an ACL to x. It does nothing if x is nil.
func (x *Explanation) note(layer Layer, name string, allows bool) {
	if x == nil {
		return
	}
	s := Step{Layer: layer, Name: name}
	if allows {
		s.Verdict = policy.Allow
	}
	x.Steps = append(x.Steps, s)
}

// reason describes the deciding step in a sentence.
func (s Step) reason(action policy.S3Action, anonymous bool) string {
	source := "the " + strings.ReplaceAll(string(s.Layer), "_", " ")
	switch {
	case s.Layer == LayerDefault && s.Verdict == policy.Allow:
		return fmt.Sprintf("%s needs no grant", action)
	case s.Layer == LayerDefault && anonymous:
		return fmt.Sprintf("nothing allows %s for anonymous requests", action)
	case s.Layer == LayerDefault:
		return fmt.Sprintf("nothing allows %s", action)
	case s.Layer == LayerOwnership:
		return "the user owns the bucket"
	case s.Layer == LayerScope:
		source = "the key's scope"
	case s.Layer == LayerACL:
		source = "the bucket's ACL"
	case s.Layer == LayerObjectACL:
		source = "the object's ACL"
	case s.Layer == LayerIdentity:
		source += fmt.Sprintf(" %q", s.Name)
	}
	if s.Statement > 0 {
		source = fmt.Sprintf("statement %d of %s", s.Statement, source)
	}
	verb := map[policy.Verdict]string{policy.NoMatch: "does not allow", policy.Allow: "allows", policy.Deny: "denies"}[s.Verdict]
	return fmt.Sprintf("%s %s %s", source, verb, action)
}
