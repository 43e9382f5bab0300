package catalog

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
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
	ProvisionPolicy                 = ProvisionKind(itemPolicy)
	ProvisionGroup                  = ProvisionKind(itemGroup)
	ProvisionProvider               = ProvisionKind(itemProvider)
)

// ProvisionID identifies an item. The name of a user or a key is its ID.
type ProvisionID struct {
	Kind ProvisionKind
	Name string
}

func (id ProvisionID) recordKey() []byte {
	return append([]byte{rowProvision, byte(id.Kind)}, id.Name...)
}

// ProvisionItem is a *BucketSettings, *AccessKey, *User, *UserLimit, *NamedPolicy, *UserGroup or *Provider.
type ProvisionItem interface {
	code(*codec.Coder)
	provisionID() ProvisionID
}

func (b *BucketSettings) provisionID() ProvisionID { return ProvisionID{ProvisionBucket, b.Name} }
func (k *AccessKey) provisionID() ProvisionID      { return ProvisionID{ProvisionKey, k.ID} }
func (u *User) provisionID() ProvisionID           { return ProvisionID{ProvisionUser, u.ID} }
func (p *NamedPolicy) provisionID() ProvisionID    { return ProvisionID{ProvisionPolicy, p.Name} }
func (g *UserGroup) provisionID() ProvisionID      { return ProvisionID{ProvisionGroup, g.Name} }
func (p *Provider) provisionID() ProvisionID       { return ProvisionID{ProvisionProvider, p.Name} }

// empty returns an item to decode into, and the key of its row. It returns nil for an unknown kind.
func (id ProvisionID) empty() (ProvisionItem, []byte) {
	switch id.Kind {
	case ProvisionBucket:
		return &BucketSettings{}, bucketKey(id.Name)
	case ProvisionKey:
		return &AccessKey{}, accessKeyKey(id.Name)
	case ProvisionUser:
		return &User{}, userKey(id.Name)
	case ProvisionQuota:
		return &UserLimit{User: id.Name}, quotaKey(id.Name)
	case ProvisionPolicy:
		return &NamedPolicy{}, itemKey(itemPolicy, id.Name)
	case ProvisionGroup:
		return &UserGroup{}, itemKey(itemGroup, id.Name)
	case ProvisionProvider:
		return &Provider{}, itemKey(itemProvider, id.Name)
	}
	return nil, nil
}

// BucketSettings is a bucket with the settings that provisioning reads or writes.
type BucketSettings struct {
	Bucket
	Policy, CORS, Ownership, PublicAccess []byte // nil if not set
}

type namedSetting struct {
	name     Setting
	document *[]byte
}

func (b *BucketSettings) settings() []namedSetting {
	return []namedSetting{{SettingPolicy, &b.Policy}, {SettingCORS, &b.CORS}, {SettingOwnership, &b.Ownership}, {SettingPublicAccess, &b.PublicAccess}}
}

func (b *BucketSettings) code(c *codec.Coder) {
	b.codeBare(c)
	for _, s := range b.settings() {
		codeSetting(s.document)(c)
	}
	b.codeTail(c)
}

// Provisioned is an item with its provisioning record. The record outlives the item, so that a
// restart does not create a deleted item again.
type Provisioned struct {
	Revision uint64        // the highest that was applied to the item; 0 without a record
	Item     ProvisionItem // nil if it does not exist
}

func codeRevision(revision *uint64) func(*codec.Coder) {
	return func(c *codec.Coder) {
		if c.Uint(revision); *revision == 0 {
			c.Fail("provisioning revision 0")
		}
	}
}

func (p Provisioned) digest() ([16]byte, error) {
	return digest16(func(c *codec.Coder) {
		if c.Uint(&p.Revision); p.Item != nil {
			p.Item.code(c)
		}
	})
}

func getProvisioned(rows pebble.Reader, id ProvisionID) (p Provisioned, err error) {
	it, key := id.empty()
	if it == nil {
		return p, ErrInvalid
	}
	code := it.code
	if b, ok := it.(*BucketSettings); ok {
		code = b.Bucket.code
		for _, s := range b.settings() {
			if _, err := getRow(rows, settingKey(id.Name, s.name), codeSetting(s.document)); err != nil {
				return p, err
			}
		}
	}
	limit, isLimit := it.(*UserLimit)
	if isLimit {
		code = limit.decodeRow
	}
	found, err := getRow(rows, key, code)
	if found || isLimit { // no row means no limit
		p.Item = it
	}
	_, err2 := getRow(rows, id.recordKey(), codeRevision(&p.Revision))
	return p, errors.Join(err, err2)
}

