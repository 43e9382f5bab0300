package admin

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// AccessService knows the users of the client API and their access keys.
type AccessService interface {
	// Users lists the users of the client API.
	Users(ctx context.Context) ([]User, error)

	// CreateUser makes a user; an empty ID has the service choose one.
	CreateUser(ctx context.Context, id, name string) (User, error)

	// DeleteUser ends a user; one who has keys or buckets is an error wrapping
	// metadata.ErrUserInUse.
	DeleteUser(ctx context.Context, id string) error

	// Keys lists the access keys of all users.
	Keys(ctx context.Context) ([]Key, error)

	// CreateKey makes an access key of a user. Its secret is told here and
	// never again.
	CreateKey(ctx context.Context, user string) (NewKey, error)

	// SetKey disables or enables an access key.
	SetKey(ctx context.Context, id string, disabled bool) error

	// DeleteKey ends an access key for good.
	DeleteKey(ctx context.Context, id string) error

	// ResealKeys seals every key anew that the first sealing key of the node
	// did not seal, and returns how many there were.
	ResealKeys(ctx context.Context) (int, error)

	// ResealDataKeys does the same for some of the objects and uploads that the
	// service encrypts: those that come after a position, nil for the start.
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

// Users lists the users of the client API.
func (c *Client) Users(ctx context.Context) (UserList, error) {
	return ask[UserList](ctx, c, "GET /v1/users", nil)
}

func (h *handler) users(r *http.Request) (any, error) {
	users, err := h.service.Users(r.Context())
	return UserList{Users: list(users)}, err
}

// CreateUser makes a user; an empty ID has the node choose one.
func (c *Client) CreateUser(ctx context.Context, id, name string) (User, error) {
	return ask[User](ctx, c, "POST /v1/users", url.Values{"id": {id}, "name": {name}})
}

func (h *handler) createUser(r *http.Request) (any, error) {
	if err := refuseRestrictions(r, "restricted", "policy", "policies", "group", "groups"); err != nil {
		return nil, err
	}
	q := r.URL.Query()
	return h.service.CreateUser(r.Context(), q.Get("id"), q.Get("name"))
}

// DeleteUser ends a user who has neither access keys nor buckets.
func (c *Client) DeleteUser(ctx context.Context, id string) error {
	return c.call(ctx, "DELETE /v1/user", idParams(id), nil)
}

func (h *handler) deleteUser(r *http.Request) (any, error) {
	id, err := parseID(r)
	if err != nil {
		return nil, err
	}
	return nil, h.service.DeleteUser(r.Context(), id)
}

// Key describes an access key. Its secret is shown once, when it is made.
type Key struct {
	ID       string    `json:"id"`
	User     string    `json:"user"`
	Disabled bool      `json:"disabled"`
	Created  time.Time `json:"created"`
	// Stale keys are not sealed with the first sealing key of the answering node.
	Stale bool `json:"stale"`
	// Configured keys are root keys whose secret is in the settings of nodes.
	Configured bool `json:"configured,omitempty"`

	// Scope limits the key. If it was generated for one bucket, BucketScope summarizes it.
	Scope Document `json:"scope,omitempty"`
	BucketScope
	Expires     time.Time `json:"expires,omitzero"`
	Expired     bool      `json:"expired,omitempty"`
	Description string    `json:"description,omitempty"`
}

// NewKey is an access key that was just made.
type NewKey struct {
	Key
	Secret string `json:"secret,omitempty"` // empty for an imported key
}

// KeyList is the answer to "key list".
type KeyList struct {
	Keys []Key `json:"keys"` // of the registry
	// Configured are the root key of the answering node's settings, and those that were disabled.
	Configured []Key `json:"configured,omitempty"`
}

// Resealed is the answer to "key reseal".
type Resealed struct {
	Keys    int `json:"keys"`              // that were sealed anew
	Targets int `json:"targets,omitempty"` // whose credentials were re-encrypted
}

// ResealedData is one step of "key reseal" through the objects and uploads.
type ResealedData struct {
	Seen   int    `json:"seen"`           // objects and uploads that were looked at
	Sealed int    `json:"sealed"`         // whose keys were sealed anew
	Lost   int    `json:"lost"`           // whose keys this node cannot open
	Next   []byte `json:"next,omitempty"` // where to go on; none at the end

	// Others are the nodes that seal with another key, or do not say. Only the first step
	// asks them.
	Others []NodeRef `json:"others,omitempty"`
}

// Keys lists the access keys of all users.
func (c *Client) Keys(ctx context.Context) (KeyList, error) {
	return ask[KeyList](ctx, c, "GET /v1/keys", nil)
}

func (h *handler) keys(r *http.Request) (any, error) {
	keys, err := h.visibleKeys(r.Context())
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

// CreateKey makes an access key of a user.
func (c *Client) CreateKey(ctx context.Context, user string) (NewKey, error) {
	return ask[NewKey](ctx, c, "POST /v1/keys", url.Values{"user": {user}})
}

func (h *handler) createKey(r *http.Request) (any, error) {
	if err := refuseRestrictions(r, "bucket", "prefix", "access", "scope", "expires"); err != nil {
		return nil, err
	}
	return h.service.CreateKey(r.Context(), r.URL.Query().Get("user"))
}

// SetKey disables or enables an access key.
func (c *Client) SetKey(ctx context.Context, id string, disabled bool) error {
	v := idParams(id)
	v.Set("disabled", strconv.FormatBool(disabled))
	return c.call(ctx, "POST /v1/key", v, nil)
}

func (h *handler) setKey(r *http.Request) (any, error) {
	id, disabled, err := parseSwitch(r)
	if err != nil {
		return nil, err
	}
	if err := h.checkKeyVisible(r.Context(), id); err != nil {
		return nil, err
	}
	return nil, h.service.SetKey(r.Context(), id, disabled)
}

// parseSwitch reads the parameters of a request that disables or enables something.
func parseSwitch(r *http.Request) (id string, disabled bool, err error) {
	if id, err = parseID(r); err != nil {
		return "", false, err
	}
	if disabled, err = strconv.ParseBool(r.URL.Query().Get("disabled")); err != nil {
		return "", false, fmt.Errorf("%w: disabled must be true or false", ErrInvalid)
	}
	return id, disabled, nil
}

// DeleteKey ends an access key for good.
func (c *Client) DeleteKey(ctx context.Context, id string) error {
	return c.call(ctx, "DELETE /v1/key", idParams(id), nil)
}

func (h *handler) deleteKey(r *http.Request) (any, error) {
	id, err := parseID(r)
	if err != nil {
		return nil, err
	}
	if err := h.checkKeyVisible(r.Context(), id); err != nil {
		return nil, err
	}
	return nil, h.service.DeleteKey(r.Context(), id)
}

// ResealKeys seals every key anew that the node's first sealing key did not seal.
func (c *Client) ResealKeys(ctx context.Context) (Resealed, error) {
	return ask[Resealed](ctx, c, "POST /v1/keys/reseal", nil)
}

func (h *handler) resealKeys(r *http.Request) (any, error) {
	n, err := h.service.ResealKeys(r.Context())
	done := Resealed{Keys: n}
	if err == nil && h.targets != nil {
		done.Targets, err = h.targets.ResealTargets(r.Context())
	}
	return done, err
}

// ResealDataKeys takes one step through the data keys of objects and uploads.
func (c *Client) ResealDataKeys(ctx context.Context, after []byte) (ResealedData, error) {
	return ask[ResealedData](ctx, c, "POST /v1/datakeys/reseal", url.Values{"after": {hex.EncodeToString(after)}})
}

func (h *handler) resealDataKeys(r *http.Request) (any, error) {
	after, err := hex.DecodeString(r.URL.Query().Get("after"))
	if err != nil {
		return nil, fmt.Errorf("%w: after must be the position returned by the previous request", ErrInvalid)
	}
	return h.service.ResealDataKeys(r.Context(), after)
}

func idParams(id string) url.Values { return url.Values{"id": {id}} }

func parseID(r *http.Request) (string, error) { return required(r, "id") }

// required returns a query parameter that must not be empty.
func required(r *http.Request, name string) (string, error) {
	value := r.URL.Query().Get(name)
	if value == "" {
		return "", fmt.Errorf("%w: %s is required", ErrInvalid, name)
	}
	return value, nil
}
