package sts

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/cache"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

// Principals looks up users and access keys. *iam.Service implements it.
type Principals interface {
	KeyPrincipal(ctx context.Context, keyID string, f iam.Freshness) (iam.Principal, error)
	UserPrincipal(ctx context.Context, userID string, f iam.Freshness) (iam.Principal, error)
	User(ctx context.Context, id string) (metadata.User, error)
	// Now returns the time that expiry is measured by, or an error if the clock is wrong.
	Now() (time.Time, error)
}

// Registry tells whether all nodes can use sessions, and stores the sign-outs of the console.
type Registry interface {
	Require(v metadata.Version) error
	SignOut(ctx context.Context, session string) error
	SignedOut(ctx context.Context, session string) (bool, error)
}

// Service issues and checks sessions. It is safe for concurrent use.
type Service struct {
	Principals Principals
	Registry   Registry
	Ring       sealing.Ring     // encrypts the tokens
	Cluster    layout.ClusterID // tokens of other clusters are refused, also after a restore

	// ConsoleRing encrypts the console's sessions and tickets if Ring is empty.
	ConsoleRing sealing.Ring

	// WebIdentity verifies web identity tokens. If it is nil, all of them are refused.
	WebIdentity Verifier

	// opened holds sessions by token, which saves decrypting them and parsing their policies on each
	// request. It says nothing about whether a session is still valid.
	opened cache.Map[string, *session]
}

func (s *Service) ringFor(purpose sealing.Purpose) sealing.Ring {
	if len(s.Ring) == 0 && purpose != sealing.SessionToken {
		return s.ConsoleRing
	}
	return s.Ring
}
