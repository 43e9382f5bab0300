package iam

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

const (
	// maxCacheBytes limits the documents that one cache refers to. It is enough for about 3,000
	// keys with generated scopes.
	maxCacheBytes = 4 << 20
	// entryBytes is charged for each entry in addition to its documents.
	entryBytes = 256
)

// Freshness says how old the rows behind a Principal may be.
type Freshness = metadata.Freshness

const (
	// Recent rows may be as old as metadata.PermissionsAge, but "not found" is always current.
	Recent = metadata.ReadRecent
	// Linearizable rows are current.
	Linearizable = metadata.ReadCurrent
)

// Reasons why a key or user that exists cannot be used.
var (
	ErrKeyDisabled  = errors.New("the access key is disabled")
	ErrKeyExpired   = errors.New("the access key has expired")
	ErrUserDisabled = errors.New("the user is disabled")
)

// DefaultRootKey is both the ID and the secret of MinIO's default root key.
const DefaultRootKey = "minioadmin"

// ErrImplicitKey refuses a root key that nobody chose, and its sessions, in a request that is front.IsRemote.
var ErrImplicitKey = errors.New("permission denied: " + ImplicitKeyMessage)

// ImplicitKeyMessage is what every API tells the client about ErrImplicitKey.
const ImplicitKeyMessage = "The default root key works only from loopback, " +
	"and not through a proxy or a container's published port. Set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD on the server, and restart it."

// Inactive reports whether err says that a key or user is unknown, disabled or expired. Any other
// error of a lookup means that this node cannot tell.
func Inactive(err error) bool {
	return errors.Is(err, metadata.ErrKeyNotFound) || errors.Is(err, metadata.ErrUserNotFound) ||
		errors.Is(err, ErrKeyDisabled) || errors.Is(err, ErrKeyExpired) || errors.Is(err, ErrUserDisabled)
}

// Principal is an active user, or an active key with its user. What it refers to is shared between
// requests and must not be changed.
type Principal struct {
	User     metadata.User
	Key      metadata.AccessKey // zero if it was looked up by user ID
	Secret   string             // of Key
	Identity *policy.Identity   // nil for an ordinary key or user

	hasAdminPolicy bool // Identity leaves that policy out; see identityOf
}

// Credential returns p in the form that the S3 and QingStor APIs use.
func (p Principal) Credential() Credential {
	return Credential{ID: p.Key.ID, Secret: p.Secret, Owner: p.User.ID, Identity: p.Identity}
}

// Credential implements object.Keyring. A change takes effect within metadata.PermissionsAge.
func (s *Service) Credential(ctx context.Context, id string) (c Credential, ok bool, err error) {
	p, err := s.KeyPrincipal(ctx, id, Recent)
	switch {
	case err == nil:
		return p.Credential(), true, nil
	case Inactive(err):
		return c, false, nil
	}
	return c, false, err
}

// KeyPrincipal looks up a stored key, or the root key in the node's settings.
func (s *Service) KeyPrincipal(ctx context.Context, keyID string, f Freshness) (Principal, error) {
	var rows *metadata.Principal
	var err error
	if keyID == s.RootKeyID {
		rows, err = s.Registry.RootPrincipal(ctx, keyID, f)
	} else {
		rows, err = s.Registry.KeyPrincipal(ctx, keyID, f)
	}
	if err != nil {
		return Principal{}, err
	}
	if rows.Key.Disabled {
		return Principal{}, ErrKeyDisabled
	}
	if keyID == s.RootKeyID && s.ImplicitRootKey && front.IsRemote(ctx) {
		return Principal{}, ErrImplicitKey
	}
	if expires := rows.Key.Expires; !expires.IsZero() {
		now, err := s.Now()
		if err != nil {
			return Principal{}, err
		}
		if !now.Before(expires) {
			return Principal{}, ErrKeyExpired
		}
	}
	return s.principal(principalID{key: keyID}, rows)
}

// UserPrincipal looks up a user or role.
func (s *Service) UserPrincipal(ctx context.Context, userID string, f Freshness) (Principal, error) {
	rows, err := s.Registry.UserPrincipal(ctx, userID, f)
	if err != nil {
		return Principal{}, err
	}
	return s.principal(principalID{user: userID}, rows)
}

type principalID struct{ key, user string }

