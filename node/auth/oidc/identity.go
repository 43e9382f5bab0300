package oidc

import (
	"errors"
	"time"

	"github.com/partstore/partstore/metadata"
)

// PendingSignIn is an OIDC authorization request. The browser keeps it, so any node can finish it.
type PendingSignIn struct {
	Provider string `json:"p"`
	Issuer   string `json:"i"`
	State    string `json:"s"`
	Nonce    string `json:"n"`
	Verifier string `json:"v"` // for PKCE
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
