package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// WebIdentityService manages OIDC providers and the roles that trust them.
type WebIdentityService interface {
	// Providers lists the providers by name.
	Providers(ctx context.Context) ([]Provider, error)
	// Provider returns one provider.
	Provider(ctx context.Context, name string) (Provider, error)
	// PutProvider creates a provider or replaces all its settings.
	PutProvider(ctx context.Context, settings ProviderSettings) (PutResult, error)
	// DeleteProvider deletes a provider that no role trusts.
	DeleteProvider(ctx context.Context, name string) error

	// Roles lists the roles by name.
	Roles(ctx context.Context) ([]OIDCRole, error)
	// Role returns one role.
	Role(ctx context.Context, name string) (OIDCRole, error)
	// PutRole creates a role or replaces all its settings.
	PutRole(ctx context.Context, settings RoleSettings) (PutResult, error)
	// DeleteRole deletes a role, which revokes its sessions.
	DeleteRole(ctx context.Context, name string) error
}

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

// webIdentity refuses a route if the handler has no WebIdentityService.
func (h *handler) webIdentity(f answerFunc) answerFunc {
	if h.webIdentities == nil {
		return noRoute
	}
	return f
}

// Providers lists the OIDC providers.
func (c *Client) Providers(ctx context.Context) (ProviderList, error) {
	return ask[ProviderList](ctx, c, "GET /v1/providers", nil)
}

func (h *handler) providers(r *http.Request) (any, error) {
	providers, err := h.webIdentities.Providers(r.Context())
	return ProviderList{Providers: list(providers)}, err
}

// Provider returns one OIDC provider.
func (c *Client) Provider(ctx context.Context, name string) (Provider, error) {
	return ask[Provider](ctx, c, "GET /v1/provider", nameParams(name))
}

func (h *handler) provider(r *http.Request) (any, error) {
	return h.webIdentities.Provider(r.Context(), r.URL.Query().Get("name"))
}

// PutProvider creates an OIDC provider or replaces all its settings.
func (c *Client) PutProvider(ctx context.Context, settings ProviderSettings) (PutResult, error) {
	return askWith[PutResult](ctx, c, "POST /v1/provider", settings)
}

func (h *handler) putProvider(r *http.Request, settings ProviderSettings) (any, error) {
	auditDetail(r, "name", settings.Name)
	auditDetail(r, "issuer", settings.Issuer)
	return h.webIdentities.PutProvider(r.Context(), settings)
}

// DeleteProvider deletes an OIDC provider that no role trusts.
func (c *Client) DeleteProvider(ctx context.Context, name string) error {
	return c.call(ctx, "DELETE /v1/provider", nameParams(name), nil)
}

func (h *handler) deleteProvider(r *http.Request) (any, error) {
	return nil, h.webIdentities.DeleteProvider(r.Context(), r.URL.Query().Get("name"))
}

// Roles lists the roles.
func (c *Client) Roles(ctx context.Context) (RoleList, error) {
	return ask[RoleList](ctx, c, "GET /v1/roles", nil)
}

func (h *handler) roles(r *http.Request) (any, error) {
	roles, err := h.webIdentities.Roles(r.Context())
	return RoleList{Roles: list(roles)}, err
}

// Role returns one role.
func (c *Client) Role(ctx context.Context, name string) (OIDCRole, error) {
	return ask[OIDCRole](ctx, c, "GET /v1/role", nameParams(name))
}

func (h *handler) role(r *http.Request) (any, error) {
	return h.webIdentities.Role(r.Context(), r.URL.Query().Get("name"))
}

// PutRole creates a role or replaces all its settings.
func (c *Client) PutRole(ctx context.Context, settings RoleSettings) (PutResult, error) {
	return askWith[PutResult](ctx, c, "POST /v1/role", settings)
}

func (h *handler) putRole(r *http.Request, settings RoleSettings) (any, error) {
	auditDetail(r, "name", settings.Name)
	auditDetail(r, "provider", settings.Provider)
	return h.webIdentities.PutRole(r.Context(), settings)
}

// DeleteRole deletes a role, which revokes its sessions.
func (c *Client) DeleteRole(ctx context.Context, name string) error {
	return c.call(ctx, "DELETE /v1/role", nameParams(name), nil)
}

func (h *handler) deleteRole(r *http.Request) (any, error) {
	return nil, h.webIdentities.DeleteRole(r.Context(), r.URL.Query().Get("name"))
}
