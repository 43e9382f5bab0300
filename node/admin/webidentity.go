package admin

import (
	"context"
	"encoding/json"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// ProviderSettings configures an OIDC provider.
type ProviderSettings struct {
	Name      string          `json:"name"`
	Issuer    string          `json:"issuer"`
	Audiences []string        `json:"audiences"`
	Claims    []string        `json:"claims,omitempty"` // available as policy variables, besides sub
	AllowHTTP bool            `json:"allow_http,omitempty"`
	CAFile    string          `json:"ca_file,omitempty"`    // a path on every node
	TokenFile string          `json:"token_file,omitempty"` // a path on every node
	JWKSURL   string          `json:"jwks_url,omitempty"`
	JWKS      json.RawMessage `json:"jwks,omitempty"`

	InternalURL string `json:"internal_url,omitempty"` // replaces the issuer in the requests of nodes

	// For signing in to the console.
	ClientID         string   `json:"client_id,omitempty"`
	ClientSecretFile string   `json:"client_secret_file,omitempty"` // a path on every node
	Scopes           []string `json:"scopes,omitempty"`             // besides openid, profile and email
}

// Provider describes an OIDC provider.
type Provider struct {
	ProviderSettings
	Roles []string `json:"roles"` // that trust it
	// RedirectURI is empty unless the provider has a client ID and this node has console_url.
	RedirectURI string `json:"redirect_uri,omitempty"`
}

// ProviderList is the response to "provider list".
type ProviderList struct {
	Providers []Provider `json:"providers"`
}

// RoleSettings configures a role.
type RoleSettings struct {
	Name     string `json:"name"`
	Provider string `json:"provider"`
	// Trust lists rules, each of which maps claims to patterns. A token must match all patterns of one rule.
	Trust              []map[string]string `json:"trust"`
	Policies           []string            `json:"policies"`
	Groups             []string            `json:"groups"`
	MaxDurationSeconds int32               `json:"max_duration_seconds,omitempty"` // default: 3600
}

// OIDCRole describes a role that OIDC tokens can assume.
type OIDCRole struct {
	RoleSettings
	ID       string    `json:"id"` // of its user
	ARN      string    `json:"arn"`
	Disabled bool      `json:"disabled"`
	Created  time.Time `json:"created"`
}

// RoleList is the response to "role list".
type RoleList struct {
	Roles []OIDCRole `json:"roles"`
}

// PutResult says what putting a provider or role did.
type PutResult struct {
	Name            string `json:"name"`
	ARN             string `json:"arn,omitempty"`          // of a role
	RedirectURI     string `json:"redirect_uri,omitempty"` // as in Provider
	Created         bool   `json:"created"`
	Changed         bool   `json:"changed"` // also true if it was created
	SessionsRevoked bool   `json:"sessions_revoked"`
}

// The routes of identity providers and roles.
var (
	ListProviders  = shows[None, ProviderList]("GET /v1/providers").loads(metadata.AllUsers | metadata.AllItems)
	ShowProvider   = shows[string, Provider]("GET /v1/provider").parameter("name").loads(metadata.AllUsers)
	PutProvider    = changes[ProviderSettings, PutResult]("POST /v1/provider", metadata.EventUser, "put provider")
	DeleteProvider = changes[string, None]("DELETE /v1/provider", metadata.EventUser, "delete provider", "name").parameter("name")
	ListRoles      = shows[None, RoleList]("GET /v1/roles").inConsole(policy.ManageAccess).loads(metadata.AllUsers)
	ShowRole       = shows[string, OIDCRole]("GET /v1/role").parameter("name")
	PutRole        = changes[RoleSettings, PutResult]("POST /v1/role", metadata.EventUser, "put role")
	DeleteRole     = changes[string, None]("DELETE /v1/role", metadata.EventUser, "delete role", "name").parameter("name").
			loads(metadata.AllUsers | metadata.AllItems | metadata.AllSettings)
)

// Providers lists the OIDC providers.
func (c *Client) Providers(ctx context.Context) (ProviderList, error) {
	return ListProviders.Call(ctx, c, None{})
}

// Provider returns one OIDC provider.
func (c *Client) Provider(ctx context.Context, name string) (Provider, error) {
	return ShowProvider.Call(ctx, c, name)
}

// PutProvider creates an OIDC provider or replaces all its settings.
func (c *Client) PutProvider(ctx context.Context, settings ProviderSettings) (PutResult, error) {
	return PutProvider.Call(ctx, c, settings)
}

// DeleteProvider deletes an OIDC provider that no role trusts.
func (c *Client) DeleteProvider(ctx context.Context, name string) error {
	return DeleteProvider.do(ctx, c, name)
}

// Roles lists the roles.
func (c *Client) Roles(ctx context.Context) (RoleList, error) {
	return ListRoles.Call(ctx, c, None{})
}

// Role returns one role.
func (c *Client) Role(ctx context.Context, name string) (OIDCRole, error) {
	return ShowRole.Call(ctx, c, name)
}

// PutRole creates a role or replaces all its settings.
func (c *Client) PutRole(ctx context.Context, settings RoleSettings) (PutResult, error) {
	return PutRole.Call(ctx, c, settings)
}

// DeleteRole deletes a role, which revokes its sessions.
func (c *Client) DeleteRole(ctx context.Context, name string) error {
	return DeleteRole.do(ctx, c, name)
}
