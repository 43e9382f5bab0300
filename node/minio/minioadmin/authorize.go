package minioadmin

import (
	"context"
	"net/netip"
	"slices"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

const contentHeader = "X-Amz-Content-Sha256"

// ownKeysPolicy is what MinIO allows every user who has a policy, unless one denies it.
const ownKeysPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"admin:ManageOwnKeys"}]}`

func (c *call) address() netip.Addr {
	return c.TrustedProxies.Source(c.r.RemoteAddr, c.r.Header["X-Forwarded-For"])
}

// authenticate sets the caller.
func (c *call) authenticate(ctx context.Context) error {
	unsigned := refuse(accessDenied, "Sign the request with Signature Version 4, in the Authorization and %s headers.", contentHeader)
	if c.r.Header.Get("Authorization") == "" || c.r.Header.Get(contentHeader) == "" {
		return unsigned
	}
	var caller iam.Credential
	signed, err := c.verifier.Verify(c.r, "", func(id string) (secret string, ok bool, err error) {
		if token := c.r.Header.Get(signature.TokenHeader); token != "" {
			caller, err = c.Sessions.SessionCredential(ctx, id, token)
			return caller.Secret, err == nil, err
		}
		p, err := c.IAM.KeyPrincipal(ctx, id, iam.Linearizable)
		if iam.Inactive(err) {
			return "", false, nil
		}
		caller = p.Credential()
		return caller.Secret, err == nil, err
	})
	switch {
	case err != nil:
		return err
	case signed.AccessKeyID == "":
		return unsigned
	}
	c.caller = &caller
	return nil
}

// authorize sets the caller's actions, and refuses the request unless they include one that the route needs.
func (c *call) authorize(ctx context.Context) (err error) {
	if c.actions, err = c.adminActions(ctx); err != nil {
		return err
	}
	self := c.route.self && c.signedWithPassword() && c.query.Get("accessKey") == c.caller.ID
	switch {
	case c.actions.HasAny(c.route.needs), self && c.actions.HasAny(policy.ManageOwnKeys):
		return nil
	case c.route.needs.HasAny(policy.ViewCluster):
		return refuse(accessDenied, "This needs the permission admin:ViewCluster.")
	case c.route.needs.HasAny(policy.ManageOwnKeys):
		return needsPermission("admin:ManageOwnKeys")
	}
	return needsPermission("admin:ManageAccess")
}

func needsPermission(action string) error {
	return refuse(accessDenied, "This needs the permission %s, and a permanent access key without a policy or an expiry of its own.", action)
}

// signedWithPassword reports whether the caller is a MinIO user itself, and not one of its service accounts or sessions.
func (c *call) signedWithPassword() bool {
	return c.caller.Session == nil && isPassword(c.caller.ID, c.caller.Owner)
}

// isPassword reports whether a key holds the password of its user.
func isPassword(keyID, userID string) bool { return userID == iam.UserPrefix+keyID }

func (c *call) adminActions(ctx context.Context) (_ policy.AdminActions, err error) {
	var p iam.Principal
	switch s := c.caller.Session; {
	case s == nil:
		p, err = c.IAM.KeyPrincipal(ctx, c.caller.ID, iam.Linearizable)
	case s.ParentKey != "":
		p, err = c.IAM.KeyPrincipal(ctx, s.ParentKey, iam.Linearizable)
	default:
		p, err = c.IAM.UserPrincipal(ctx, c.caller.Owner, iam.Linearizable)
	}
	if iam.Inactive(err) || err == nil && p.User.ID != c.caller.Owner {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	if c.signedWithPassword() && p.User.Restricted && len(p.Identity.Policies) > 0 {
		implied, err := policy.ParseIdentity([]byte(ownKeysPolicy))
		if err != nil {
			return 0, err
		}
		id := *p.Identity // shared with other requests
		id.Policies = append(slices.Clip(id.Policies), policy.NamedPolicy{Policy: implied})
		p.Identity = &id
	}
	who := api.Subject(c.r, c.caller, c.TrustedProxies)
	if who.At, err = c.IAM.Now(); err != nil {
		return 0, err
	}
	actions, err := c.IAM.AdminActions(p, who)
	if c.caller.Session != nil { // it could create a key that outlives it
		actions &= policy.ViewCluster
	}
	return actions, err
}

// mayManage reports whether the caller of a route for keys may manage those of a user.
func (c *call) mayManage(userID string) bool {
	return userID == c.caller.Owner || c.actions.HasAny(policy.ManageAccess)
}