// resolved is the decrypted and parsed form of rows. Every lookup asks the registry first, and uses
// this only if the registry returns the same immutable rows, so it is never stale.
type resolved struct {
	rows     *metadata.Principal
	secret   string
	identity *policy.Identity

	hasAdminPolicy bool
}

func (s *Service) principal(id principalID, rows *metadata.Principal) (Principal, error) {
	if rows.User.Disabled {
		return Principal{}, ErrUserDisabled
	}
	r, _ := s.principals.Get(id)
	if r.rows != rows {
		var err error
		if r, err = s.resolve(rows); err != nil {
			return Principal{}, err
		}
		s.principals.Put(id, r, entryBytes+documentBytes(rows), maxCacheBytes)
	}
	p := Principal{User: rows.User, Secret: r.secret, Identity: r.identity, hasAdminPolicy: r.hasAdminPolicy}
	if rows.Key != nil {
		p.Key = *rows.Key
	}
	return p, nil
}

func documentBytes(rows *metadata.Principal) (n int) {
	for _, p := range rows.Policies {
		n += len(p.Document)
	}
	if rows.Key != nil {
		n += len(rows.Key.Scope)
	}
	return n
}

func (s *Service) resolve(rows *metadata.Principal) (r resolved, err error) {
	r.rows, r.hasAdminPolicy = rows, slices.ContainsFunc(rows.Policies, isAdminPolicy)
	if rows.Key != nil {
		if r.secret, err = s.secretOf(*rows.Key); err != nil {
			return r, err
		}
	}
	r.identity, err = s.identityOf(rows)
	return r, err
}

func (s *Service) secretOf(k metadata.AccessKey) (string, error) {
	if k.ID == s.RootKeyID {
		return s.RootSecret, nil
	}
	secret, err := s.Ring.Open(k.ID, k.Sealed)
	if errors.Is(err, sealing.ErrNoKey) {
		// The key may well be good: it is this node that lacks something.
		err = fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
	}
	return secret, err
}

// identityOf fails if any document cannot be parsed, because it might have denied the request. The
// error does not wrap the parser's, which an API would report as the client's mistake.
//
// It leaves out the built-in admin policy, which matches no S3 or QingStor request. Root thus
// keeps the nil Identity of an ordinary key, and its requests evaluate no identity policy.
func (s *Service) identityOf(rows *metadata.Principal) (*policy.Identity, error) {
	scoped := rows.Key != nil && len(rows.Key.Scope) > 0
	policies := slices.DeleteFunc(slices.Clone(rows.Policies), isAdminPolicy)
	groups := rows.User.Groups.List()
	if !scoped && !rows.User.Restricted && len(policies) == 0 && len(groups) == 0 {
		return nil, nil
	}
	id := &policy.Identity{Restricted: rows.User.Restricted, Groups: groups}
	if id.Restricted {
		id.Name = rows.User.Name // only these names are unique
	}
	for _, named := range policies {
		doc, isBuiltIn := builtIn[named.Name]
		if !isBuiltIn {
			doc = named.Document
		}
		p := s.parse(doc)
		if p.err != nil {
			return nil, fmt.Errorf("policy %q of user %q is invalid: %s", named.Name, rows.User.ID, p.err.Error())
		}
		id.Policies = append(id.Policies, policy.NamedPolicy{Name: named.Name, Policy: p.policy})
	}
	if scoped {
		p := s.parse(rows.Key.Scope)
		if p.err != nil {
			return nil, fmt.Errorf("the scope of access key %q is invalid: %s", rows.Key.ID, p.err.Error())
		}
		id.Scope = p.policy
	}
	return id, nil
}

type parsed struct {
	policy policy.Policy
	err    error
}

// parse shares the result among all principals with this document, and keeps it when other rows change.
func (s *Service) parse(doc []byte) parsed {
	text := string(doc)
	p, ok := s.documents.Get(text)
	if !ok {
		p.policy, p.err = policy.ParseIdentity(doc)
		s.documents.Put(text, p, entryBytes+len(text), maxCacheBytes)
	}
	return p
}

// WithSessionPolicy returns the principal as limited by a session policy.
func (p Principal) WithSessionPolicy(document []byte) (Principal, error) {
	session, err := policy.ParseNewIdentity(document)
	if err != nil {
		return Principal{}, invalid("the session policy was rejected: %v", err)
	}
	p.Identity = p.Identity.ForSession(session, nil)
	return p, nil
}
