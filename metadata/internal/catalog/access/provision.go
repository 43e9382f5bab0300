package access

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ProvisionKind is the kind of a provisioned item. Provisioning creates and updates buckets, users, keys and other
// items from a declarative file, which has a revision number. For each item, the registry keeps a record with the
// highest revision that was applied to the item.
type ProvisionKind uint8

// These are the kinds of provisioned items. The values are stored and must not change.
const (
	ProvisionBucket   ProvisionKind = 'b'
	ProvisionKey      ProvisionKind = 'k'
	ProvisionUser     ProvisionKind = 'u' // a user, or a role that clients assume with an OpenID Connect token
	ProvisionQuota    ProvisionKind = 'q' // a user's quota
	ProvisionPolicy                 = ProvisionKind(ItemPolicy)
	ProvisionGroup                  = ProvisionKind(ItemGroup)
	ProvisionProvider               = ProvisionKind(ItemProvider)

	// The following kinds need cluster version 8.
	ProvisionTarget                 = ProvisionKind(ItemTarget)
	ProvisionDocument ProvisionKind = 'd' // one setting of a bucket

	ProvisionKMSKey = ProvisionKind(ItemKMSKey) // needs cluster version 9
)

// ProvisionID identifies a provisioned item. For a user or an access key, Name is its ID.
type ProvisionID struct {
	Kind ProvisionKind
	Name string
}

func (id ProvisionID) RecordKey() []byte {
	return append([]byte{txn.RowProvision, byte(id.Kind)}, id.Name...)
}
func (k *AccessKey) ProvisionID() ProvisionID   { return ProvisionID{ProvisionKey, k.ID} }
func (u *User) ProvisionID() ProvisionID        { return ProvisionID{ProvisionUser, u.ID} }
func (p *NamedPolicy) ProvisionID() ProvisionID { return ProvisionID{ProvisionPolicy, p.Name} }
func (g *UserGroup) ProvisionID() ProvisionID   { return ProvisionID{ProvisionGroup, g.Name} }
func (p *Provider) ProvisionID() ProvisionID    { return ProvisionID{ProvisionProvider, p.Name} }
func (t *Target) ProvisionID() ProvisionID      { return ProvisionID{ProvisionTarget, t.Name} }
func (k *KMSKey) ProvisionID() ProvisionID      { return ProvisionID{ProvisionKMSKey, k.Name} }

// Since returns the lowest cluster version at which items of this kind can be provisioned.
func (k ProvisionKind) Since() txn.Version {
	if k == ProvisionKMSKey {
		return txn.Version9
	}
	if k == ProvisionTarget || k == ProvisionDocument {
		return txn.Version8
	}
	return txn.Version7
}

func CodeRevision(revision *uint64) func(*codec.Coder) {
	return func(c *codec.Coder) {
		if c.Uint(revision); *revision == 0 {
			c.Fail("provisioning revision 0")
		}
	}
}
