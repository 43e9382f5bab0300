package oidc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/go-jose/go-jose/v4"

	"github.com/partstore/partstore/metadata"
)

// providersOf returns the providers with an issuer. Kubernetes clusters often share the default one.
func (v *Verifier) providersOf(ctx context.Context, issuer string) ([]*metadata.ProviderRoles, error) {
	first, err := v.registry.ProviderRoles(ctx, issuer, metadata.ReadCurrent)
	if errors.Is(err, metadata.ErrProviderNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return append([]*metadata.ProviderRoles{first}, first.Others...), nil
}

// selectProvider returns the one provider whose keys and roles apply to a token. The caller must still
// authenticate the token.
func (v *Verifier) selectProvider(ctx context.Context, issuer, roleName string, signed *jose.JSONWebSignature) (*metadata.ProviderRoles, error) {
	all, err := v.providersOf(ctx, issuer)
	switch {
	case err != nil:
		return nil, err
	case len(all) == 0:
		return nil, v.invalid(ctx, "", fmt.Sprintf("no provider has the issuer %.200q", issuer))
	case len(all) == 1:
		return all[0], nil
	}
	for _, p := range all {
		if roleName != "" && len(requestedRoles(p.Roles, roleName)) > 0 {
			return p, nil
		}
	}
	signers, err := v.signersOf(ctx, all, signed)
	switch {
	case err != nil:
		return nil, err
	case len(signers) == 0:
		return nil, v.invalid(ctx, "", fmt.Sprintf("no signing key of the %d providers with the issuer %q matches the signature", len(all), issuer))
	case len(signers) > 1:
		return nil, v.invalid(ctx, "", fmt.Sprintf("both %q and %q have its signing key, so RoleArn must name a role of one", signers[0].Provider.Name, signers[1].Provider.Name))
	}
	return signers[0], nil
}

// signersOf returns the providers that have a token's signing key. It tries cached keys first, so that
// a provider that is down does not delay the others.
func (v *Verifier) signersOf(ctx context.Context, all []*metadata.ProviderRoles, signed *jose.JSONWebSignature) ([]*metadata.ProviderRoles, error) {
	signers := slices.DeleteFunc(slices.Clone(all), func(p *metadata.ProviderRoles) bool { return !v.cacheOf(p.Provider).keys.knows(signed) })
	if len(signers) > 0 {
		return signers, nil
	}
	outage := false
	for _, p := range all {
		switch _, err := v.cacheOf(p.Provider).keys.verify(ctx, signed); {
		case err == nil:
			signers = append(signers, p)
		case errors.Is(err, errNoKeys):
			outage = true
		case !errors.Is(err, errBadSignature):
			return nil, err
		}
	}
	if len(signers) == 0 && outage {
		return nil, errUnreachable
	}
	return signers, nil
}
