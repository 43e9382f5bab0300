package objects

import (
	"strings"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Provisioning creates or updates buckets, users and similar items so that they match a configuration document
// that an operator has written. Each item is stored in a row, a key-value pair in the registry's Pebble database.

// A ProvisionItem is something that provisioning can create or update. It is a *BucketSettings, *UserLimit or
// *BucketDocument, or a pointer to an AccessKey, User, NamedPolicy, UserGroup, Provider or Target of package
// access.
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
	case access.ProvisionTarget:
		return &access.Target{}, access.ItemKey(access.ItemTarget, id.Name)
	case access.ProvisionKMSKey:
		return &access.KMSKey{}, access.ItemKey(access.ItemKMSKey, id.Name)
	case access.ProvisionDocument:
		bucket, setting, _ := strings.Cut(id.Name, "/")
		return &BucketDocument{Bucket: bucket, Setting: Setting(setting)}, SettingKey(bucket, Setting(setting))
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

// MaxSubscriptions limits the subscriptions in a bucket's notification or replication setting. A Subscription
// holds the setting's rules for one target, such as a webhook or a remote bucket.
const MaxSubscriptions = 16

// CodeSubscriptions encodes or decodes the subscriptions in a command.
func CodeSubscriptions(c *codec.Coder, list *[]Subscription) {
	codec.List(c, list, MaxSubscriptions, func(s *Subscription, c *codec.Coder) {
		c.String(&s.Target, txn.MaxNameSize)
		CodeSetting(&s.Rules)(c)
	})
}

// BucketDocument is one setting of a bucket, such as its lifecycle rules. It is provisioned as a separate item,
// unlike the settings in BucketSettings. Document is the stored value of the setting.
type BucketDocument struct {
	Bucket   string
	Setting  Setting
	Document []byte // nil if not set

	// ChangeNumber is the value that the bucket's counter of object changes had when the item was read. It is not
	// encoded.
	ChangeNumber uint64

	// The following two fields are used only when provisioning writes the setting. They are empty in a
	// BucketDocument that was read from the registry.
	Owner         string         // the write is refused unless the bucket has this owner
	Subscriptions []Subscription // only for a notification or replication setting
}

func (d *BucketDocument) ProvisionID() access.ProvisionID {
	return access.ProvisionID{Kind: access.ProvisionDocument, Name: d.Bucket + "/" + string(d.Setting)}
}

func (d *BucketDocument) Code(c *codec.Coder) {
	c.String(&d.Bucket, txn.MaxNameSize)
	c.String((*string)(&d.Setting), txn.MaxNameSize)
	CodeSetting(&d.Document)(c)
	NeedsForSetting(c, d.Setting, d.Document)
	c.String(&d.Owner, txn.MaxNameSize)
	CodeSubscriptions(c, &d.Subscriptions)
}
