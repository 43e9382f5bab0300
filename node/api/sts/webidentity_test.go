package sts

import (
	"context"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/auth/oidc"
)

type needsAccessToken struct{ Verifier }

func (v needsAccessToken) Verify(ctx context.Context, token, accessToken, role string) (oidc.WebIdentity, error) {
	if accessToken != "access" {
		return oidc.WebIdentity{}, oidc.ErrAccessDenied
	}
	return v.Verifier.Verify(ctx, token, "", role)
}

func TestAccessTokenReachesTheVerifier(t *testing.T) {
	f := newFixture(t)
	f.addRole(nil)
	ask := func(accessToken string) reply {
		return f.send(post(form(assumeRoleWithWebIdentity, "WebIdentityToken", "good", "WebIdentityAccessToken", accessToken)))
	}
	f.service.WebIdentity = needsAccessToken{f.service.WebIdentity}
	f.granted(ask("access\n"))
	f.refused(ask("other"), accessDenied)
	f.refused(ask(strings.Repeat("a", maxIdentityToken+1)), validationError)
}
