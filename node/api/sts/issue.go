package sts

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/oidc"
)

// grant is a new session and its token.
type grant struct {
	*session
	token string
}

// canIssue returns nil if this node can issue sessions that every node understands.
func (s *Service) canIssue() error {
	if len(s.Ring) == 0 {
		return refuse(notImplemented, "Temporary credentials are not available because sealing_keys is not set on this node.")
	}
	return s.Registry.Require(metadata.Version7)
}

// assumeRole issues a session with the permissions of an access key, narrowed by the request.
func (s *Service) assumeRole(ctx context.Context, parent iam.Principal, r request) (grant, error) {
	if err := s.checkNoRole(ctx, r); err != nil {
		return grant{}, err
	}
	x, err := s.newSession(parent.User, r, cmp.Or(r.duration, defaultDuration))
	if err != nil {
		return grant{}, err
	}
	x.ParentKey, x.ParentDigest = parent.Key.ID, keyDigest(parent)
	x.endBy(parent.Key.Expires)
	token, err := s.seal(sealing.SessionToken, x)
	return grant{x, token}, err
}

// placeholderRole is the name that the manual gives to clients that require a role ARN.
const placeholderRole = "any"

// checkNoRole refuses a request whose caller would expect the permissions of a role, and get their own. The name of
// an unknown role is only a placeholder if a session policy says what the caller wants.
func (s *Service) checkNoRole(ctx context.Context, r request) error {
	if r.role == "" {
		return nil
	}
	u, err := s.Principals.User(ctx, iam.UserPrefix+r.role)
	switch {
	case err != nil && !errors.Is(err, metadata.ErrUserNotFound):
		return err
	case err == nil && u.IsRole():
		return refuse(accessDenied, "The role %s can only be assumed with a web identity token. "+
			"To narrow your own permissions, send a Policy, and omit RoleArn or use a name that is not a role.", r.role)
	case r.policy == nil && r.role != placeholderRole:
		return refuse(accessDenied, "The role %.100q does not exist, and the session would have all of your own permissions. "+
			"To narrow them, send a Policy. To keep them, use the RoleArn %s.", r.role, RoleARN(placeholderRole))
	}
	return nil
}

// assumeRoleWithWebIdentity issues a session for the role that trusts the request's token.
func (s *Service) assumeRoleWithWebIdentity(ctx context.Context, r request) (grant, oidc.WebIdentity, error) {
	if s.WebIdentity == nil {
		return grant{}, oidc.WebIdentity{}, fmt.Errorf("%w: no identity provider is configured", oidc.ErrInvalidIdentityToken)
	}
	if _, err := s.Principals.Now(); err != nil { // before a wrong clock makes the token look expired
		return grant{}, oidc.WebIdentity{}, err
	}
	who, err := s.WebIdentity.Verify(ctx, r.identityToken, r.accessToken, r.role)
	if err != nil {
		return grant{}, who, err
	}
	x, err := s.newSession(who.Role, r, min(cmp.Or(r.duration, defaultDuration), who.MaxDuration))
	if err != nil {
		return grant{}, who, err
	}
	s.setIdentity(x, who)
	if _, err = s.resolve(ctx, x, iam.Linearizable); errors.Is(err, errRevokedToken) {
		err = fmt.Errorf("%w: it is disabled or has just been changed", oidc.ErrAccessDenied)
	}
	if err != nil {
		return grant{}, who, err
	}
	token, err := s.seal(sealing.SessionToken, x)
	return grant{x, token}, who, err
}

// newSession returns a session with a new access key ID and secret of the lengths that AWS uses.
func (s *Service) newSession(user metadata.User, r request, d time.Duration) (*session, error) {
	now, err := s.Principals.Now()
	if err != nil {
		return nil, err
	}
	if err := iam.CheckVersion(r.policy, s.Registry.Require); err != nil {
		return nil, refuse(malformedPolicyDocument, "%v", err)
	}
	keyID := iam.SessionKeyPrefix + rand.Text()[:16]
	return &session{
		keyID: keyID, expires: now.Add(d).Truncate(time.Second), Secret: rand.Text()[:20] + rand.Text()[:20],
		Name: cmp.Or(r.sessionName, keyID), User: user.ID, Epoch: user.Epoch[:], Policy: r.policy,
	}, nil
}
