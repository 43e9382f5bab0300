package sts

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Verifier checks the token of an AssumeRoleWithWebIdentity request.
type Verifier interface {
	// Verify returns the role that trusts the token. If roleName is empty, exactly one role must
	// match. The text of an error that wraps one of the errors below is sent to the
	// unauthenticated client, so it must not contain the token or details of the server.
	Verify(ctx context.Context, token, roleName string) (WebIdentity, error)
}

// userInfoVerifier is a Verifier that can ask the provider for claims that the token lacks.
type userInfoVerifier interface {
	VerifyWithUserInfo(ctx context.Context, token, accessToken, roleName string) (WebIdentity, error)
}

func (s *Service) verifyWebIdentity(ctx context.Context, r request) (WebIdentity, error) {
	if r.accessToken == "" {
		return s.WebIdentity.Verify(ctx, r.identityToken, r.role)
	}
	v, ok := s.WebIdentity.(userInfoVerifier)
	if !ok {
		return WebIdentity{}, refuse(validationError, "WebIdentityAccessToken is not supported.")
	}
	return v.VerifyWithUserInfo(ctx, r.identityToken, r.accessToken, r.role)
}

// WebIdentity is a verified token and the role that it may assume.
type WebIdentity struct {
	Role        metadata.User // the row whose trust rules matched; its epoch goes into the session
	Subject     string
	DisplayName string // only for the console's page: users can often edit it
	Audience    string
	Provider    string              // the issuer
	Claims      map[string]string   // values of the ${jwt:NAME} policy variables
	Lists       map[string][]string // as in policy.Identity
	MaxDuration time.Duration
}

// Errors of a Verifier.
var (
	ErrInvalidIdentityToken = errors.New("invalid web identity token")
	ErrExpiredIdentityToken = errors.New("the web identity token has expired")
	ErrProviderUnreachable  = errors.New("cannot get the signing keys or UserInfo of the identity provider")
	ErrAccessDenied         = errors.New("not authorized to assume the role")
)
