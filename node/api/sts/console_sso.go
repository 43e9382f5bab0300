package sts

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/oidc"
)

// signInDuration is how long a user has to sign in at the provider, and then to choose a role.
const signInDuration = 10 * time.Minute

// ErrSignInExpired reports a token of SealSignIn or OfferRole that is invalid, expired or revoked.
var ErrSignInExpired = errors.New("the sign-in is invalid or has expired")

// SealSignIn returns an encrypted token that contains a pending sign-in.
func (s *Service) SealSignIn(pending oidc.PendingSignIn) (string, error) {
	x, err := s.newSession(metadata.User{}, request{sessionName: consoleName}, signInDuration)
	if err != nil {
		return "", err
	}
	x.SignIn = pending
	return s.sealForConsole(sealing.ConsoleSignIn, x)
}

// OpenSignIn returns the content of a token from SealSignIn.
func (s *Service) OpenSignIn(text string) (oidc.PendingSignIn, error) {
	now, err := s.Principals.Now()
	if err != nil {
		return oidc.PendingSignIn{}, err
	}
	id, token, _ := strings.Cut(text, ".")
	x, err := s.open(sealing.ConsoleSignIn, id, token, now)
	if err != nil {
		return oidc.PendingSignIn{}, ErrSignInExpired
	}
	return x.SignIn, nil
}

// OfferRole returns a token that stands for a verified web identity while its user chooses a role.
func (s *Service) OfferRole(who oidc.WebIdentity) (string, error) {
	x, err := s.webSession(who, signInDuration)
	if err != nil {
		return "", err
	}
	return s.sealForConsole(sealing.ConsoleRoleChoice, x)
}

// OpenRoleOffer returns the web identity of a token from OfferRole.
func (s *Service) OpenRoleOffer(ctx context.Context, token string) (oidc.WebIdentity, error) {
	c, err := s.openForConsole(ctx, sealing.ConsoleRoleChoice, token)
	if errors.Is(err, ErrSessionEnded) {
		err = ErrSignInExpired
	}
	if err != nil {
		return oidc.WebIdentity{}, err
	}
	x := c.content
	return oidc.WebIdentity{Role: c.User, Subject: x.Subject, DisplayName: x.DisplayName, Claims: x.Claims, Lists: x.Lists, MaxDuration: c.User.Trust.MaxDuration}, nil
}

// SignInWebIdentity returns the token of a console session for a verified web identity. The session
// lasts for the role's maximum duration.
func (s *Service) SignInWebIdentity(ctx context.Context, who oidc.WebIdentity) (string, error) {
	x, err := s.webSession(who, min(consoleDuration, who.MaxDuration))
	if err != nil {
		return "", err
	}
	if _, err = s.principal(ctx, x, iam.Linearizable); errors.Is(err, errRevokedToken) {
		err = fmt.Errorf("%w: it is disabled or has just been changed", oidc.ErrAccessDenied)
	}
	if err != nil {
		return "", err
	}
	return s.sealForConsole(sealing.ConsoleSession, x)
}

func (s *Service) webSession(who oidc.WebIdentity, d time.Duration) (*session, error) {
	x, err := s.newSession(who.Role, request{sessionName: consoleName}, d)
	if err == nil {
		s.setIdentity(x, who)
		x.DisplayName = who.DisplayName
	}
	return x, err
}
