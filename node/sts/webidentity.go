package sts

import (
	"context"

	"github.com/partstore/partstore/node/oidc"
)

// Verifier checks the token of an AssumeRoleWithWebIdentity request.
type Verifier interface {
	// Verify returns the role that trusts the token. If roleName is empty, exactly one role must
	// match. The text of an error that wraps one of the errors of package oidc is sent to the
	// unauthenticated client, so it must not contain the token or details of the server.
	Verify(ctx context.Context, token, roleName string) (oidc.WebIdentity, error)
}

// userInfoVerifier is a Verifier that can ask the provider for claims that the token lacks.
type userInfoVerifier interface {
	VerifyWithUserInfo(ctx context.Context, token, accessToken, roleName string) (oidc.WebIdentity, error)
}

func (s *Service) verifyWebIdentity(ctx context.Context, r request) (oidc.WebIdentity, error) {
	if r.accessToken == "" {
		return s.WebIdentity.Verify(ctx, r.identityToken, r.role)
	}
	v, ok := s.WebIdentity.(userInfoVerifier)
	if !ok {
		return oidc.WebIdentity{}, refuse(validationError, "WebIdentityAccessToken is not supported.")
	}
	return v.VerifyWithUserInfo(ctx, r.identityToken, r.accessToken, r.role)
}
