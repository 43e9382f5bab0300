package sts

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

// The console's sessions and tickets are sealed like session tokens, each for its own purpose.
// Their text is the random ID, a dot and the token.

const (
	consoleDuration = 12 * time.Hour
	ticketDuration  = 15 * time.Minute
	consoleName     = "console" // the session name in the access log
)

// Errors of the console's sessions. Any other error means that this node cannot tell.
var (
	ErrUnknownKey    = errors.New("the access key is unknown or inactive")
	ErrWrongSecret   = errors.New("wrong secret")
	ErrSessionEnded  = errors.New("the token is invalid, expired or revoked")
	ErrTokenTooLarge = errors.New("the token would be too large")
)

// ConsoleSession is a user who is signed in to the console, with their current permissions.
type ConsoleSession struct {
	// Credential has no secret. For an access key, it has exactly the permissions of that key.
	Credential  iam.Credential
	User        metadata.User
	Key         metadata.AccessKey // zero for a web identity
	Expires     time.Time
	DisplayName string // of a web identity

	content *session
}

// Ticket names the object that a download URL is for.
type Ticket struct {
	Bucket    string `json:"b"`
	Key       string `json:"k"`
	VersionID string `json:"v,omitempty"`
	ETag      string `json:"e"`

	// Selection replaces the other fields in a ticket for a ZIP. It is the digest of what was selected.
	Selection string `json:"z,omitempty"`
}

// Temporary is a set of temporary credentials for the S3 API.
type Temporary struct {
	AccessKeyID, Secret, Token string
	Issued, Expires            time.Time
}

// SignIn returns the token of a console session for a permanent access key.
func (s *Service) SignIn(ctx context.Context, keyID, secret string) (string, error) {
	p, err := s.Principals.KeyPrincipal(ctx, keyID, iam.Linearizable)
	sent, stored := sha256.Sum256([]byte(secret)), sha256.Sum256([]byte(p.Secret))
	matches := subtle.ConstantTimeCompare(sent[:], stored[:]) == 1
	switch {
	case iam.Inactive(err):
		return "", ErrUnknownKey
	case err != nil:
		return "", err
	case !matches:
		return "", ErrWrongSecret
	}
	x, err := s.newSession(p.User, request{sessionName: consoleName}, consoleDuration)
	if err != nil {
		return "", err
	}
	x.ParentKey, x.ParentDigest = p.Key.ID, keyDigest(p)
	x.endBy(p.Key.Expires)
	return s.sealForConsole(sealing.ConsoleSession, x)
}

// OpenConsoleSession returns the session of a token from SignIn or SignInWebIdentity.
func (s *Service) OpenConsoleSession(ctx context.Context, token string) (*ConsoleSession, error) {
	return s.openForConsole(ctx, sealing.ConsoleSession, token)
}

// SignOut ends the session of a token, and its tickets, on every node. It also ends a session whose key or user is
// disabled, because enabling that would revive it. The error is metadata.ErrNotYet below cluster version 12.
func (s *Service) SignOut(ctx context.Context, token string) error {
	x, err := s.openConsoleToken(sealing.ConsoleSession, token)
	if err != nil {
		return err
	}
	if err := s.checkSignedIn(ctx, x); err != nil {
		return err
	}
	if err := s.Registry.SignOut(ctx, x.keyID); err != nil {
		return err
	}
	if _, err := s.consolePrincipal(ctx, x, iam.Recent); errors.Is(err, ErrSessionEnded) {
		return err // it did not work before either
	}
	return nil
}

func (s *Service) checkSignedIn(ctx context.Context, x *session) error {
	ended, err := s.Registry.SignedOut(ctx, x.keyID)
	if err == nil && ended {
		return ErrSessionEnded
	}
	return err
}

// IssueTicket returns a token that stands for a session, but only for one download.
func (s *Service) IssueTicket(c *ConsoleSession, t Ticket) (token string, expires time.Time, err error) {
	x, err := s.derive(c, ticketDuration)
	if err != nil {
		return "", time.Time{}, err
	}
	x.endBy(c.Expires)
	x.keyID, x.Ticket = c.content.keyID, t // with the session's ID, it ends at the sign-out
	token, err = s.sealForConsole(sealing.ConsoleTicket, x)
	return token, x.expires, err
}

