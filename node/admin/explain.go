package admin

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/node/auth/policy"
)

// Question asks whether a request would be allowed. It has exactly one of Key, User and Anonymous.
type Question struct {
	Key           string   `json:"key,omitempty"`  // ID of an access key
	User          string   `json:"user,omitempty"` // ID of a user or role
	Anonymous     bool     `json:"anonymous,omitempty"`
	SessionPolicy Document `json:"session_policy,omitempty"`

	Action  string            `json:"action"` // such as s3:GetObject
	Bucket  string            `json:"bucket,omitempty"`
	Object  string            `json:"object,omitempty"`  // an object key, or the prefix of a listing
	Context map[string]string `json:"context,omitempty"` // values of condition keys
}

// Explanation is the response to "policy explain".
type Explanation struct {
	Allowed bool   `json:"allowed"`
	Reason  string `json:"reason"`
	Decided Step   `json:"decided"`
	Steps   []Step `json:"steps"` // the layers that exist for this caller and bucket

	// MissingKeys are the condition keys that a policy read, but that had no value.
	MissingKeys []string `json:"missing_keys"`
}

// Step is the result of one layer of authorization.
type Step struct {
	Layer     string   `json:"layer"`          // as in the access log, or LayerCredentials
	Name      string   `json:"name,omitempty"` // of the identity policy, or the ID of the bucket's owner
	Verdict   Verdict  `json:"verdict"`
	Statement int      `json:"statement,omitempty"` // that matched, counted from 1
	Sid       string   `json:"sid,omitempty"`
	Skipped   []string `json:"skipped,omitempty"` // why each statement did not match
}

// LayerCredentials denies a request whose key or user is disabled, or whose key has expired.
const LayerCredentials = "credentials"

// Verdict is what one layer says about a request.
type Verdict string

// The verdicts.
const (
	VerdictAllow   Verdict = "allow"
	VerdictDeny    Verdict = "deny"
	VerdictNoMatch Verdict = "no_match"
)

// ExplainPolicy says whether a request would be allowed, and why.
var ExplainPolicy = reveals[Question, Explanation]("POST /v1/policy/explain").inConsole(policy.ManageAccess) // bucket policies and object tags

// Explain evaluates a request without running it.
func (c *Client) Explain(ctx context.Context, q Question) (Explanation, error) {
	return ExplainPolicy.Call(ctx, c, q)
}

// Check returns ErrInvalid if the request is incomplete or inconsistent.
func (q Question) Check() error {
	callers := 0
	for _, given := range []bool{q.Key != "", q.User != "", q.Anonymous} {
		if given {
			callers++
		}
	}
	switch {
	case callers != 1:
		return fmt.Errorf("%w: give exactly one of key, user and anonymous", ErrInvalid)
	case q.Anonymous && q.SessionPolicy != "":
		return fmt.Errorf("%w: an anonymous request has no session policy", ErrInvalid)
	}
	return nil
}
