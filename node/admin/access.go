package admin

import (
	"context"
	"encoding/hex"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// User describes a user of the client API.
type User struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Created time.Time `json:"created"`
	// A Restricted user has only the permissions that policies grant.
	Restricted bool `json:"restricted,omitempty"`
	Disabled   bool `json:"disabled,omitempty"`
}

// UserList is the answer to "user list".
type UserList struct {
	Users []User `json:"users"`
}

// The routes of users and access keys.
var (
	ListUsers  = shows[None, UserList]("GET /v1/users").inConsole(policy.ManageAccess).loads(metadata.AllUsers)
	CreateUser = changes[UserQuery, User]("POST /v1/users", metadata.EventUser, "create user", "name").
			withHint("for a restricted user, use POST /v1/users/create")
	DeleteUser = changes[string, None]("DELETE /v1/user", metadata.EventUser, "delete user", "id").parameter("id,required").
			inConsole(policy.ManageAccess).loads(metadata.AllUsers | metadata.AllItems | metadata.AllSettings)
	ListKeys  = shows[None, KeyList]("GET /v1/keys").inConsole(manageKeys).loads(metadata.AllUsers | metadata.AllKeys)
	CreateKey = changes[string, NewKey]("POST /v1/keys", metadata.EventKey, "create key", "user").parameter("user").
			withHint("for a restricted key, use POST /v1/keys/create")
	SetKey     = changes[DisableQuery, None]("POST /v1/key", metadata.EventKey, "set key", "id", "disabled").inConsole(manageKeys)
	DeleteKey  = changes[string, None]("DELETE /v1/key", metadata.EventKey, "delete key", "id").parameter("id,required").inConsole(manageKeys)
	ResealKeys = changes[None, Resealed]("POST /v1/keys/reseal", metadata.EventKey, "reseal keys").
			loads(metadata.AllKeys | metadata.AllItems)
	ResealDataKeys = changes[string, ResealedData]("POST /v1/datakeys/reseal", NoEvent, "reseal data keys").parameter("after")
)

// UserQuery describes a new user.
type UserQuery struct {
	ID   string `query:"id"`
	Name string `query:"name"`
}

// DisableQuery disables or enables a user or a key.
type DisableQuery struct {
	ID       string `query:"id,required"`
	Disabled bool   `query:"disabled,required"`
}

// Users lists the users of the client API.
func (c *Client) Users(ctx context.Context) (UserList, error) {
	return ListUsers.Call(ctx, c, None{})
}

// DeleteUser deletes a user who has neither access keys nor buckets.
func (c *Client) DeleteUser(ctx context.Context, id string) error {
	return DeleteUser.do(ctx, c, id)
}

// Key describes an access key. Its secret is shown once, when it is made.
type Key struct {
	ID       string    `json:"id"`
	User     string    `json:"user"`
	Disabled bool      `json:"disabled"`
	Created  time.Time `json:"created"`
	// UserDisabled is true if the key does not work because its user is disabled. Disabled is the key's own state.
	UserDisabled bool `json:"user_disabled,omitempty"`
	// A Stale key is not encrypted with the first key-encryption key of the responding node.
	Stale bool `json:"stale"`
	// Configured keys are root keys whose secret is in the settings of nodes.
	Configured bool `json:"configured,omitempty"`

	// Scope limits the key. If it was generated for one bucket, BucketScope summarizes it.
	Scope Document `json:"scope,omitempty"`
	BucketScope
	// BucketScopes takes its place in a key for several buckets, or for replication.
	BucketScopes *[]BucketScope `json:"bucket_scopes,omitempty"`

	Expires     time.Time `json:"expires,omitzero"`
	Expired     bool      `json:"expired,omitempty"`
	Description string    `json:"description,omitempty"`
}

// NewKey is an access key that was just made.
type NewKey struct {
	Key
	Secret string `json:"secret,omitempty"` // empty for an imported key

	// Warnings describe why the key may not work. The pointer keeps NewKey comparable.
	Warnings *[]string `json:"warnings,omitempty"`
}

// KeyList is the answer to "key list".
type KeyList struct {
	Keys []Key `json:"keys"` // of the registry
	// Configured are the root key of the answering node's settings, and those that were disabled.
	Configured []Key `json:"configured,omitempty"`
}

// Resealed is the answer to "key re-encrypt".
type Resealed struct {
	Keys    int `json:"keys"`              // the number of keys that were re-encrypted
	Targets int `json:"targets,omitempty"` // whose credentials were re-encrypted

	KMSKeys     int `json:"kms_keys,omitempty"`      // that were re-encrypted
	LostKMSKeys int `json:"lost_kms_keys,omitempty"` // that this node cannot decrypt
}

// ResealedData is one step of "key re-encrypt" through the objects and uploads.
type ResealedData struct {
	Seen   int    `json:"seen"`           // objects and uploads that were looked at
	Sealed int    `json:"sealed"`         // the number of rows whose keys were re-encrypted
	Lost   int    `json:"lost"`           // whose keys this node cannot open
	Next   []byte `json:"next,omitempty"` // where to continue; absent at the end

	// Others are the nodes that encrypt with another key, or do not report theirs. Only the first step queries them.
	Others []NodeRef `json:"others,omitempty"`
}

// Keys lists the access keys of all users.
func (c *Client) Keys(ctx context.Context) (KeyList, error) {
	return ListKeys.Call(ctx, c, None{})
}

// SetKey disables or enables an access key.
func (c *Client) SetKey(ctx context.Context, id string, disabled bool) error {
	return SetKey.do(ctx, c, DisableQuery{id, disabled})
}

// DeleteKey deletes an access key permanently.
func (c *Client) DeleteKey(ctx context.Context, id string) error {
	return DeleteKey.do(ctx, c, id)
}

// ResealKeys re-encrypts every key that is not encrypted with the node's first key-encryption key.
func (c *Client) ResealKeys(ctx context.Context) (Resealed, error) {
	return ResealKeys.Call(ctx, c, None{})
}

// ResealDataKeys takes one step through the data keys of objects and uploads.
func (c *Client) ResealDataKeys(ctx context.Context, after []byte) (ResealedData, error) {
	return ResealDataKeys.Call(ctx, c, hex.EncodeToString(after))
}
