package sts

import (
	"context"

	"github.com/partstore/partstore/node/auth/oidc"
)

// Verifier checks the token of an AssumeRoleWithWebIdentity request.
type Verifier interface {
	// Verify returns the role that trusts the token. If roleName is empty, exactly one role must
	// match. The text of an error that wraps one of the errors of package oidc is sent to the
	// unauthenticated client, so it must not contain the token or details of the server.
	// With an access token, it asks the provider for claims that the token lacks.
	Verify(ctx context.Context, token, accessToken, roleName string) (oidc.WebIdentity, error)
}
