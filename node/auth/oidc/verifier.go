package oidc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

const (
	subjectClaim = "sub"

	// maxVariablesSize limits the names and values of the claims in a session token, in bytes.
	maxVariablesSize = 1024
)

// What callers are told. They are not authenticated, so the cause goes only to the log.
var (
	errInvalid      = fmt.Errorf("%w: the node's log gives the cause", ErrInvalidIdentityToken)
	errUnreachable  = fmt.Errorf("%w: the node's log gives the cause", ErrProviderUnreachable)
	errNotTrusted   = fmt.Errorf("%w: the node's log gives the cause", ErrAccessDenied)
	errSeveralRoles = fmt.Errorf("%w: several roles trust this token, so RoleArn must name one", ErrAccessDenied)
)

// Verifier implements sts.Verifier. It is safe for concurrent use, and does nothing in the background.
type Verifier struct {
	registry Registry
	clock    func() (time.Time, error)
	log      *slog.Logger
	elapsed  func() time.Time // for the age of cached keys

	exchanges chan struct{} // holds a value for each request to a token or UserInfo endpoint

	mu     sync.Mutex
	caches map[string]providerCache // by provider name
}

// providerCache is the keys and endpoints that were fetched with particular settings.
type providerCache struct {
	settings  metadata.Provider
	keys      *keyCache
	endpoints *endpointCache
}

// NewVerifier returns a Verifier that checks the times in tokens against clock.
func NewVerifier(registry Registry, clock func() (time.Time, error), log *slog.Logger) *Verifier {
	return &Verifier{
		registry: registry, clock: clock, log: log, elapsed: time.Now,
		exchanges: make(chan struct{}, maxExchanges), caches: map[string]providerCache{},
	}
}

// Verify implements sts.Verifier. With the optional access token, it asks the provider for claims
// that the token lacks.
func (v *Verifier) Verify(ctx context.Context, token, accessToken, roleName string) (WebIdentity, error) {
	signed, c, err := parseToken(token) // until authenticate succeeds, the claims only select the provider
	if err != nil {
		return WebIdentity{}, v.invalid(ctx, "", err.Error())
	}
	issuer, _ := c["iss"].(string)
	found, err := v.selectProvider(ctx, issuer, roleName, signed)
	if err != nil {
		return WebIdentity{}, err
	}
	p, roles := found.Provider, requestedRoles(found.Roles, roleName)
	id, err := v.authenticate(ctx, p, token, signed, c)
	if err != nil {
		return WebIdentity{}, err
	}
	audiences := id.Audience
	if party, ok := c["azp"].(string); ok { // Keycloak's access tokens name the client only here
		audiences = append(audiences, party)
	}
	audience, err := selectAudience(p.Audiences, audiences)
	if err != nil {
		return WebIdentity{}, v.invalid(ctx, p.Name, err.Error())
	}
	if accessToken != "" && id.AccessTokenHash != "" && id.VerifyAccessToken(accessToken) != nil {
		return WebIdentity{}, v.invalid(ctx, p.Name, "its at_hash claim does not match WebIdentityAccessToken")
	}
	complete := v.addUserInfo(ctx, p, roles, accessToken, c)
	who, err := identify(p, audience, c)
	if err != nil {
		return WebIdentity{}, v.invalid(ctx, p.Name, err.Error())
	}
	role, cause, err := selectRole(roles, roleName, c)
	if err != nil {
		v.logRefusal(ctx, p, roles, c, cause)
		if !complete {
			err = errUnreachable
		}
		return WebIdentity{}, err
	}
	who.Role, who.MaxDuration = role, cmp.Or(role.Trust.MaxDuration, defaultMaxDuration)
	return who, nil
}

// logRefusal logs why a verified token gets none of the roles, with the claims that their rules test.
func (v *Verifier) logRefusal(ctx context.Context, p metadata.Provider, roles []metadata.User, c claims, cause string) {
	v.log.InfoContext(ctx, "web identity token cannot assume a role", "provider", p.Name, "subject", scalar(c[subjectClaim]),
		"claims", c.describe(ruleClaims(roles)), "err", cause)
}

// parseToken returns a token and its unverified claims. Its errors do not quote the token.
func parseToken(token string) (*jose.JSONWebSignature, claims, error) {
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if unexpected := new(jose.ErrUnexpectedSignatureAlgorithm); errors.As(err, &unexpected) {
		return nil, nil, fmt.Errorf("the signature algorithm %.16q is not accepted", unexpected.Got)
	} else if err != nil {
		return nil, nil, errors.New("it is not a signed JWT")
	}
	c, err := parseClaims(signed.UnsafePayloadWithoutVerification())
	if err != nil {
		return nil, nil, errors.New("the payload is not a JSON object")
	}
	return signed, c, nil
}

// invalid logs why a token is invalid, and returns the error for the caller.
func (v *Verifier) invalid(ctx context.Context, provider, cause string) error {
	log := v.log
	if provider != "" {
		log = log.With("provider", provider)
	}
	log.InfoContext(ctx, "web identity token is invalid", "err", cause)
	return errInvalid
}

// verifiedPayload is a go-oidc key set for one token whose signature has been verified. go-oidc
// flattens the errors of a key set, which would hide an outage of the provider.
type verifiedPayload []byte

func (p verifiedPayload) VerifySignature(context.Context, string) ([]byte, error) { return p, nil }

