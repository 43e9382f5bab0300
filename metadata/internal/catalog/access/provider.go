package access

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Provider is an OpenID Connect provider. A client can present one of its tokens to assume a role, which is a User
// without access keys. The client then gets temporary credentials, called a session.
type Provider struct {
	Name      string
	Issuer    string   // from cluster version 8 on, providers can share an issuer; see Conflicts
	Audiences []string // a token must have one of these audiences
	Claims    []string // claims that are available as policy variables, in addition to "sub"
	// path of the PEM certificates to trust when contacting the provider; the file must exist on every node
	CAFile    string
	TokenFile string // path of a bearer token to send to the provider; the file must exist on every node
	JWKSURL   string // where to fetch the provider's signing keys, instead of using OpenID Connect discovery
	JWKS      []byte // fixed signing keys, used instead of discovery
	AllowHTTP bool

	ClientID         string   // the web console's OAuth client ID; if empty, the console does not offer this provider
	ClientSecretFile string   // path, on every node, of the file with the console's OAuth client secret; empty if there is no secret
	Scopes           []string // OAuth scopes that the console requests in addition to "openid", "profile" and "email"

	InternalURL string // if set, nodes contact the provider here instead of at Issuer; needs Version8
}

func (p *Provider) ItemID() (ItemKind, string) { return ItemProvider, p.Name }
func (p *Provider) Code(c *codec.Coder) {
	c.String(&p.Name, MaxAccessNameSize)
	c.String(&p.Issuer, MaxProviderText)
	CodeStrings(c, &p.Audiences, MaxProviderValues, MaxProviderText)
	CodeStrings(c, &p.Claims, MaxProviderValues, MaxProviderText)
	c.String(&p.CAFile, MaxProviderText)
	c.String(&p.TokenFile, MaxProviderText)
	c.String(&p.JWKSURL, MaxProviderText)
	c.Bytes(&p.JWKS, MaxProviderKeys)
	c.Bool(&p.AllowHTTP)
	c.String(&p.ClientID, MaxProviderText)
	c.String(&p.ClientSecretFile, MaxProviderText)
	CodeStrings(c, &p.Scopes, MaxProviderValues, MaxProviderText)
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && p.InternalURL == "" {
		return
	}
	txn.Needs(c, txn.Version8)
	if c.String(&p.InternalURL, MaxProviderText); p.InternalURL == "" {
		c.Fail("the provider has an empty tail")
	}
}

// Validate returns an InvalidAccessError if the registry cannot store the provider.
func (p *Provider) Validate() error {
	texts := slices.Concat([]string{p.Issuer, p.InternalURL, p.CAFile, p.TokenFile, p.JWKSURL, p.ClientID, p.ClientSecretFile}, p.Audiences, p.Claims, p.Scopes)
	switch {
	case p.Issuer == "" || len(p.Audiences) == 0 && p.ClientID == "":
		return invalid("a provider needs an issuer, and an audience or a client ID")
	case max(len(p.Audiences), len(p.Claims), len(p.Scopes)) > MaxProviderValues:
		return invalid("a provider can have at most %d audiences, %[1]d claims and %[1]d scopes", MaxProviderValues)
	case slices.ContainsFunc(texts, func(s string) bool { return len(s) > MaxProviderText }):
		return invalid("a URL, audience, claim, client ID, scope or file name can have at most %d bytes", MaxProviderText)
	case len(p.JWKS) > MaxProviderKeys:
		return invalid("a provider's JWKS can have at most %d bytes", MaxProviderKeys)
	}
	return validateName("provider", p.Name)
}

// Conflicts reports whether two different providers have the same issuer and the same source of signing keys.
// Their tokens would be indistinguishable.
func (p *Provider) Conflicts(q *Provider) bool {
	return p.Name != q.Name && p.Issuer == q.Issuer && p.keySource() == q.keySource()
}

func (p *Provider) keySource() string {
	return cmp.Or(string(p.JWKS), p.JWKSURL, p.InternalURL, p.Issuer)
}

func (p *Provider) check(rows pebble.Reader, v txn.Version) (r txn.Result, err error) {
	err = eachItem(rows, func(other Provider) {
		if p.Conflicts(&other) || v < txn.Version8 && other.Issuer == p.Issuer && other.Name != p.Name {
			r = RefuseAbout(txn.ErrIssuerTaken, other.Name)
		}
	})
	return r, err
}

// Equal reports whether two providers have the same name and settings.
func (p *Provider) Equal(q *Provider) bool {
	return p.Name == q.Name && p.Issuer == q.Issuer && slices.Equal(p.Audiences, q.Audiences) && slices.Equal(p.Claims, q.Claims) &&
		p.CAFile == q.CAFile && p.TokenFile == q.TokenFile && p.JWKSURL == q.JWKSURL && bytes.Equal(p.JWKS, q.JWKS) && p.AllowHTTP == q.AllowHTTP &&
		p.ClientID == q.ClientID && p.ClientSecretFile == q.ClientSecretFile && slices.Equal(p.Scopes, q.Scopes) && p.InternalURL == q.InternalURL
}

// revokeIfChanged revokes the sessions of all roles that trust p, if p differs from the stored provider. Those
// sessions were issued for tokens that p might not accept. Each session records the value of its role's Epoch
// field, and is valid only while that value is unchanged. revokeIfChanged therefore gives each role a new Epoch.
func (m *Machine) revokeIfChanged(p *Provider) error {
	var old Provider
	if found, err := m.Get(ItemKey(p.ItemID()), old.Code); err != nil || !found || old.Equal(p) {
		return err
	}
	var roles []User
	err := txn.Each(m.Batch, txn.RowUser, (*User).Code, func(u User) {
		if u.Trust.Provider == p.Name {
			roles = append(roles, u)
		}
	})
	if err != nil {
		return err
	}
	for _, role := range roles {
		next := sha256.Sum256(role.Epoch[:]) // deterministic, and never repeats a previous epoch
		role.Epoch = Epoch(next[:])
		if err := m.Put(UserKey(role.ID), role.Code); err != nil {
			return err
		}
	}
	return nil
}

// CreateProvider creates a provider.
func (r *Catalog) CreateProvider(ctx context.Context, p Provider) error { return r.createItem(ctx, &p) }

// ChangeProvider replaces a provider with p. It returns ErrAccessChanged if the stored provider differs from
// expected. Any change revokes the sessions of the roles that trust the provider.
func (r *Catalog) ChangeProvider(ctx context.Context, expected, p Provider) error {
	return r.changeItem(ctx, &expected, &p)
}

// DeleteProvider deletes a provider that is not in use.
func (r *Catalog) DeleteProvider(ctx context.Context, name string) error {
	return r.deleteItem(ctx, ItemProvider, name)
}

// Provider finds a stored provider.
func (r *Catalog) Provider(ctx context.Context, name string) (Provider, error) {
	return findItem[Provider](ctx, r, name)
}

// Providers returns all stored providers, sorted by name.
func (r *Catalog) Providers(ctx context.Context) ([]Provider, error) {
	return listItems[Provider](ctx, r)
}
