package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// MaxOwnKeys is the number of keys at which a user who manages only its own keys can create no more.
const MaxOwnKeys = 100

// manageKeys opens a route to users who manage only their own keys. Its handler must apply ConsoleUser.OwnKeysOnly.
const manageKeys = policy.ManageOwnKeys | policy.ManageAccess

// ConsoleUser is a user who is signed in to the web console.
type ConsoleUser struct {
	ID, Name string
	Key      string // the access key that signed in; empty for a web identity
	Subject  string // of a web identity

	// OwnKeysOnly limits GET /v1/keys, POST /v1/keys/create, POST /v1/key and DELETE /v1/key to
	// the keys of this user.
	OwnKeysOnly bool
}

func (u ConsoleUser) String() string {
	text := fmt.Sprintf("console user %.64q, ID %.100q", u.Name, u.ID)
	if u.Key != "" {
		return text + fmt.Sprintf(", key %q", u.Key)
	}
	return text + fmt.Sprintf(", subject %.200q", u.Subject)
}

// AsConsoleUser returns the context for calling the handler in process on behalf of a user. The
// handler then asks for no token, so the caller must have authorized the user for the route.
func AsConsoleUser(ctx context.Context, u ConsoleUser, address string) context.Context {
	return context.WithValue(ctx, actorKey{}, Actor{User: u, Address: address})
}

// visibleKeys lists the keys that the actor may see and change.
func (h *handler) visibleKeys(ctx context.Context) ([]Key, error) {
	keys, err := h.cfg.Service.Keys(ctx)
	if u := ActorOf(ctx).User; u.OwnKeysOnly {
		keys = slices.DeleteFunc(keys, func(k Key) bool { return k.User != u.ID })
	}
	return keys, err
}

// checkKeyVisible gives the same error for another user's key as for one that does not exist.
func (h *handler) checkKeyVisible(ctx context.Context, id string) error {
	if !ActorOf(ctx).User.OwnKeysOnly {
		return nil
	}
	keys, err := h.visibleKeys(ctx)
	if err == nil && !slices.ContainsFunc(keys, func(k Key) bool { return k.ID == id }) {
		return metadata.ErrKeyNotFound
	}
	return err
}

// limitToOwnKeys makes the actor the owner of a new key, if it manages only its own keys. The
// default owner would be that of the key's bucket.
func (h *handler) limitToOwnKeys(ctx context.Context, k *KeyRequest) error {
	u := ActorOf(ctx).User
	switch {
	case !u.OwnKeysOnly:
		return nil
	case k.User != "" && k.User != u.ID:
		return fmt.Errorf("%w: creating a key for another user needs the permission admin:ManageAccess", errForbidden)
	case k.ID != "" || k.Secret != "":
		return fmt.Errorf("%w: importing a key needs the permission admin:ManageAccess", errForbidden)
	}
	k.User = u.ID
	keys, err := h.visibleKeys(ctx)
	if err == nil && len(keys) >= MaxOwnKeys {
		return fmt.Errorf("%w: you have %d access keys, and the limit is %d; delete one first", ErrRefused, len(keys), MaxOwnKeys)
	}
	return err
}
