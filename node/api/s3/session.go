package s3

import (
	"cmp"
	"context"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

// Sessions checks temporary credentials.
type Sessions interface {
	// SessionCredential returns the credential of a temporary access key ID and its session
	// token. It refuses them with a *signature.Error.
	SessionCredential(ctx context.Context, accessKeyID, token string) (iam.Credential, error)
}

// errUnsignedToken keeps a client that forgot to sign from silently acting as anonymous.
var errUnsignedToken = object.Refuse(signature.InvalidToken, "The request has a session token, but it is not signed.")

// sessionToken returns the token in the headers or the query, or "". The token need not be signed:
// it is valid only for one access key ID, and it contains the secret that verifies the signature.
func (c *call) sessionToken() string {
	return cmp.Or(c.r.Header.Get(signature.TokenHeader), c.query[signature.TokenHeader], c.query["x-amz-security-token"])
}

// credential looks up an access key ID, which must be a temporary one if there is a token.
func (c *call) credential(ctx context.Context, id, token string) (_ iam.Credential, ok bool, err error) {
	switch {
	case token == "":
		return api.FindKey(ctx, c.Keys, id)
	case c.Sessions == nil:
		return iam.Credential{}, false, signature.InvalidToken
	}
	credential, err := c.Sessions.SessionCredential(ctx, id, token)
	return credential, err == nil, err
}

// misdirectedSTS responds to a POST / that was not recognized as an STS request, and so was not
// routed to that API.
func (c *call) misdirectedSTS(context.Context) error {
	return object.Refuse(signature.InvalidRequest,
		"An STS request needs Content-Type: application/x-www-form-urlencoded, or Action in its query. If it is signed, the service must be sts.")
}
