package kmsgrants

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// Checker has what a check needs besides the State.
type Checker struct {
	Settings   object.Settings
	DefaultKey string // the KMS key of a bucket that names none; "" skips those buckets
	Now        time.Time
}

// Missing returns the missing grants, sorted by bucket, with at most one for each bucket and user.
func (c Checker) Missing(s *State) (missing []admin.MissingGrant) {
	scopes := sync.OnceValue(func() scopeIndex { return indexScopes(s.accessKeys, c.Now) })
	for _, name := range slices.Sorted(maps.Keys(s.encryption)) {
		b, exists := s.buckets[name]
		if !exists {
			continue
		}
		keyName := cmp.Or(s.encryption[name].KeyName(), c.DefaultKey)
		key, exists := s.kmsKeys[keyName]
		switch {
		case exists && !key.Grants("") && c.isPublic(b):
			missing = append(missing, forAnonymous(name, keyName, "grant"))
		case !exists && keyName == sse.DefaultKey && c.isPublic(b): // its first use would create it for users only
			missing = append(missing, forAnonymous(name, keyName, "create"))
		}
		if exists && key.Access == metadata.KMSListedUsers {
			missing = append(missing, forUsers(b.Bucket, &key, scopes().keysFor(b.Bucket))...)
		}
	}
	return missing
}

func forAnonymous(bucket, key, verb string) admin.MissingGrant {
	return admin.MissingGrant{
		Bucket: bucket, KMSKey: key,
		Message: fmt.Sprintf("anonymous clients may not use KMS key %q, which encrypts the public bucket %q", key, bucket),
		Command: []string{"partctl", "kms", verb, key, "--public"},
	}
}

// forUsers checks the owner of a bucket, and the access keys that are limited to it.
func forUsers(b metadata.Bucket, key *metadata.KMSKey, accessKeys []scopedKey) (missing []admin.MissingGrant) {
	reported := map[string]bool{}
	report := func(user, who string) {
		reported[user] = true
		missing = append(missing, admin.MissingGrant{
			Bucket: b.Name, KMSKey: key.Name, User: user,
			Message: fmt.Sprintf("%s may not use KMS key %q, which encrypts the bucket %q", who, key.Name, b.Name),
			Command: []string{"partctl", "kms", "grant", key.Name, "--user", user},
		})
	}
	if !key.Grants(b.Owner) {
		report(b.Owner, fmt.Sprintf("the owner %q", b.Owner))
	}
	for _, k := range accessKeys {
		if !reported[k.who.User] && !key.Grants(k.who.Grantee()) {
			report(k.who.User, fmt.Sprintf("the access key %q", k.id))
		}
	}
	return missing
}

// isPublic reports whether anonymous clients may download or upload objects. A document that cannot be read
// allows nothing.
func (c Checker) isPublic(b metadata.BucketPermissions) bool {
	block := object.ReadPublicAccess(b.Public)
	if len(b.ACL) > 0 && !block.IgnoreACLs {
		grants, _ := c.Settings.ACL(b.ACL)
		if slices.ContainsFunc(grants, func(g object.Grant) bool { return g.User == policy.Everybody && (g.Read || g.Write) }) {
			return true
		}
	}
	if len(b.Policy) == 0 || block.RestrictPolicies {
		return false
	}
	p, _ := c.Settings.Policy(b.Policy)
	p = slices.Clone(p)
	for i := range p {
		if p[i : i+1].Public() {
			p[i].Condition = nil // any client can meet it
		}
	}
	return slices.ContainsFunc([]policy.Action{policy.GetObject, policy.CreateObject}, func(a policy.Action) bool {
		r, err := p.Ruling(policy.NewEffort(), policy.Subject{}, a.Need(), b.Bucket, false)
		return err == nil && r.MayAllow()
	})
}
