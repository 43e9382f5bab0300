package catalog

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Provisioned is an item, such as a bucket, user or key, together with its provisioning record.
//
// Provisioning creates items from a document that nodes apply when they start. The document has a revision number,
// and an item's record stores the highest revision that was applied to the item. The record remains when the item
// is deleted, so that a restart does not create the item again.
type Provisioned struct {
	Revision uint64                // the highest revision that was applied to the item; 0 if it has no record
	Item     objects.ProvisionItem // nil if the item does not exist
}

func (p Provisioned) digest() ([16]byte, error) {
	return txn.Digest16(func(c *codec.Coder) {
		if c.Uint(&p.Revision); p.Item != nil {
			p.Item.Code(c)
		}
	})
}

func getProvisioned(rows pebble.Reader, id access.ProvisionID) (p Provisioned, err error) {
	it, key := objects.EmptyItem(id)
	if it == nil {
		return p, txn.ErrInvalid
	}
	code := it.Code
	if b, ok := it.(*objects.BucketSettings); ok {
		code = b.Bucket.Code
		for _, s := range b.Settings() {
			if _, err := txn.GetRow(rows, objects.SettingKey(id.Name, s.Name), objects.CodeSetting(s.Document)); err != nil {
				return p, err
			}
		}
	}
	limit, isLimit := it.(*objects.UserLimit)
	if isLimit {
		code = limit.DecodeRow
	}
	document, isDocument := it.(*objects.BucketDocument)
	if isDocument {
		var usage objects.UsageRow
		if _, err := txn.GetRow(rows, objects.UsageKey(document.Bucket), usage.Code); err != nil {
			return p, err
		}
		code, document.ChangeNumber = objects.CodeSetting(&document.Document), usage.Seq
	}
	found, err := txn.GetRow(rows, key, code)
	// a user's quota and a bucket's setting count as existing even without a row; the quota is then unlimited, and
	// the setting empty
	if found || isLimit || isDocument {
		p.Item = it
	}
	_, err2 := txn.GetRow(rows, id.RecordKey(), access.CodeRevision(&p.Revision))
	return p, errors.Join(err, err2)
}

// provision is the command that writes an item and its record, if neither has changed since the caller read them.
// The revision in a record never decreases. If Revision is 0, the command writes only the item; that needs cluster
// version 8.
type provision struct {
	Request  layout.RequestID
	Was      [16]byte // the digest of the item and its record as the caller read them
	Revision uint64
	Item     objects.ProvisionItem
}

func (*provision) CommandKind() txn.Kind { return txn.KindProvision }
func (x *provision) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Was[:])
	if c.Uint(&x.Revision); x.Revision == 0 {
		txn.Needs(c, txn.Version8)
	}
	var id access.ProvisionID
	if x.Item != nil {
		id = x.Item.ProvisionID()
	}
	if c.Byte((*uint8)(&id.Kind)); c.Decoding {
		x.Item, _ = objects.EmptyItem(id)
	}
	if x.Item == nil {
		c.Fail("provisioning kind %#x is unknown", id.Kind)
		return
	}
	txn.Needs(c, id.Kind.Since())
	x.Item.Code(c)
}

func (x *provision) Apply(m *Machine) (txn.Result, error) {
	id := x.Item.ProvisionID()
	return m.OnceSince(id.Kind.Since(), x.Request, func() (txn.Result, error) {
		old, err := getProvisioned(m.Batch, id)
		if err != nil {
			return txn.Result{}, err
		}
		if is, err := old.digest(); err != nil || is != x.Was {
			return txn.Refuse(txn.ErrAccessChanged), err
		}
		if r, err := x.put(m, old.Item); access.Refused(r, err) || x.Revision == 0 {
			return r, err
		}
		return txn.Result{}, m.Put(id.RecordKey(), access.CodeRevision(new(max(old.Revision, x.Revision))))
	})
}

// put writes the item. If it refuses the item, it writes nothing.
func (x *provision) put(m *Machine, old objects.ProvisionItem) (txn.Result, error) {
	switch it := x.Item.(type) {
	case *objects.BucketSettings:
		was, _ := old.(*objects.BucketSettings)
		return m.putBucketSettings(was, it)
	case *objects.BucketDocument:
		return feeds.PutDocument(m.Machine, it)
	case *access.User:
		return m.PutUser(*it, x.Request)
	case *objects.UserLimit:
		return m.PutUserQuota(it.User, it.Quota)
	case *access.AccessKey:
		if it.User == access.RootUser && it.ID != "" && old == nil {
			if err := m.RegisterRoot(it.Created); err != nil {
				return txn.Result{}, err
			}
		}
		return m.PutKey(*it)
	}
	return m.PutItem(x.Item.(access.Item))
}

// putBucketSettings replaces the settings of a bucket. If old is nil, it creates the bucket first.
func (m *Machine) putBucketSettings(old, b *objects.BucketSettings) (txn.Result, error) {
	if old == nil {
		if _, found, err := access.GetUser(m.Batch, b.Owner); err != nil || !found {
			return access.RefuseAbout(txn.ErrUserNotFound, b.Owner), err
		}
		if r, err := (&objects.CreateBucket{Bucket: b.Bucket}).Create(m.Machine); access.Refused(r, err) {
			return r, err
		}
	} else if old.Owner != b.Owner {
		return txn.Refuse(txn.ErrInvalid), nil
	} else if r, err := m.provisionVersioning(&b.Bucket); access.Refused(r, err) {
		return r, err
	}
	var err error
	for _, s := range b.Settings() {
		if key := objects.SettingKey(b.Name, s.Name); len(*s.Document) == 0 {
			err = errors.Join(err, m.Delete(key))
		} else {
			err = errors.Join(err, m.Put(key, objects.CodeSetting(s.Document)))
		}
	}
	return txn.Result{}, err
}

// provisionVersioning sets the versioning state, object lock settings and quota of an existing bucket.
func (m *Machine) provisionVersioning(want *objects.Bucket) (txn.Result, error) {
	b, r, err := m.OpenBucket(want.Name)
	if access.Refused(r, err) {
		return r, err
	}
	change := objects.BucketChange{Versioning: want.Versioning, EnableLock: want.ObjectLock, Quota: &want.Quota}
	if want.DefaultRetention != b.DefaultRetention {
		change.DefaultRetention = &want.DefaultRetention
	}
	return b.Configure(change)
}

// Provisioned reads items and their provisioning records from one snapshot.
func (r *Catalog) Provisioned(ctx context.Context, ids ...access.ProvisionID) (map[access.ProvisionID]Provisioned, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (all map[access.ProvisionID]Provisioned, err error) {
		all = map[access.ProvisionID]Provisioned{}
		for _, id := range ids {
			if all[id], err = getProvisioned(rows, id); err != nil {
				return nil, err
			}
		}
		return all, nil
	})
}

// Provision atomically creates or replaces an item and raises the revision in its provisioning record to the given
// one. The parameter `was` holds the item and record as the caller read them. If either has changed since,
// Provision returns ErrAccessChanged.
//
// If revision is 0, Provision writes only the item and leaves the record unchanged, as a manual change of the item
// would. That needs cluster version 8.
func (r *Catalog) Provision(ctx context.Context, was Provisioned, revision uint64, it objects.ProvisionItem) error {
	digest, err := was.digest()
	if err != nil {
		return err
	}
	return access.DoAbout(ctx, r.db, &provision{Request: layout.NewRequestID(), Was: digest, Revision: revision, Item: it})
}
