package admin

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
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

// KeyAccess is what a key may do in its bucket.
type KeyAccess string

// The kinds of access.
const (
	ReadWrite KeyAccess = "read-write"
	ReadOnly  KeyAccess = "read-only"
	WriteOnly KeyAccess = "write-only"

	ReplicationAccess KeyAccess = "replication" // what a source needs in its replica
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
	MoreBuckets *[]string `json:"more_buckets,omitempty"` // get the same prefix and access; a pointer keeps the type comparable
	Scope       Document  `json:"scope,omitempty"`        // instead of BucketScope
	Expires     time.Time `json:"expires,omitzero"`
	Description string    `json:"description,omitempty"`

	// ID and Secret import an existing key.
	ID     string `json:"id,omitempty"`
	Secret string `json:"secret,omitempty"`
}

var (
	addKey         = changes[KeyRequest, NewKey]("POST /v1/keys/create", metadata.EventKey, "create key").inConsole(manageKeys)
	addUser        = changes[UserRequest, User]("POST /v1/users/create", metadata.EventUser, "create user").inConsole(policy.ManageAccess)
	showUser       = shows[string, UserDetails]("GET /v1/user").parameter("id,required").inConsole(policy.ManageAccess)
	setUser        = changes[disableQuery, None]("POST /v1/user", metadata.EventUser, "set user", "id", "disabled").inConsole(policy.ManageAccess)
	revokeSessions = changes[string, None]("POST /v1/user/revoke-sessions", metadata.EventUser, "revoke sessions", "id").parameter("id,required").inConsole(policy.ManageAccess)
)

// AddKey creates or imports an access key. An imported secret is not returned.
func (c *Client) AddKey(ctx context.Context, k KeyRequest) (NewKey, error) {
	return addKey.Call(ctx, c, k)
}

func (h *handler) addKey(ctx context.Context, k KeyRequest) (NewKey, error) {
	if err := h.limitToOwnKeys(ctx, &k); err != nil {
		return NewKey{}, err
	}
	made, err := h.cfg.Identities.AddKey(ctx, k)
	AuditDetail(ctx, "user", made.User)
	AuditDetail(ctx, "bucket", made.Bucket)
	AuditDetail(ctx, "prefix", made.Prefix)
	AuditDetail(ctx, "access", string(made.Access))
	if made.BucketScopes != nil {
		for _, s := range *made.BucketScopes {
			AuditDetail(ctx, string(s.Access), s.Bucket+"/"+s.Prefix)
		}
	}
	if made.Bucket == "" {
		AuditDetail(ctx, "scope", made.Scope.digest())
	}
	if !made.Expires.IsZero() {
		AuditDetail(ctx, "expires", made.Expires.UTC().Format(time.RFC3339))
	}
	if k.Secret != "" {
		AuditDetail(ctx, "imported", "true")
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
	return addUser.Call(ctx, c, u)
}

func (h *handler) addUser(ctx context.Context, u UserRequest) (User, error) {
	made, err := h.cfg.Identities.AddUser(ctx, u)
	AuditDetail(ctx, "name", u.Name)
	AuditDetail(ctx, "restricted", strconv.FormatBool(made.Restricted))
	AuditDetail(ctx, "policies", strings.Join(u.Policies, " "))
	AuditDetail(ctx, "groups", strings.Join(u.Groups, " "))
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
	return showUser.Call(ctx, c, id)
}

func (h *handler) user(ctx context.Context, id string) (UserDetails, error) {
	u, err := h.cfg.Identities.User(ctx, id)
	u.Groups = listGroups(u.Groups)
	return u, err
}

// SetUser disables or enables a user.
func (c *Client) SetUser(ctx context.Context, id string, disabled bool) error {
	return setUser.do(ctx, c, disableQuery{id, disabled})
}

// RevokeSessions invalidates all temporary credentials of a user.
func (c *Client) RevokeSessions(ctx context.Context, id string) error {
	return revokeSessions.do(ctx, c, id)
}
