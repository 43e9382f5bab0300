package admin

import (
	"context"
	"fmt"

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
