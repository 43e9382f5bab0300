package manage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/grants"
	"github.com/partstore/partstore/node/auth/oidc"
)

func (o *Operator) webIdentities() oidc.Manager {
	return oidc.Manager{Registry: grants.Registry{Raft: o.Registry}}
}

// Providers lists the providers by name.
func (o *Operator) Providers(ctx context.Context) (list []admin.Provider, _ error) {
	providers, err := o.Registry.Providers(ctx)
	if err != nil {
		return nil, err
	}
	roles, err := o.webIdentities().Roles(ctx)
	for _, p := range providers {
		list = append(list, o.describeProvider(p, roles))
	}
	return list, err
}

// Provider returns one provider.
func (o *Operator) Provider(ctx context.Context, name string) (admin.Provider, error) {
	p, err := o.Registry.Provider(ctx, name)
	if err != nil {
		return admin.Provider{}, err
	}
	roles, err := o.webIdentities().Roles(ctx)
	return o.describeProvider(p, roles), err
}

func (o *Operator) describeProvider(p metadata.Provider, roles []metadata.User) admin.Provider {
	described := admin.Provider{Roles: []string{}, RedirectURI: o.redirectURI(p.Name, p.ClientID), ProviderSettings: admin.ProviderSettings{
		Name: p.Name, Issuer: p.Issuer, InternalURL: p.InternalURL, Audiences: append([]string{}, p.Audiences...), Claims: p.Claims,
		AllowHTTP: p.AllowHTTP, CAFile: p.CAFile, TokenFile: p.TokenFile, JWKSURL: p.JWKSURL, JWKS: p.JWKS,
		ClientID: p.ClientID, ClientSecretFile: p.ClientSecretFile, Scopes: p.Scopes,
	}}
	for _, role := range roles {
		if role.Trust.Provider == p.Name {
			described.Roles = append(described.Roles, role.Name)
		}
	}
	return described
}

// PutProvider creates a provider or replaces all its settings.
func (o *Operator) PutProvider(ctx context.Context, s admin.ProviderSettings) (admin.PutResult, error) {
	outcome, err := o.webIdentities().PutProvider(ctx, metadata.Provider{
		Name: s.Name, Issuer: s.Issuer, InternalURL: s.InternalURL, Audiences: s.Audiences, Claims: s.Claims,
		AllowHTTP: s.AllowHTTP, CAFile: s.CAFile, TokenFile: s.TokenFile, JWKSURL: s.JWKSURL, JWKS: s.JWKS,
		ClientID: s.ClientID, ClientSecretFile: s.ClientSecretFile, Scopes: s.Scopes,
	})
	result := describePut(s.Name, outcome)
	result.RedirectURI = o.redirectURI(s.Name, s.ClientID)
	return result, fromOIDC(err)
}

func (o *Operator) redirectURI(provider, clientID string) string {
	if o.ConsoleURL == "" || clientID == "" {
		return ""
	}
	return oidc.RedirectURI(o.ConsoleURL, provider)
}

func describePut(name string, outcome oidc.Outcome) admin.PutResult {
	return admin.PutResult{Name: name, Created: outcome == oidc.Created, Changed: outcome != oidc.Unchanged, SessionsRevoked: outcome == oidc.UpdatedAndRevoked}
}

// DeleteProvider deletes a provider that no role trusts.
func (o *Operator) DeleteProvider(ctx context.Context, name string) error {
	return fromOIDC(o.webIdentities().DeleteProvider(ctx, name))
}

// Roles lists the roles by name.
func (o *Operator) Roles(ctx context.Context) (list []admin.OIDCRole, _ error) {
	roles, err := o.webIdentities().Roles(ctx)
	return describeAll(roles, describeRole), err
}

// Role returns one role.
func (o *Operator) Role(ctx context.Context, name string) (admin.OIDCRole, error) {
	role, err := o.webIdentities().Role(ctx, name)
	return describeRole(role), fromOIDC(err)
}

func describeRole(u metadata.User) admin.OIDCRole {
	return admin.OIDCRole{ID: u.ID, ARN: sts.RoleARN(u.Name), Disabled: u.Disabled, Created: u.Created, RoleSettings: admin.RoleSettings{
		Name: u.Name, Provider: u.Trust.Provider, Trust: u.Trust.Rules.List(), MaxDurationSeconds: int32(u.Trust.MaxDuration / time.Second),
		Policies: append([]string{}, u.Policies.List()...), Groups: append([]string{}, u.Groups.List()...),
	}}
}

// PutRole creates a role or replaces all its settings.
func (o *Operator) PutRole(ctx context.Context, s admin.RoleSettings) (admin.PutResult, error) {
	outcome, err := o.webIdentities().PutRole(ctx, oidc.RoleSpec{
		Name: s.Name, Provider: s.Provider, Rules: s.Trust, Policies: s.Policies, Groups: s.Groups,
		MaxDuration: time.Duration(s.MaxDurationSeconds) * time.Second,
	})
	result := describePut(s.Name, outcome)
	result.ARN = sts.RoleARN(s.Name)
	return result, fromOIDC(err)
}

// DeleteRole deletes a role, which revokes its sessions.
func (o *Operator) DeleteRole(ctx context.Context, name string) error {
	return fromOIDC(o.webIdentities().DeleteRole(ctx, name))
}

// fromOIDC converts an error of package oidc to the error of the admin API.
func fromOIDC(err error) error {
	if errors.Is(err, oidc.ErrRoleNotFound) {
		return fmt.Errorf("%w: %w", admin.ErrNotFound, err)
	}
	return FromIAM(err)
}
