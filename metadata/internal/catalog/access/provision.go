package access

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ProvisionKind is the kind of item that a provisioning record is about.
type ProvisionKind uint8

// The kinds. The values are part of the formats.
const (
	ProvisionBucket   ProvisionKind = 'b'
	ProvisionKey      ProvisionKind = 'k'
	ProvisionUser     ProvisionKind = 'u' // also a role
	ProvisionQuota    ProvisionKind = 'q' // of a user
	ProvisionPolicy                 = ProvisionKind(ItemPolicy)
	ProvisionGroup                  = ProvisionKind(ItemGroup)
	ProvisionProvider               = ProvisionKind(ItemProvider)

	// These need Version8.
	ProvisionTarget                 = ProvisionKind(ItemTarget)
	ProvisionDocument ProvisionKind = 'd' // one setting of a bucket
)

// ProvisionID identifies an item. The name of a user or a key is its ID.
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

// Since returns the cluster version that provisioning items of this kind needs.
func (k ProvisionKind) Since() txn.Version {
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
