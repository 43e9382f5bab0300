package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// Document is the JSON text of a policy. In requests and responses it is a JSON object, not a string.
type Document string

// MarshalJSON implements json.Marshaler.
func (d Document) MarshalJSON() ([]byte, error) {
	if d == "" {
		return []byte("null"), nil
	}
	return []byte(d), nil
}

// UnmarshalJSON implements json.Unmarshaler. It keeps null, so that a null scope is refused as an
// invalid policy and cannot create a key without a scope.
func (d *Document) UnmarshalJSON(b []byte) error {
	*d = Document(unescapeHTML(string(b)))
	return nil
}

// unescapeHTML undoes the escapes that encoding/json adds, so a policy reads as it was written.
var unescapeHTML = strings.NewReplacer(`\\`, `\\`, `\u0026`, "&", `\u003c`, "<", `\u003e`, ">").Replace

// Digest identifies a document in an audit record.
func (d Document) Digest() string {
	if d == "" {
		return ""
	}
	return fmt.Sprintf("sha256:%.8x", sha256.Sum256([]byte(d)))
}

// Policy describes a named identity policy.
type Policy struct {
	Name     string   `json:"name"`
	BuiltIn  bool     `json:"built_in"`
	Users    []string `json:"users"`  // IDs of the users that it is attached to
	Groups   []string `json:"groups"` // names of the groups that it is attached to
	Document Document `json:"document,omitempty"`
}

// PolicyList is the response to "policy list". It has no documents.
type PolicyList struct {
	Policies []Policy `json:"policies"`
}

// The routes of named policies.
var (
	ListPolicies = shows[None, PolicyList]("GET /v1/policies").inConsole(policy.ManageAccess).
			loads(metadata.AllUsers | metadata.AllItems)
	ShowPolicy = shows[string, Policy]("GET /v1/policy").parameter("name,required").inConsole(policy.ManageAccess).
			loads(metadata.AllUsers | metadata.AllItems)
	PutPolicy    = changes[PolicyRequest, SavedPolicy]("POST /v1/policy", metadata.EventUser, "put policy").inConsole(policy.ManageAccess)
	DeletePolicy = changes[string, None]("DELETE /v1/policy", metadata.EventUser, "delete policy", "name").parameter("name,required").inConsole(policy.ManageAccess)
	AttachPolicy = changes[Attachment, None]("POST /v1/policy/attach", metadata.EventUser, "attach policy").inConsole(policy.ManageAccess)
	DetachPolicy = changes[Attachment, None]("POST /v1/policy/detach", metadata.EventUser, "detach policy").inConsole(policy.ManageAccess)
)

// Policies lists all policies, without their documents.
func (c *Client) Policies(ctx context.Context) (PolicyList, error) {
	return ListPolicies.Call(ctx, c, None{})
}

// Policy returns one policy with its document.
func (c *Client) Policy(ctx context.Context, name string) (Policy, error) {
	return ShowPolicy.Call(ctx, c, name)
}

// PolicyRequest is a policy to store under a name.
type PolicyRequest struct {
	Name     string   `json:"name"`
	Document Document `json:"document"`
}

// SavedPolicy is the response to "policy put".
type SavedPolicy struct {
	Name     string   `json:"name"`
	Warnings []string `json:"warnings"`
}

// PutPolicy creates or replaces a policy.
func (c *Client) PutPolicy(ctx context.Context, name string, document Document) (SavedPolicy, error) {
	return PutPolicy.Call(ctx, c, PolicyRequest{name, document})
}

// DeletePolicy deletes a policy that is not attached.
func (c *Client) DeletePolicy(ctx context.Context, name string) error {
	return DeletePolicy.do(ctx, c, name)
}

// Attachment links a policy to either a user or a group.
type Attachment struct {
	Policy string `json:"policy"`
	User   string `json:"user,omitempty"`
	Group  string `json:"group,omitempty"`
}

// AttachPolicy gives a policy to a user or a group.
func (c *Client) AttachPolicy(ctx context.Context, a Attachment) error {
	return AttachPolicy.do(ctx, c, a)
}

// DetachPolicy takes a policy from a user or a group.
func (c *Client) DetachPolicy(ctx context.Context, a Attachment) error {
	return DetachPolicy.do(ctx, c, a)
}
