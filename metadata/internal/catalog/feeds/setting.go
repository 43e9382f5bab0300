package feeds

import (
	"context"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ChangeSetting is the command that stores the document of a bucket setting, such as a policy or a notification
// configuration. An empty Document removes the setting. The first byte of a document identifies its format, and
// newer formats need a higher cluster version.
//
// The command is in this package because the notification and replication settings define feed consumers. A
// consumer delivers the bucket's change feed to one target.
type ChangeSetting struct {
	Request  layout.RequestID
	Bucket   string
	Setting  objects.Setting
	Document []byte
}

func (*ChangeSetting) CommandKind() txn.Kind { return txn.KindChangeSetting }
func (x *ChangeSetting) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	c.String((*string)(&x.Setting), txn.MaxNameSize)
	objects.CodeSetting(&x.Document)(c)
	if len(x.Document) > 0 && x.Document[0] == objects.LaterForm {
		txn.Needs(c, txn.Version2)
	}
	if len(x.Document) > 0 && (x.Document[0] == objects.PolicyForm || x.Document[0] == SubscriptionForm) {
		txn.Needs(c, txn.Version7)
	}
	objects.NeedsForSetting(c, x.Setting, x.Document)
}

func (x *ChangeSetting) Apply(m *objects.Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if x.Setting == "" {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		// a Subscribe without subscriptions stores the document and removes the feed consumers that the old
		// document defined
		if kind := slices.Index(SubscribedSettings[:], x.Setting); kind > 0 {
			return (&Subscribe{Bucket: x.Bucket, Kind: objects.ConsumerKind(kind), Document: x.Document}).store(m)
		}
		if found, err := m.Has(txn.BucketKey(x.Bucket)); err != nil || !found {
			return txn.Refuse(txn.ErrBucketNotFound), err
		}
		return txn.Result{}, m.PutSetting(x.Bucket, x.Setting, x.Document)
	})
}

// ChangeSetting stores the document of a bucket setting, or removes the setting if the document is empty. For the
// notification and replication settings, it also removes the consumers that deliver the bucket's change feed. Use
// Subscribe to store those settings together with their consumers.
func (r *Catalog) ChangeSetting(ctx context.Context, bucket string, s objects.Setting, document []byte) error {
	return r.db.Do(ctx, &ChangeSetting{Request: layout.NewRequestID(), Bucket: bucket, Setting: s, Document: document})
}

// PutDocument stores a bucket setting that comes from a provisioning file. Such a file declares the buckets and
// users that the cluster should have. If the setting defines feed consumers, PutDocument stores those too. It
// writes nothing if it rejects the document.
func PutDocument(m *objects.Machine, d *objects.BucketDocument) (txn.Result, error) {
	var b objects.Bucket
	if found, err := m.Get(txn.BucketKey(d.Bucket), b.Code); err != nil || !found || b.Owner != d.Owner {
		return txn.Refuse(txn.ErrBucketNotFound), err
	}
	if kind := slices.Index(SubscribedSettings[:], d.Setting); kind > 0 {
		return (&Subscribe{Bucket: d.Bucket, Kind: objects.ConsumerKind(kind), Document: d.Document, Subscriptions: d.Subscriptions}).store(m)
	}
	if d.Setting == "" || len(d.Subscriptions) > 0 {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	return txn.Result{}, m.PutSetting(d.Bucket, d.Setting, d.Document)
}
