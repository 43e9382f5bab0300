package objects

import (
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ProvisionItem is a *BucketSettings, *AccessKey, *User, *UserLimit, *NamedPolicy, *UserGroup or *Provider.
type ProvisionItem interface {
	Code(*codec.Coder)
	ProvisionID() access.ProvisionID
}

func (b *BucketSettings) ProvisionID() access.ProvisionID {
	return access.ProvisionID{Kind: access.ProvisionBucket, Name: b.Name}
}

// EmptyItem returns an item to decode into, and the key of its row. It returns nil for an unknown kind.
func EmptyItem(id access.ProvisionID) (ProvisionItem, []byte) {
	switch id.Kind {
	case access.ProvisionBucket:
		return &BucketSettings{}, txn.BucketKey(id.Name)
	case access.ProvisionKey:
		return &access.AccessKey{}, access.AccessKeyKey(id.Name)
	case access.ProvisionUser:
		return &access.User{}, access.UserKey(id.Name)
	case access.ProvisionQuota:
		return &UserLimit{User: id.Name}, QuotaKey(id.Name)
	case access.ProvisionPolicy:
		return &access.NamedPolicy{}, access.ItemKey(access.ItemPolicy, id.Name)
	case access.ProvisionGroup:
		return &access.UserGroup{}, access.ItemKey(access.ItemGroup, id.Name)
	case access.ProvisionProvider:
		return &access.Provider{}, access.ItemKey(access.ItemProvider, id.Name)
	}
	return nil, nil
}

// BucketSettings is a bucket with the settings that provisioning reads or writes.
type BucketSettings struct {
	Bucket
	Policy, CORS, Ownership, PublicAccess []byte // nil if not set
}

type namedSetting struct {
	Name     Setting
	Document *[]byte
}

func (b *BucketSettings) Settings() []namedSetting {
	return []namedSetting{{SettingPolicy, &b.Policy}, {SettingCORS, &b.CORS}, {SettingOwnership, &b.Ownership}, {SettingPublicAccess, &b.PublicAccess}}
}

func (b *BucketSettings) Code(c *codec.Coder) {
	b.CodeBare(c)
	for _, s := range b.Settings() {
		CodeSetting(s.Document)(c)
	}
	b.CodeTail(c)
}
