package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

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

// The routes that create and change single users and keys.
var (
	AddKey         = changes[KeyRequest, NewKey]("POST /v1/keys/create", metadata.EventKey, "create key").inConsole(manageKeys)
	AddUser        = changes[UserRequest, User]("POST /v1/users/create", metadata.EventUser, "create user").inConsole(policy.ManageAccess)
	ShowUser       = shows[string, UserDetails]("GET /v1/user").parameter("id,required").inConsole(policy.ManageAccess)
	SetUser        = changes[DisableQuery, None]("POST /v1/user", metadata.EventUser, "set user", "id", "disabled").inConsole(policy.ManageAccess)
	RevokeSessions = changes[string, None]("POST /v1/user/revoke-sessions", metadata.EventUser, "revoke sessions", "id").parameter("id,required").inConsole(policy.ManageAccess)
)

// AddKey creates or imports an access key. An imported secret is not returned.
func (c *Client) AddKey(ctx context.Context, k KeyRequest) (NewKey, error) {
	return AddKey.Call(ctx, c, k)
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
	return AddUser.Call(ctx, c, u)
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
	return ShowUser.Call(ctx, c, id)
}

// SetUser disables or enables a user.
func (c *Client) SetUser(ctx context.Context, id string, disabled bool) error {
	return SetUser.do(ctx, c, DisableQuery{id, disabled})
}

// RevokeSessions invalidates all temporary credentials of a user.
func (c *Client) RevokeSessions(ctx context.Context, id string) error {
	return RevokeSessions.do(ctx, c, id)
}