// provision writes an item and its record, if both are still as the caller saw them. The
// revision of a record never falls.
type provision struct {
	Request  layout.RequestID
	Was      [16]byte // digest of the item and its record
	Revision uint64
	Item     ProvisionItem
}

func (*provision) kind() commandKind { return kindProvision }
func (x *provision) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Was[:])
	codeRevision(&x.Revision)(c)
	var id ProvisionID
	if x.Item != nil {
		id = x.Item.provisionID()
	}
	if c.Byte((*uint8)(&id.Kind)); c.Decoding {
		x.Item, _ = id.empty()
	}
	if x.Item == nil {
		c.Fail("provisioning kind %#x is unknown", id.Kind)
		return
	}
	x.Item.code(c)
}

func (x *provision) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		id := x.Item.provisionID()
		old, err := getProvisioned(m.batch, id)
		if err != nil {
			return Result{}, err
		}
		if is, err := old.digest(); err != nil || is != x.Was {
			return refuse(ErrAccessChanged), err
		}
		if r, err := x.put(m, old.Item); refused(r, err) {
			return r, err
		}
		return Result{}, m.put(id.recordKey(), codeRevision(new(max(old.Revision, x.Revision))))
	})
}

// put writes the item. A refusal writes nothing.
func (x *provision) put(m *Machine, old ProvisionItem) (Result, error) {
	switch it := x.Item.(type) {
	case *BucketSettings:
		was, _ := old.(*BucketSettings)
		return m.putBucketSettings(was, it)
	case *User:
		return m.putUser(*it, x.Request)
	case *UserLimit:
		return m.putUserQuota(it.User, it.Quota)
	case *AccessKey:
		if it.User == RootUser && it.ID != "" && old == nil {
			if err := m.registerRoot(it.Created); err != nil {
				return Result{}, err
			}
		}
		return m.putKey(*it)
	}
	return m.putItem(x.Item.(item))
}

// putBucketSettings creates a bucket if old is nil, and replaces its settings.
func (m *Machine) putBucketSettings(old, b *BucketSettings) (Result, error) {
	if old == nil {
		if _, found, err := getUser(m.batch, b.Owner); err != nil || !found {
			return refuseAbout(ErrUserNotFound, b.Owner), err
		}
		if r, err := (&createBucket{Bucket: b.Bucket}).create(m); refused(r, err) {
			return r, err
		}
	} else if old.Owner != b.Owner {
		return refuse(ErrInvalid), nil
	} else if r, err := m.provisionVersioning(&b.Bucket); refused(r, err) {
		return r, err
	}
	var err error
	for _, s := range b.settings() {
		if key := settingKey(b.Name, s.name); len(*s.document) == 0 {
			err = errors.Join(err, m.delete(key))
		} else {
			err = errors.Join(err, m.put(key, codeSetting(s.document)))
		}
	}
	return Result{}, err
}

// provisionVersioning gives an existing bucket the settings that are stored in its own row.
func (m *Machine) provisionVersioning(want *Bucket) (Result, error) {
	b, r, err := m.openBucket(want.Name)
	if refused(r, err) {
		return r, err
	}
	change := BucketChange{Versioning: want.Versioning, EnableLock: want.ObjectLock, Quota: &want.Quota}
	if want.DefaultRetention != b.DefaultRetention {
		change.DefaultRetention = &want.DefaultRetention
	}
	return b.configure(change)
}

// provisionRecord checks a row of kind rowProvision. Its item may have been deleted.
func (k *rowCheck) provisionRecord(key, value []byte) error {
	if len(key) < 2 {
		return codec.ErrMalformed
	}
	if it, _ := (ProvisionID{Kind: ProvisionKind(key[0])}).empty(); it == nil {
		return codec.ErrMalformed
	}
	return codec.Decode(value, codeRevision(new(uint64)))
}

// Provisioned reads items and their provisioning records from one snapshot.
func (r *Catalog) Provisioned(ctx context.Context, ids ...ProvisionID) (map[ProvisionID]Provisioned, error) {
	return query(ctx, r, func(rows pebble.Reader) (all map[ProvisionID]Provisioned, err error) {
		all = map[ProvisionID]Provisioned{}
		for _, id := range ids {
			if all[id], err = getProvisioned(rows, id); err != nil {
				return nil, err
			}
		}
		return all, nil
	})
}

// Provision creates or replaces an item, and raises its record to the revision, in one step. It
// returns ErrAccessChanged if the item or its record no longer equals was.
func (r *Catalog) Provision(ctx context.Context, was Provisioned, revision uint64, it ProvisionItem) error {
	digest, err := was.digest()
	if err != nil {
		return err
	}
	return r.doAbout(ctx, &provision{Request: layout.NewRequestID(), Was: digest, Revision: revision, Item: it})
}
