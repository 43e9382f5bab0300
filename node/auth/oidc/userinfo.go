package oidc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/partstore/partstore/metadata"
)

const maxUserInfoSize = 256 << 10

// addUserInfo asks the provider for the claims that the roles or policies need and a verified token
// lacks, and adds them to c. If that fails, it marks them as unknown and returns false: the roles that
// do not need them still work, and no Deny is missed.
func (v *Verifier) addUserInfo(ctx context.Context, p metadata.Provider, roles []metadata.User, accessToken string, c claims) bool {
	missing := slices.DeleteFunc(slices.Concat(ruleClaims(roles), p.Claims), c.has)
	if accessToken == "" || len(missing) == 0 {
		return true
	}
	info, err := v.userInfo(ctx, p, accessToken, scalar(c[subjectClaim]))
	if err != nil {
		v.log.WarnContext(ctx, "cannot read the UserInfo of an OIDC provider", "provider", p.Name, "err", err)
	}
	for _, name := range append(missing, slices.DeleteFunc(slices.Clone(nameClaims), c.has)...) {
		value := info.get(name)
		if _, isObject := value.(map[string]any); err != nil || isObject || len(info.candidates(name)) > 1 {
			c[name] = unknownClaim{}
		} else if value != nil {
			c[name] = value
		}
	}
	return err == nil
}

// userInfo returns no claims if the provider has no UserInfo endpoint.
func (v *Verifier) userInfo(ctx context.Context, p metadata.Provider, accessToken, subject string) (claims, error) {
	if len(p.JWKS) > 0 {
		return nil, errors.New("a provider with static keys is never contacted")
	}
	endpoints, err := v.endpointsOf(ctx, p)
	if err != nil || endpoints.UserInfoEndpoint == "" {
		return nil, err
	}
	if err := checkURL(endpoints.UserInfoEndpoint, p.AllowHTTP); err != nil {
		return nil, fmt.Errorf("the userinfo_endpoint in %s %w", discoveryURL(p), err)
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	select {
	case v.exchanges <- struct{}{}:
		defer func() { <-v.exchanges }()
	case <-ctx.Done():
		return nil, fmt.Errorf("too many requests are in progress: %w", ctx.Err())
	}
	info, err := fetchUserInfo(ctx, p, endpoints.UserInfoEndpoint, accessToken)
	if got := scalar(info[subjectClaim]); err == nil && got != subject { // OpenID Connect Core, section 5.3.2
		return nil, fmt.Errorf("it describes the subject %.256q instead of %.256q", got, subject)
	}
	return info, err
}

func fetchUserInfo(ctx context.Context, p metadata.Provider, address, accessToken string) (claims, error) {
	f, err := newFetcher(p)
	if err != nil {
		return nil, err
	}
	defer f.client.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("Authorization", "Bearer "+accessToken)
	resp, err := f.do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned status %d", address, resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxUserInfoSize))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", address, err)
	}
	info, err := parseClaims(body)
	if err != nil {
		return nil, fmt.Errorf("%s did not return an unsigned JSON object of at most %d KiB", address, maxUserInfoSize>>10)
	}
	return info, nil
}
