package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// IdentityService manages what AccessService does not: scoped keys, restricted users, named
// policies and user groups. Users are given by ID.
type IdentityService interface {
	ExplainService
	PolicyService
	UserGroupService

	// AddKey creates or imports an access key. An imported secret is not returned.
	AddKey(ctx context.Context, k KeyRequest) (NewKey, error)

	// AddUser creates a user.
	AddUser(ctx context.Context, u UserRequest) (User, error)

	// User describes a user, who may be the root user.
	User(ctx context.Context, id string) (UserDetails, error)

	// SetUser disables or enables a user.
	SetUser(ctx context.Context, id string, disabled bool) error

	// RevokeSessions invalidates all temporary credentials of a user.
	RevokeSessions(ctx context.Context, id string) error
}

// needsIdentities serves a route only if the handler has an IdentityService.
func (h *handler) needsIdentities(f answerFunc) answerFunc {
	if h.identities == nil {
		return noRoute
	}
	return f
}

// KeyAccess is what a key may do in its bucket.
type KeyAccess string

// The kinds of access.
const (
	ReadWrite KeyAccess = "read-write"
	ReadOnly  KeyAccess = "read-only"
	WriteOnly KeyAccess = "write-only"
)

// BucketScope limits a key to one bucket.
type BucketScope struct {
	Bucket string    `json:"bucket,omitempty"`
	Prefix string    `json:"prefix,omitempty"`
	Access KeyAccess `json:"access,omitempty"` // default: ReadWrite
}

// KeyRequest describes an access key to create.
type KeyRequest struct {
	User string `json:"user,omitempty"` // default: the owner of the bucket
	BucketScope
	Scope       Document  `json:"scope,omitempty"` // instead of BucketScope
	Expires     time.Time `json:"expires,omitzero"`
	Description string    `json:"description,omitempty"`

	// ID and Secret import an existing key.
	ID     string `json:"id,omitempty"`
	Secret string `json:"secret,omitempty"`
}

// AddKey creates or imports an access key. An imported secret is not returned.
func (c *Client) AddKey(ctx context.Context, k KeyRequest) (NewKey, error) {
	return askWith[NewKey](ctx, c, "POST /v1/keys/create", k)
}

func (h *handler) addKey(r *http.Request, k KeyRequest) (any, error) {
	if err := h.limitToOwnKeys(r.Context(), &k); err != nil {
		return nil, err
	}
	made, err := h.identities.AddKey(r.Context(), k)
	auditDetail(r, "user", made.User)
	auditDetail(r, "bucket", made.Bucket)
	auditDetail(r, "prefix", made.Prefix)
	auditDetail(r, "access", string(made.Access))
	if made.Bucket == "" {
		auditDetail(r, "scope", made.Scope.digest())
	}
	if !made.Expires.IsZero() {
		auditDetail(r, "expires", made.Expires.UTC().Format(time.RFC3339))
	}
	if k.Secret != "" {
		auditDetail(r, "imported", "true")
	}
	return made, err
}

// UserRequest describes a user to create. Policies and groups imply Restricted.
type UserRequest struct {
	Name       string   `json:"name"`
	ID         string   `json:"id,omitempty"`
	Restricted bool     `json:"restricted,omitempty"`
	Policies   []string `json:"policies,omitempty"`
	Groups     []string `json:"groups,omitempty"`
}

// AddUser creates a user.
func (c *Client) AddUser(ctx context.Context, u UserRequest) (User, error) {
	return askWith[User](ctx, c, "POST /v1/users/create", u)
}

func (h *handler) addUser(r *http.Request, u UserRequest) (any, error) {
	made, err := h.identities.AddUser(r.Context(), u)
	auditDetail(r, "name", u.Name)
	auditDetail(r, "restricted", strconv.FormatBool(made.Restricted))
	auditDetail(r, "policies", strings.Join(u.Policies, " "))
	auditDetail(r, "groups", strings.Join(u.Groups, " "))
	return made, err
}

// UserDetails is the response to "user show".
type UserDetails struct {
	User
	Policies []string    `json:"policies"` // attached to the user directly
	Groups   []UserGroup `json:"groups"`   // without their members
	Keys     []Key       `json:"keys"`
}

// User describes a user.
func (c *Client) User(ctx context.Context, id string) (UserDetails, error) {
	return ask[UserDetails](ctx, c, "GET /v1/user", idParams(id))
}

func (h *handler) user(r *http.Request) (any, error) {
	id, err := parseID(r)
	if err != nil {
		return nil, err
	}
	u, err := h.identities.User(r.Context(), id)
	u.Policies, u.Groups, u.Keys = list(u.Policies), listGroups(u.Groups), list(u.Keys)
	return u, err
}

// SetUser disables or enables a user.
func (c *Client) SetUser(ctx context.Context, id string, disabled bool) error {
	v := idParams(id)
	v.Set("disabled", strconv.FormatBool(disabled))
	return c.call(ctx, "POST /v1/user", v, nil)
}

func (h *handler) setUser(r *http.Request) (any, error) {
	id, disabled, err := parseSwitch(r)
	if err != nil {
		return nil, err
	}
	return nil, h.identities.SetUser(r.Context(), id, disabled)
}

// RevokeSessions invalidates all temporary credentials of a user.
func (c *Client) RevokeSessions(ctx context.Context, id string) error {
	return c.call(ctx, "POST /v1/user/revoke-sessions", idParams(id), nil)
}

func (h *handler) revokeSessions(r *http.Request) (any, error) {
	id, err := parseID(r)
	if err != nil {
		return nil, err
	}
	return nil, h.identities.RevokeSessions(r.Context(), id)
}

// refuseRestrictions fails a request that sends one of the given fields, in the query or in a JSON
// body, to a route that would ignore it and so create a key or user with more permissions.
func refuseRestrictions(r *http.Request, fields ...string) error {
	var body map[string]json.RawMessage
	_ = json.NewDecoder(io.LimitReader(r.Body, maxBody)).Decode(&body) // these routes have always ignored other bodies
	query := r.URL.Query()
	for _, name := range fields {
		if _, inBody := body[name]; inBody || query.Has(name) {
			return fmt.Errorf("%w: this route does not take %q; send a JSON body to POST %s/create", ErrInvalid, name, r.URL.Path)
		}
	}
	return nil
}
