package admin

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// AccessService manages the users of the client APIs and their access keys.
type AccessService interface {
	// Users lists the users of the client API.
	Users(ctx context.Context) ([]User, error)

	// CreateUser creates a user. If the ID is empty, the service chooses one.
	CreateUser(ctx context.Context, id, name string) (User, error)

	// DeleteUser deletes a user. If the user has keys or buckets, the error wraps metadata.ErrUserInUse.
	DeleteUser(ctx context.Context, id string) error

	// Keys lists the access keys of all users.
	Keys(ctx context.Context) ([]Key, error)

	// CreateKey creates an access key for a user. The secret is returned only this once.
	CreateKey(ctx context.Context, user string) (NewKey, error)

	// SetKey disables or enables an access key.
	SetKey(ctx context.Context, id string, disabled bool) error

	// DeleteKey deletes an access key permanently.
	DeleteKey(ctx context.Context, id string) error

	// ResealKeys re-encrypts every key that is not encrypted with the node's first key-encryption key, and returns
	// how many there were.
	ResealKeys(ctx context.Context) (int, error)

	// ResealDataKeys re-encrypts the data keys of the next objects and uploads after a position, which is nil at the start.
	ResealDataKeys(ctx context.Context, after []byte) (ResealedData, error)
}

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

var (
	listUsers      = shows[None, UserList]("GET /v1/users").inConsole(policy.ManageAccess)
	createUser     = changes[userQuery, User]("POST /v1/users", metadata.EventUser, "create user", "name").withHint("for a restricted user, use POST /v1/users/create")
	deleteUser     = changes[string, None]("DELETE /v1/user", metadata.EventUser, "delete user", "id").parameter("id,required").inConsole(policy.ManageAccess)
	listKeys       = shows[None, KeyList]("GET /v1/keys").inConsole(manageKeys)
	createKey      = changes[string, NewKey]("POST /v1/keys", metadata.EventKey, "create key", "user").parameter("user").withHint("for a restricted key, use POST /v1/keys/create")
	setKey         = changes[disableQuery, None]("POST /v1/key", metadata.EventKey, "set key", "id", "disabled").inConsole(manageKeys)
	deleteKey      = changes[string, None]("DELETE /v1/key", metadata.EventKey, "delete key", "id").parameter("id,required").inConsole(manageKeys)
	resealKeys     = changes[None, Resealed]("POST /v1/keys/reseal", metadata.EventKey, "reseal keys")
	resealDataKeys = changes[string, ResealedData]("POST /v1/datakeys/reseal", noEvent, "reseal data keys").parameter("after")
)

type userQuery struct {
	ID   string `query:"id"`
	Name string `query:"name"`
}

type disableQuery struct {
	ID       string `query:"id,required"`
	Disabled bool   `query:"disabled,required"`
}

// Users lists the users of the client API.
func (c *Client) Users(ctx context.Context) (UserList, error) {
	return listUsers.Call(ctx, c, None{})
}

func (h *handler) users(ctx context.Context, _ None) (UserList, error) {
	users, err := h.cfg.Service.Users(ctx)
	return UserList{Users: users}, err
}

// CreateUser creates a user. If the ID is empty, the node chooses one.
func (c *Client) CreateUser(ctx context.Context, id, name string) (User, error) {
	return createUser.Call(ctx, c, userQuery{id, name})
}

// DeleteUser deletes a user who has neither access keys nor buckets.
func (c *Client) DeleteUser(ctx context.Context, id string) error {
	return deleteUser.do(ctx, c, id)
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

// Resealed is the answer to "key reseal".
type Resealed struct {
	Keys    int `json:"keys"`              // the number of keys that were re-encrypted
	Targets int `json:"targets,omitempty"` // whose credentials were re-encrypted

	KMSKeys     int `json:"kms_keys,omitempty"`      // that were re-encrypted
	LostKMSKeys int `json:"lost_kms_keys,omitempty"` // that this node cannot decrypt
}

// ResealedData is one step of "key reseal" through the objects and uploads.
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
	return listKeys.Call(ctx, c, None{})
}

func (h *handler) keys(ctx context.Context, _ None) (KeyList, error) {
	keys, err := h.visibleKeys(ctx)
	l := KeyList{Keys: []Key{}}
	for _, k := range keys {
		if k.Configured {
			l.Configured = append(l.Configured, k)
		} else {
			l.Keys = append(l.Keys, k)
		}
	}
	return l, err
}

// CreateKey creates an access key for a user.
func (c *Client) CreateKey(ctx context.Context, user string) (NewKey, error) {
	return createKey.Call(ctx, c, user)
}

// SetKey disables or enables an access key.
func (c *Client) SetKey(ctx context.Context, id string, disabled bool) error {
	return setKey.do(ctx, c, disableQuery{id, disabled})
}

func (h *handler) setKey(ctx context.Context, q disableQuery) error {
	if err := h.checkKeyVisible(ctx, q.ID); err != nil {
		return err
	}
	return h.cfg.Service.SetKey(ctx, q.ID, q.Disabled)
}

// DeleteKey deletes an access key permanently.
func (c *Client) DeleteKey(ctx context.Context, id string) error {
	return deleteKey.do(ctx, c, id)
}

func (h *handler) deleteKey(ctx context.Context, id string) error {
	if err := h.checkKeyVisible(ctx, id); err != nil {
		return err
	}
	return h.cfg.Service.DeleteKey(ctx, id)
}

// ResealKeys re-encrypts every key that is not encrypted with the node's first key-encryption key.
func (c *Client) ResealKeys(ctx context.Context) (Resealed, error) {
	return resealKeys.Call(ctx, c, None{})
}

func (h *handler) resealKeys(ctx context.Context, _ None) (Resealed, error) {
	n, err := h.cfg.Service.ResealKeys(ctx)
	done := Resealed{Keys: n}
	if err == nil && h.cfg.Targets != nil {
		done.Targets, err = h.cfg.Targets.ResealTargets(ctx)
	}
	if err == nil && h.cfg.ResealKMSKeys != nil {
		var lost []string
		done.KMSKeys, lost, err = h.cfg.ResealKMSKeys(ctx)
		done.LostKMSKeys = len(lost)
		AuditDetail(ctx, "lost_kms_keys", strings.Join(lost, ","))
	}
	return done, err
}

// ResealDataKeys takes one step through the data keys of objects and uploads.
func (c *Client) ResealDataKeys(ctx context.Context, after []byte) (ResealedData, error) {
	return resealDataKeys.Call(ctx, c, hex.EncodeToString(after))
}

func (h *handler) resealDataKeys(ctx context.Context, cursor string) (ResealedData, error) {
	after, err := hex.DecodeString(cursor)
	if err != nil {
		return ResealedData{}, fmt.Errorf("%w: after must be the position returned by the previous request", ErrInvalid)
	}
	return h.cfg.Service.ResealDataKeys(ctx, after)
}
