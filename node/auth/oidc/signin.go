package oidc

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// CallbackPath is followed by a provider's name. The provider sends the browser back to it.
const CallbackPath = "/oidc/callback/"

// baseScopes are always requested. profile and email give the name that the console shows.
var baseScopes = []string{"openid", "profile", "email"}

// nameClaims give the name that the console shows, in order of preference.
var nameClaims = []string{"preferred_username", "email", "name", subjectClaim}

// RedirectURI returns the console's redirect URI for a provider. Each provider has its own, so that
// the code of one is never sent to another (RFC 9700, section 4.4.2).
func RedirectURI(consoleURL, provider string) string { return consoleURL + CallbackPath + provider }

// SignInError is a failed sign-in. Its text is for the user, who is not authenticated.
type SignInError struct {
	Message string
	Outage  bool // the provider is at fault, or cannot be reached
}

func (e *SignInError) Error() string { return e.Message }

func refused(format string, args ...any) error {
	return &SignInError{Message: fmt.Sprintf(format, args...)}
}

const askAdministrator = "An administrator can find the cause in the node's log."

func unreachable(p metadata.Provider) error {
	return &SignInError{Outage: true, Message: fmt.Sprintf("The identity provider %s is unreachable or misconfigured. %s", p.Name, askAdministrator)}
}

func invalidIDToken(p metadata.Provider) error {
	return refused("The ID token from %s is invalid or has expired. %s", p.Name, askAdministrator)
}

var errNoSuchProvider = refused("This identity provider is no longer offered. Reload the page.")

// Callback is what the browser brought back from the provider.
type Callback struct {
	Provider         string `json:"provider"` // from the path of the redirect URI
	State            string `json:"state"`
	Code             string `json:"code"`
	Issuer           string `json:"iss"`
	Error            string `json:"error"`
	ErrorDescription string `json:"error_description"`
}

// SignInProviders returns the names of the providers that have a client ID.
func (v *Verifier) SignInProviders(ctx context.Context) (names []string, _ error) {
	providers, err := v.registry.Providers(ctx)
	for _, p := range providers {
		if p.ClientID != "" {
			names = append(names, p.Name)
		}
	}
	return names, err
}

// StartSignIn begins the authorization code flow with PKCE, and returns the URL to send the browser to.
func (v *Verifier) StartSignIn(ctx context.Context, consoleURL, provider string) (string, PendingSignIn, error) {
	p, err := v.registry.Provider(ctx, provider)
	if errors.Is(err, metadata.ErrProviderNotFound) || err == nil && p.ClientID == "" {
		err = errNoSuchProvider
	}
	if err != nil {
		return "", PendingSignIn{}, err
	}
	endpoints, err := v.endpointsOf(ctx, p)
	if err != nil {
		return "", PendingSignIn{}, err
	}
	address, err := url.Parse(endpoints.AuthorizationEndpoint)
	if err != nil {
		return "", PendingSignIn{}, err
	}
	pending := PendingSignIn{Provider: p.Name, Issuer: p.Issuer, State: rand.Text(), Nonce: rand.Text(), Verifier: rand.Text() + rand.Text()}
	challenge := sha256.Sum256([]byte(pending.Verifier))
	query := address.Query()
	query.Set("response_type", "code")
	query.Set("client_id", p.ClientID)
	query.Set("redirect_uri", RedirectURI(consoleURL, p.Name))
	query.Set("scope", strings.Join(slices.Concat(baseScopes, p.Scopes), " "))
	query.Set("state", pending.State)
	query.Set("nonce", pending.Nonce)
	query.Set("code_challenge", base64.RawURLEncoding.EncodeToString(challenge[:]))
	query.Set("code_challenge_method", "S256")
	address.RawQuery = query.Encode()
	return address.String(), pending, nil
}