// OpenTicket returns the object of a ticket, and the session to authorize the download as.
func (s *Service) OpenTicket(ctx context.Context, token string) (*ConsoleSession, Ticket, error) {
	c, err := s.openForConsole(ctx, sealing.ConsoleTicket, token)
	if err != nil {
		return nil, Ticket{}, err
	}
	return c, c.content.Ticket, nil
}

// Delegate returns temporary credentials with the permissions of a console session, narrowed by a
// policy. They expire no later than the session's access key or, for a web identity, the session.
// The error is sealing.ErrNoKey if this node has no key-encryption key.
func (s *Service) Delegate(c *ConsoleSession, name string, policy []byte, d time.Duration) (Temporary, error) {
	x, err := s.derive(c, d)
	if err != nil {
		return Temporary{}, err
	}
	issued := x.expires.Add(-d)
	x.Name, x.Policy = name, policy
	if x.endBy(c.Key.Expires); x.ParentKey == "" {
		x.endBy(c.Expires)
	}
	token, err := s.seal(sealing.SessionToken, x)
	return Temporary{AccessKeyID: x.keyID, Secret: x.Secret, Token: token, Issued: issued, Expires: x.expires}, err
}

// derive returns a new session that is revoked together with the key or user of c.
func (s *Service) derive(c *ConsoleSession, d time.Duration) (*session, error) {
	x, err := s.newSession(c.User, request{sessionName: consoleName}, d)
	if err != nil {
		return nil, err
	}
	from := c.content
	x.ParentKey, x.ParentDigest, x.Subject, x.Claims, x.Lists = from.ParentKey, from.ParentDigest, from.Subject, from.Claims, from.Lists
	return x, nil
}

func (s *Service) sealForConsole(purpose sealing.Purpose, x *session) (string, error) {
	if err := s.Registry.Require(metadata.Version7); err != nil {
		return "", err
	}
	x.Secret = "" // nothing is signed with it
	token, err := s.seal(purpose, x)
	if err != nil {
		return "", err
	}
	return x.keyID + "." + token, nil
}

func (s *Service) openForConsole(ctx context.Context, purpose sealing.Purpose, text string) (*ConsoleSession, error) {
	x, err := s.openConsoleToken(purpose, text)
	if err != nil {
		return nil, err
	}
	return s.consoleSession(ctx, x)
}

func (s *Service) openConsoleToken(purpose sealing.Purpose, text string) (*session, error) {
	now, err := s.Principals.Now()
	if err != nil {
		return nil, err
	}
	id, token, _ := strings.Cut(text, ".")
	x, err := s.open(purpose, id, token, now)
	if err != nil { // also if the key has left the ring, because signing in again solves that
		return nil, ErrSessionEnded
	}
	return x, nil
}

// consoleSession gives the content of a token the present permissions of its user.
func (s *Service) consoleSession(ctx context.Context, x *session) (*ConsoleSession, error) {
	if err := s.checkSignedIn(ctx, x); err != nil {
		return nil, err
	}
	p, err := s.consolePrincipal(ctx, x, iam.Recent)
	if errors.Is(err, ErrSessionEnded) { // the session may be newer than this node's copy of the registry
		p, err = s.consolePrincipal(ctx, x, iam.Linearizable)
	}
	if err != nil {
		return nil, err
	}
	credential := iam.Credential{ID: x.ParentKey, Owner: x.User, Identity: p.Identity}
	if x.ParentKey == "" {
		credential = iam.Credential{ID: x.keyID, Owner: x.User, Identity: x.narrow(p.Identity), Session: x.origin()}
	}
	credential.Refresher = &iam.Refresher{Refresh: func(ctx context.Context) (iam.Credential, bool, error) {
		present, err := s.consoleSession(ctx, x)
		if errors.Is(err, ErrSessionEnded) {
			return iam.Credential{}, false, nil
		} else if err != nil {
			return iam.Credential{}, false, err
		}
		return present.Credential, true, nil
	}}
	return &ConsoleSession{Credential: credential, User: p.User, Key: p.Key, Expires: x.expires, DisplayName: x.DisplayName, content: x}, nil
}

func (s *Service) consolePrincipal(ctx context.Context, x *session, f iam.Freshness) (iam.Principal, error) {
	p, err := s.principal(ctx, x, f)
	if errors.Is(err, errRevokedToken) || err == nil && x.ParentKey != "" && !bytes.Equal(keyDigest(p), x.ParentDigest) {
		err = ErrSessionEnded
	}
	return p, err
}
