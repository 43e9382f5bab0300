package sts

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

// Refusals of a session, as the S3 API reports them.
var (
	errInvalidToken = &signature.Error{Code: signature.InvalidToken, Message: "The provided token is malformed or otherwise invalid."}
	errStrayToken   = &signature.Error{Code: signature.InvalidToken,
		Message: "The request has a session token, but its access key is not a temporary one. Remove the token, for example by unsetting AWS_SESSION_TOKEN."}
	errRevokedToken = &signature.Error{Code: signature.InvalidToken,
		Message: "The session was revoked, or its user or parent access key is disabled, expired or deleted."}
	errExpiredToken = &signature.Error{Code: signature.ExpiredToken, Message: "The provided token has expired."}
)

// SessionCredential returns the credential of a temporary access key ID and its token, with the
// current permissions of the user. A refusal is a *signature.Error. Any other error means that
// this node cannot tell whether the session is valid.
func (s *Service) SessionCredential(ctx context.Context, keyID, token string) (iam.Credential, error) {
	x, err := s.session(keyID, token)
	if err != nil {
		return iam.Credential{}, err
	}
	return s.credential(ctx, x)
}

// credential is SessionCredential for an opened token, which may have expired since.
func (s *Service) credential(ctx context.Context, x *session) (iam.Credential, error) {
	r, err := s.resolve(ctx, x, iam.Recent)
	if errors.Is(err, errRevokedToken) {
		// The session may be newer than this node's copy of the registry.
		r, err = s.resolve(ctx, x, iam.Linearizable)
	}
	if err != nil {
		return iam.Credential{}, err
	}
	return r.credential, nil
}

// origin is what the access log says about a session.
func (x *session) origin() *iam.Session {
	return &iam.Session{ParentKey: x.ParentKey, Name: x.Name, Subject: x.Subject}
}

// session returns the session of a token that belongs to the key and has not expired.
func (s *Service) session(keyID, token string) (*session, error) {
	if !strings.HasPrefix(keyID, iam.SessionKeyPrefix) {
		return nil, errStrayToken
	}
	now, err := s.Principals.Now()
	if err != nil {
		return nil, err
	}
	switch x, _ := s.opened.Get(token); {
	case x == nil:
	case x.keyID != keyID:
		return nil, errInvalidToken
	case x.expired(now):
		return nil, errExpiredToken
	default:
		return x, nil
	}
	x, err := s.open(sealing.SessionToken, strings.Clone(keyID), token, now)
	if err == nil {
		s.opened.Put(strings.Clone(token), x, cost(token, x), maxCacheBytes) // the token may be part of a much larger request
	}
	return x, err
}

// resolved is the credential of a session, and what it was made from.
type resolved struct {
	from       parent
	credential iam.Credential
}

// parent is the part of a principal that takes time to compare with a session, or to narrow.
type parent struct {
	secret   string
	created  time.Time
	identity *policy.Identity
}

// principal returns the current user and parent key of a session, or errRevokedToken. The caller
// must still compare the key's digest.
func (s *Service) principal(ctx context.Context, x *session, f iam.Freshness) (p iam.Principal, err error) {
	if x.ParentKey == "" {
		p, err = s.Principals.UserPrincipal(ctx, x.User, f)
	} else {
		p, err = s.Principals.KeyPrincipal(ctx, x.ParentKey, f)
	}
	if err != nil && iam.Inactive(err) || err == nil && (p.User.ID != x.User || !bytes.Equal(p.User.Epoch[:], x.Epoch)) {
		err = errRevokedToken
	}
	return p, err
}

// resolve checks a session against its current user and parent key, or returns errRevokedToken.
func (s *Service) resolve(ctx context.Context, x *session, f iam.Freshness) (*resolved, error) {
	p, err := s.principal(ctx, x, f)
	if err != nil {
		return nil, err
	}
	from := parent{p.Secret, p.Key.Created, p.Identity}
	if r := x.last.Load(); r != nil && r.from == from {
		return r, nil
	}
	if x.ParentKey != "" && !bytes.Equal(keyDigest(p), x.ParentDigest) {
		return nil, errRevokedToken
	}
	r := &resolved{from, iam.Credential{
		ID: x.keyID, Secret: x.Secret, Owner: x.User, Identity: x.narrow(p.Identity), Session: x.origin(),
		Refresher: &iam.Refresher{Refresh: func(ctx context.Context) (iam.Credential, bool, error) {
			present, err := s.credential(ctx, x)
			if errors.Is(err, errRevokedToken) {
				return present, false, nil
			}
			return present, err == nil, err
		}},
	}}
	x.last.Store(r)
	return r, nil
}

// keyDigest changes if a key gets another secret, or is deleted and imported again.
func keyDigest(p iam.Principal) []byte {
	text := binary.BigEndian.AppendUint64(make([]byte, 0, 64), uint64(p.Key.Created.UnixMilli()))
	sum := sha256.Sum256(append(text, p.Secret...))
	return sum[:16]
}

// maxCacheBytes limits the estimated memory of Service.opened.
const maxCacheBytes = 16 << 20

// cost estimates the memory of an entry. A parsed policy is several times larger than its text.
func cost(token string, x *session) int { return 512 + 2*len(token) + 16*len(x.Policy) }
