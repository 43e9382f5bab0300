// Package iam manages users, groups, named policies and access keys, and finds the secret and the
// permissions of the key that signed a request. Its state is in the registry, except for the root
// key in the node's settings.
package iam

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/cache"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
)

// Registry is the part of the registry that stores users, groups, named policies and access keys.
type Registry interface {
	Require(v metadata.Version) error
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)

	KeyPrincipal(ctx context.Context, keyID string, f metadata.Freshness) (*metadata.Principal, error)
	RootPrincipal(ctx context.Context, keyID string, f metadata.Freshness) (*metadata.Principal, error)
	UserPrincipal(ctx context.Context, userID string, f metadata.Freshness) (*metadata.Principal, error)

	User(ctx context.Context, id string) (metadata.User, error)
	Users(ctx context.Context) ([]metadata.User, error)
	CreateUser(ctx context.Context, u metadata.User) error
	ChangeUser(ctx context.Context, was, u metadata.User) error
	DeleteUser(ctx context.Context, id string) error

	Keys(ctx context.Context) ([]metadata.AccessKey, error)
	KeysOf(ctx context.Context, user string, most int, match func(metadata.AccessKey) bool) ([]metadata.AccessKey, error)
	CurrentKey(ctx context.Context, id string) (metadata.AccessKey, error)
	CreateKey(ctx context.Context, k metadata.AccessKey) error
	ChangeKey(ctx context.Context, was, k metadata.AccessKey) error
	DeleteKey(ctx context.Context, id string) error
	LocalKeyExpiries() ([]metadata.KeyExpiry, error)
	DisableRootKey(ctx context.Context, id string, now time.Time) error

	Policy(ctx context.Context, name string) (metadata.NamedPolicy, error)
	Policies(ctx context.Context) ([]metadata.NamedPolicy, error)
	CreatePolicy(ctx context.Context, p metadata.NamedPolicy) error
	ChangePolicy(ctx context.Context, was, p metadata.NamedPolicy) error
	DeletePolicy(ctx context.Context, name string) error

	UserGroup(ctx context.Context, name string) (metadata.UserGroup, error)
	UserGroups(ctx context.Context) ([]metadata.UserGroup, error)
	CreateUserGroup(ctx context.Context, g metadata.UserGroup) error
	ChangeUserGroup(ctx context.Context, was, g metadata.UserGroup) error
	DeleteUserGroup(ctx context.Context, name string) error
}

// Service manages users, groups, named policies and access keys. It is safe for concurrent use.
type Service struct {
	Registry Registry
	Ring     sealing.Ring // encrypts the secrets in the registry

	RootKeyID, RootSecret string // from the node's settings
	ImplicitRootKey       bool   // nobody chose that key; see ErrImplicitKey
	AllowShortSecrets     bool   // of imported keys

	// Clock returns the cluster's wall clock, or an error if this node's clock is too far off.
	// The default is time.Now.
	Clock func() (time.Time, error)

	principals cache.Map[principalID, resolved]
	documents  cache.Map[string, parsed]
}

// Now returns the time that decides whether keys and sessions have expired. An error wraps
// metadata.ErrUnavailable.
func (s *Service) Now() (time.Time, error) {
	if s.Clock == nil {
		return time.Now(), nil
	}
	now, err := s.Clock()
	if err != nil {
		return time.Time{}, fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
	}
	return now, nil
}

// RefusedError reports a valid change that cannot be made now. Its text gives the reason.
type RefusedError string

func (e RefusedError) Error() string { return string(e) }

// InvalidError reports invalid input. Its text gives the rule.
type InvalidError string

func (e InvalidError) Error() string { return string(e) }
