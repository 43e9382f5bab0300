package provision

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// keyPlan is a key of the document, with its secret encrypted and its scope generated.
type keyPlan struct {
	manifest.Key
	ring  sealing.Ring
	owner string // of its bucket according to the document
	built metadata.AccessKey
}

func (c *compiler) key(k manifest.Key) (it item, err error) {
	p := &keyPlan{Key: k, ring: c.keys.Ring, owner: iam.RootID}
	if i := slices.IndexFunc(c.buckets, func(b manifest.Bucket) bool { return b.Name == k.Bucket && b.Owner != "" }); i >= 0 {
		p.owner = userID(c.buckets[i].Owner).Name
	}
	it = item{Item: k.Item, id: metadata.ProvisionID{Kind: metadata.ProvisionKey, Name: k.Name}, merge: p.merge}
	if k.User != "" {
		it.needs = append(it.needs, userID(k.User))
	}
	if k.Bucket != "" {
		it.reads = append(it.reads, bucketID(k.Bucket))
	}
	spec := iam.KeySpec{User: iam.RootID, ID: k.Name, Secret: string(k.Secret), Bucket: k.Bucket, Prefix: k.Prefix, Scope: k.Scope}
	switch {
	case k.ReadOnly:
		spec.Access = iam.ReadOnly
	case k.WriteOnly:
		spec.Access = iam.WriteOnly
	}
	if k.Description != nil {
		spec.Description = *k.Description
	}
	if p.ring.First() == "" {
		return it, errors.New(`access keys need a key-encryption key; set sealing_keys (PARTSTORE_SEALING_KEYS) to the output of "openssl rand -base64 32", the same on every node`)
	}
	p.built, _, err = c.keys.BuildKey(spec)
	return it, err
}

// user returns the ID of the user that the key must belong to.
func (p *keyPlan) user(e *edit) string {
	if p.User != "" {
		return userID(p.User).Name
	}
	bucket, _ := current(e, bucketID(p.Bucket), metadata.BucketSettings{})
	return cmp.Or(bucket.Owner, iam.RootID)
}

func (p *keyPlan) merge(e *edit) (metadata.ProvisionItem, error) {
	if err := p.check(e); err != nil {
		return nil, err
	}
	user := p.user(e)
	if u, _ := current(e, userID(user), metadata.User{}); u.IsRole() {
		return nil, fmt.Errorf("%q is a role, and a role cannot have access keys", u.Name)
	}
	row, exists := current(e, e.id, metadata.AccessKey{ID: p.Name, User: user, Created: e.now, Sealed: p.built.Sealed})
	secret, err := p.ring.Open(row.ID, row.Sealed)
	switch {
	case row.Configured():
		return nil, errors.New("this is the ID of a root key; choose another ID")
	case !exists && p.User == "" && user != p.owner:
		return nil, fmt.Errorf("bucket %q belongs to %q; to create a key for it, set user to that user", p.Bucket, user)
	case row.User != user:
		return nil, fmt.Errorf("the key belongs to %q, not to %q, and its user cannot change", row.User, user)
	case err != nil:
		return nil, errors.New("this node cannot decrypt the stored secret; add the key-encryption key to sealing_keys")
	case e.differs("secret", secret != string(p.Secret)):
		row.Sealed = p.built.Sealed
	}
	if p.built.Scope != nil && e.differs("scope", !sameJSON(row.Scope, p.built.Scope)) {
		row.Scope = p.built.Scope
	}
	if p.Expires != nil {
		if at := p.Expires.Time(row.Created).Truncate(time.Second); e.differs("expires", !at.Equal(row.Expires)) {
			row.Expires = at
		}
	}
	set(e, "description", &row.Description, p.Description)
	switch {
	case row.Disabled:
		e.note = "stays disabled"
	case !row.Expires.IsZero() && row.Expires.Before(e.now):
		e.note = "has expired"
	}
	return &row, row.Validate()
}