// FinishSignIn exchanges the code for an ID token, and returns its identity once for each role that
// trusts it. If the error is nil, there is at least one.
func (v *Verifier) FinishSignIn(ctx context.Context, consoleURL string, pending PendingSignIn, back Callback) ([]WebIdentity, error) {
	if err := back.check(pending); err != nil {
		return nil, err
	}
	all, err := v.providersOf(ctx, pending.Issuer)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(p *metadata.ProviderRoles) bool { return p.Provider.Name == pending.Provider })
	if i < 0 || all[i].Provider.ClientID == "" {
		return nil, errNoSuchProvider
	}
	p, roles := all[i].Provider, all[i].Roles
	endpoints, err := v.endpointsOf(ctx, p)
	if err != nil {
		return nil, err
	}
	if endpoints.SendsIssuer && back.Issuer == "" {
		return nil, refused("The response does not name its issuer, although %s always does. Sign in again.", p.Name)
	}
	issued, err := v.exchange(ctx, p, endpoints, url.Values{
		"grant_type": {"authorization_code"}, "code": {back.Code}, "code_verifier": {pending.Verifier},
		"redirect_uri": {RedirectURI(consoleURL, p.Name)},
	})
	if err != nil {
		return nil, err
	}
	c, err := v.verifyIDToken(ctx, p, issued.ID, pending.Nonce)
	switch {
	case errors.Is(err, ErrProviderUnreachable):
		return nil, unreachable(p)
	case errors.Is(err, ErrInvalidIdentityToken), errors.Is(err, ErrExpiredIdentityToken):
		return nil, invalidIDToken(p)
	case err != nil:
		return nil, err
	}
	return v.offerRoles(ctx, p, roles, issued.Access, c)
}

// offerRoles returns the identity of a verified ID token once for each role that trusts it.
func (v *Verifier) offerRoles(ctx context.Context, p metadata.Provider, roles []metadata.User, accessToken string, c claims) ([]WebIdentity, error) {
	complete := v.addUserInfo(ctx, p, roles, accessToken, c)
	who, err := identify(p, p.ClientID, c)
	if err != nil {
		_ = v.invalid(ctx, p.Name, err.Error()) // the page has its own message
		return nil, invalidIDToken(p)
	}
	for _, name := range nameClaims {
		who.DisplayName = cmp.Or(who.DisplayName, fmt.Sprintf("%.128s", scalar(c[name])))
	}
	choices, err := assumable(who, roles, c)
	if err != nil {
		v.logRefusal(ctx, p, roles, c, err.Error())
		if !complete {
			err = unreachable(p)
		}
	}
	return choices, err
}

// check compares the state first, so that a crafted link cannot put its own text on the page.
func (back Callback) check(pending PendingSignIn) error {
	switch {
	case subtle.ConstantTimeCompare([]byte(back.State), []byte(pending.State)) != 1:
		return refused("The response does not belong to the sign-in that this tab started. Sign in again.")
	case back.Provider != pending.Provider || back.Issuer != "" && back.Issuer != pending.Issuer:
		return refused("The response comes from another identity provider than %s. Sign in again.", pending.Provider)
	case back.Error != "" && back.ErrorDescription != "":
		return refused("%s did not sign you in: %.300s (%.64s)", pending.Provider, back.ErrorDescription, back.Error)
	case back.Error != "":
		return refused("%s did not sign you in: %.64s", pending.Provider, back.Error)
	case back.Code == "":
		return refused("The response from %s has no authorization code.", pending.Provider)
	}
	return nil
}

// verifyIDToken adds the checks of OpenID Connect Core, section 3.1.3.7, to those for STS.
func (v *Verifier) verifyIDToken(ctx context.Context, p metadata.Provider, token, nonce string) (claims, error) {
	signed, c, err := parseToken(token)
	if err != nil {
		return nil, v.invalid(ctx, p.Name, err.Error())
	}
	id, err := v.authenticate(ctx, p, token, signed, c)
	if err != nil {
		return nil, err
	}
	if _, err := selectAudience([]string{p.ClientID}, id.Audience); err != nil {
		return nil, v.invalid(ctx, p.Name, err.Error())
	}
	if audiences, _ := c["aud"].([]any); (c["azp"] != nil || len(audiences) > 1) && c["azp"] != p.ClientID {
		return nil, v.invalid(ctx, p.Name, fmt.Sprintf("its azp claim is %.100q instead of the client ID", scalar(c["azp"])))
	}
	if c["nonce"] != nonce {
		return nil, v.invalid(ctx, p.Name, "its nonce is not that of the sign-in")
	}
	return c, nil
}

func assumable(who WebIdentity, roles []metadata.User, c claims) (choices []WebIdentity, _ error) {
	effort := policy.NewEffort()
	for _, role := range trusting(effort, roles, c) {
		who.Role, who.MaxDuration = role, cmp.Or(role.Trust.MaxDuration, defaultMaxDuration)
		choices = append(choices, who)
	}
	switch {
	case effort.Err() != nil:
		return nil, refused("Your account has too many claims to compare with the trust rules of the roles.")
	case len(choices) == 0:
		return nil, refused("No role allows the account %s to use this console. Ask an administrator for access; your subject is %s.", who.DisplayName, who.Subject)
	}
	return choices, nil
}
