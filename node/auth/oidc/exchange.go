package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
)

const (
	maxExchanges = 16 // concurrent requests from one node to token and UserInfo endpoints

	endpointsTTL       = 5 * time.Minute
	failedEndpointsTTL = 5 * time.Second
)

// endpointCache holds a provider's discovery document, and limits how often requests can make the
// node fetch it.
type endpointCache struct {
	turn chan struct{} // holds a value while the other fields are in use

	found   discovery
	err     error
	expires time.Time
}

// endpointsOf returns a discovery document with valid authorization and token endpoints.
func (v *Verifier) endpointsOf(ctx context.Context, p metadata.Provider) (discovery, error) {
	c := v.cacheOf(p).endpoints
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return discovery{}, ctx.Err()
	}
	if !v.elapsed().Before(c.expires) {
		// A client that disconnects must not fail the fetch, which all other clients depend on.
		c.found, c.err = fetchEndpoints(context.WithoutCancel(ctx), p)
		c.expires = v.elapsed().Add(endpointsTTL)
		if c.err != nil {
			c.expires = v.elapsed().Add(failedEndpointsTTL)
			v.logOutage(ctx, p, c.err)
		}
	}
	if c.err != nil {
		return discovery{}, unreachable(p)
	}
	return c.found, nil
}

func (v *Verifier) logOutage(ctx context.Context, p metadata.Provider, err error) {
	v.log.WarnContext(ctx, "cannot use an OIDC provider for console sign-in", "provider", p.Name, "err", err)
}

func fetchEndpoints(ctx context.Context, p metadata.Provider) (discovery, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	f, err := newFetcher(p)
	if err != nil {
		return discovery{}, err
	}
	defer f.client.CloseIdleConnections()
	found, err := f.discover(ctx, p)
	if err != nil {
		return discovery{}, err
	}
	if err := checkURL(found.AuthorizationEndpoint, p.AllowHTTP); err != nil {
		return discovery{}, fmt.Errorf("the authorization_endpoint in %s %w", discoveryURL(p), err)
	}
	if err := checkURL(found.TokenEndpoint, p.AllowHTTP); err != nil {
		return discovery{}, fmt.Errorf("the token_endpoint in %s %w", discoveryURL(p), err)
	}
	return found, nil
}

// errInvalidGrant means that the provider refused the authorization code.
var errInvalidGrant = errors.New("invalid_grant")

// tokens is the response of a token endpoint, without the refresh token.
type tokens struct {
	ID     string `json:"id_token"`
	Access string `json:"access_token"`
}

// exchange returns the tokens for an authorization code.
func (v *Verifier) exchange(ctx context.Context, p metadata.Provider, endpoints discovery, form url.Values) (tokens, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	select {
	case v.exchanges <- struct{}{}:
		defer func() { <-v.exchanges }()
	case <-ctx.Done():
		return tokens{}, &SignInError{Outage: true, Message: "Too many sign-ins are in progress. Try again."}
	}
	issued, err := requestToken(ctx, p, endpoints, form)
	switch {
	case errors.Is(err, errInvalidGrant):
		return tokens{}, refused("%s refused the authorization code, which may have expired or been used. Sign in again.", p.Name)
	case err != nil:
		v.logOutage(ctx, p, err)
		return tokens{}, unreachable(p)
	}
	return issued, nil
}

// errorCode matches the error codes of OAuth. Nothing else from a token endpoint is logged, because
// it could repeat the client secret.
var errorCode = regexp.MustCompile(`^(invalid|unauthorized|unsupported|access|server|temporarily)_[a-z_]{1,16}$`)

func requestToken(ctx context.Context, p metadata.Provider, endpoints discovery, form url.Values) (tokens, error) {
	f, err := newFetcher(p)
	if err != nil {
		return tokens{}, err
	}
	defer f.client.CloseIdleConnections()
	req, err := tokenRequest(ctx, p, endpoints, form)
	if err != nil {
		return tokens{}, err
	}
	resp, err := f.do(req)
	if err != nil {
		return tokens{}, err
	}
	defer resp.Body.Close()
	var body struct {
		tokens
		Error string `json:"error"`
	}
	err = json.NewDecoder(io.LimitReader(resp.Body, maxResponseSize)).Decode(&body)
	switch {
	case body.Error == errInvalidGrant.Error():
		return tokens{}, errInvalidGrant
	case errorCode.MatchString(body.Error):
		return tokens{}, fmt.Errorf("%s returned the error %s; check client_id, client_secret_file and the redirect URI", req.URL, body.Error)
	case resp.StatusCode != http.StatusOK:
		return tokens{}, fmt.Errorf("%s returned status %d", req.URL, resp.StatusCode)
	case err != nil || body.ID == "":
		return tokens{}, fmt.Errorf("%s did not return an ID token in a JSON object of at most 1 MiB", req.URL)
	}
	return body.tokens, nil
}

// tokenRequest authenticates the client with HTTP Basic, the default of OAuth, unless the provider
// supports only the form.
func tokenRequest(ctx context.Context, p metadata.Provider, endpoints discovery, form url.Values) (*http.Request, error) {
	secret, err := readClientSecret(p.ClientSecretFile)
	if err != nil {
		return nil, err
	}
	inForm := slices.Contains(endpoints.AuthMethods, "client_secret_post") && !slices.Contains(endpoints.AuthMethods, "client_secret_basic")
	if secret == "" || inForm {
		form.Set("client_id", p.ClientID)
	}
	if secret != "" && inForm {
		form.Set("client_secret", secret)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoints.TokenEndpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Accept", "application/json")
	if secret != "" && !inForm {
		req.SetBasicAuth(url.QueryEscape(p.ClientID), url.QueryEscape(secret)) // RFC 6749, section 2.3.1
	}
	return req, nil
}

// readClientSecret returns "" for a public client.
func readClientSecret(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	secret, err := readFile(file)
	if err != nil {
		return "", fmt.Errorf("cannot read client_secret_file: %w", err)
	}
	if !printable(secret) {
		return "", fmt.Errorf("client_secret_file %s must contain only the secret, on one line", file)
	}
	return secret, nil
}
