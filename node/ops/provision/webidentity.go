package provision

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/oidc"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

func (c *compiler) provider(p manifest.Provider) (item, error) {
	it := item{Item: p.Item, id: metadata.ProvisionID{Kind: metadata.ProvisionProvider, Name: p.Name}}
	it.merge = func(e *edit) (metadata.ProvisionItem, error) {
		old, _ := current(e, e.id, metadata.Provider{Name: p.Name})
		row := old
		if p.Audiences != nil {
			row.Audiences = p.Audiences
		}
		row.Claims, row.Scopes, row.JWKS = *cmp.Or(p.Claims, &old.Claims), *cmp.Or(p.Scopes, &old.Scopes), *cmp.Or(p.JWKS, &old.JWKS)
		set(e, "issuer", &row.Issuer, &p.Issuer)
		set(e, "internal_url", &row.InternalURL, p.InternalURL)
		set(e, "allow_http", &row.AllowHTTP, p.AllowHTTP)
		set(e, "ca_file", &row.CAFile, p.CAFile)
		set(e, "token_file", &row.TokenFile, p.TokenFile)
		set(e, "jwks_url", &row.JWKSURL, p.JWKSURL)
		set(e, "client_id", &row.ClientID, p.ClientID)
		set(e, "client_secret_file", &row.ClientSecretFile, p.ClientSecretFile)
		row, err := oidc.BuildProvider(row)
		if err != nil {
			return nil, err
		}
		e.differs("audience", !slices.Equal(row.Audiences, old.Audiences))
		e.differs("claims", !slices.Equal(row.Claims, old.Claims))
		e.differs("scopes", !slices.Equal(row.Scopes, old.Scopes))
		if !e.differs("jwks", !sameJSON(row.JWKS, old.JWKS)) {
			row.JWKS = old.JWKS // any change would revoke the sessions
		}
		for _, other := range e.state {
			if other, ok := other.Item.(*metadata.Provider); ok && row.Conflicts(other) {
				return nil, fmt.Errorf("provider %q has the same issuer; give each its own jwks, jwks_url or internal_url", other.Name)
			}
		}
		return &row, nil
	}
	return it, nil
}

func (c *compiler) role(r manifest.Role) (item, error) {
	it, err := userItem(r.Item, r.Policies, r.Groups, true, func(e *edit, row *metadata.User, exists bool) error {
		if exists && !row.IsRole() {
			return errors.New("a user has this name")
		}
		trust, err := oidc.BuildTrust(r.Provider, r.Trust, cmp.Or(r.MaxDuration, row.Trust.MaxDuration))
		set(e, "provider", &row.Trust.Provider, &trust.Provider)
		set(e, "trust", &row.Trust.Rules, &trust.Rules)
		set(e, "max_duration", &row.Trust.MaxDuration, &trust.MaxDuration)
		return err
	})
	if err == nil {
		err = it.need(metadata.ProvisionProvider, &[]string{r.Provider})
	}
	return it, err
}