// authenticate checks the signature and the standard claims, except the audience.
func (v *Verifier) authenticate(ctx context.Context, p metadata.Provider, token string, signed *jose.JSONWebSignature, c claims) (*gooidc.IDToken, error) {
	payload, err := v.cacheOf(p).keys.verify(ctx, signed)
	switch {
	case errors.Is(err, errNoKeys):
		return nil, errUnreachable // the fetch has logged why
	case errors.Is(err, errBadSignature):
		return nil, v.invalid(ctx, p.Name, err.Error())
	case err != nil:
		return nil, err
	}
	now, err := v.clock()
	if err != nil {
		return nil, err
	}
	if err := c.checkRegistered(); err != nil {
		return nil, v.invalid(ctx, p.Name, err.Error())
	}
	id, err := gooidc.NewVerifier(p.Issuer, verifiedPayload(payload), &gooidc.Config{
		SkipClientIDCheck:    true, // selectAudience accepts any of several audiences
		SupportedSigningAlgs: []string{signed.Signatures[0].Header.Algorithm},
		Now:                  func() time.Time { return now },
	}).Verify(ctx, token)
	if expired := new(gooidc.TokenExpiredError); errors.As(err, &expired) {
		v.log.InfoContext(ctx, "web identity token has expired", "provider", p.Name, "subject", fmt.Sprintf("%.256v", c[subjectClaim]), "expired", expired.Expiry.UTC())
		return nil, ErrExpiredIdentityToken
	} else if err != nil {
		return nil, v.invalid(ctx, p.Name, fmt.Sprintf("%.300s", err))
	}
	if subject, _ := c[subjectClaim].(string); subject == "" {
		return nil, v.invalid(ctx, p.Name, "it has no sub claim")
	}
	return id, nil
}

// selectAudience returns the first of a token's audiences that is accepted.
func selectAudience(accepted, audiences []string) (string, error) {
	i := slices.IndexFunc(audiences, func(audience string) bool { return slices.Contains(accepted, audience) })
	if i < 0 {
		return "", fmt.Errorf("its audience is %.100q, but the provider accepts %q", audiences[:min(len(audiences), 4)], accepted)
	}
	return audiences[i], nil
}

// identify collects the policy variables of a verified token. It leaves the role empty.
func identify(p metadata.Provider, audience string, c claims) (WebIdentity, error) {
	subject := scalar(c[subjectClaim])
	variables, size := map[string]string{subjectClaim: subject}, len(subjectClaim)+len(subject)
	lists, space := map[string][]string{}, maxListsSize
	for _, name := range p.Claims {
		if value := scalar(c.get(name)); value != "" {
			variables[name] = value
			size += len(name) + len(value)
		} else if list, ok := texts(c.get(name)); ok && len(c.candidates(name)) <= 1 && listSize(name, list) <= space {
			lists[name] = list
			space -= listSize(name, list)
		}
	}
	if size > maxVariablesSize {
		return WebIdentity{}, fmt.Errorf("the claims %q have %d bytes; the limit is %d", slices.Sorted(maps.Keys(variables)), size, maxVariablesSize)
	}
	return WebIdentity{Subject: subject, Audience: audience, Provider: p.Issuer, Claims: variables, Lists: lists}, nil
}

// selectRole returns the role to assume, or a cause for the log and an error for the caller.
func selectRole(roles []metadata.User, name string, c claims) (_ metadata.User, cause string, _ error) {
	effort := policy.NewEffort()
	if name != "" {
		i := slices.IndexFunc(roles, func(role metadata.User) bool { return role.Name == name })
		switch {
		case i < 0:
			return metadata.User{}, fmt.Sprintf("the provider has no role %q", name), errNotTrusted
		case roles[i].Disabled:
			return metadata.User{}, fmt.Sprintf("the role %q is disabled", name), errNotTrusted
		case !trusts(effort, roles[i], c):
			return metadata.User{}, fmt.Sprintf("no trust rule of the role %q matches", name), errNotTrusted
		}
		return roles[i], "", nil
	}
	matching := trusting(effort, roles, c)
	switch {
	case effort.Err() != nil: // a second matching role may have been missed
		return metadata.User{}, "too many patterns to compare without RoleArn", errNotTrusted
	case len(matching) == 0:
		return metadata.User{}, "no enabled role trusts the token", errNotTrusted
	case len(matching) > 1:
		return metadata.User{}, fmt.Sprintf("RoleArn is missing, and both %q and %q trust the token", matching[0].Name, matching[1].Name), errSeveralRoles
	}
	return matching[0], "", nil
}

// cacheOf returns the caches of a provider. A change of its settings starts empty ones.
func (v *Verifier) cacheOf(p metadata.Provider) providerCache {
	v.mu.Lock()
	defer v.mu.Unlock()
	if cached, ok := v.caches[p.Name]; ok && cached.settings.Equal(&p) {
		return cached
	}
	// Forget providers that were deleted or are no longer used.
	maps.DeleteFunc(v.caches, func(_ string, cached providerCache) bool { return cached.keys.abandoned() })
	keys := newKeyCache(func(ctx context.Context) (signingKeys, error) { return v.loadKeys(ctx, p) }, v.elapsed)
	v.caches[p.Name] = providerCache{p, keys, &endpointCache{turn: make(chan struct{}, 1)}}
	return v.caches[p.Name]
}

func (v *Verifier) loadKeys(ctx context.Context, p metadata.Provider) (keys signingKeys, err error) {
	if len(p.JWKS) > 0 {
		keys, _, err = parseKeys(p.JWKS)
	} else {
		keys, err = fetchKeys(ctx, p)
	}
	if err != nil {
		v.log.WarnContext(ctx, "cannot fetch the signing keys of an OIDC provider", "provider", p.Name, "err", err)
	} else if len(keys) == 0 {
		v.log.WarnContext(ctx, "OIDC provider publishes no usable signing key", "provider", p.Name)
	}
	return keys, err
}
