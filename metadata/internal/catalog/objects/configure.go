package objects

import (
	"cmp"
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// VersioningState says whether a bucket keeps the versions that writes and deletes replace.
type VersioningState uint8

// The values are part of the formats. A bucket never returns to Unversioned.
const (
	Unversioned VersioningState = iota
	VersioningEnabled
	VersioningSuspended // existing versions stay; a write replaces the null version
)

// Quota limits the usage of a bucket or a user. Zero means no limit.
type Quota struct{ Bytes, Objects int64 }

// MaxQuota is the highest limit that a Quota can have.
const MaxQuota = 1 << 60

func (q *Quota) Code(c *codec.Coder) {
	codec.Uint(c, &q.Bytes, MaxQuota)
	codec.Uint(c, &q.Objects, MaxQuota)
}

// KeepLimit in a change of a Quota leaves that limit as it is, so that concurrent changes of
// different limits do not undo each other.
const KeepLimit = -1

// codeChange codes a Quota that may contain KeepLimit.
func (q *Quota) codeChange(c *codec.Coder) {
	for _, limit := range []*int64{&q.Bytes, &q.Objects} {
		n := *limit - KeepLimit
		if codec.Uint(c, &n, MaxQuota-KeepLimit); c.Decoding {
			*limit = n + KeepLimit
		}
	}
}

// with returns q after a change.
func (q Quota) with(change Quota) Quota {
	if change.Bytes != KeepLimit {
		q.Bytes = change.Bytes
	}
	if change.Objects != KeepLimit {
		q.Objects = change.Objects
	}
	return q
}

// BucketChange changes the settings that the state machine enforces. Zero fields keep their values.
type BucketChange struct {
	Bucket           string
	Versioning       VersioningState
	EnableLock       bool              // permanent; needs versioning enabled, before or by this change
	DefaultRetention *DefaultRetention // needs object lock; an empty one removes the default
	Quota            *Quota            // may contain KeepLimit
}

type ConfigureBucket struct {
	Request layout.RequestID
	BucketChange
}

func (*ConfigureBucket) CommandKind() txn.Kind { return txn.KindConfigureBucket }
func (x *ConfigureBucket) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	codec.Uint(c, &x.Versioning, VersioningSuspended)
	c.Bool(&x.EnableLock)
	txn.CodePointer(c, &x.DefaultRetention, (*DefaultRetention).Code)
	txn.CodePointer(c, &x.Quota, (*Quota).codeChange)
}

func (x *ConfigureBucket) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		b, r, err := m.OpenBucket(x.Bucket)
		if access.Refused(r, err) {
			return r, err
		}
		return b.Configure(x.BucketChange)
	})
}

// Configure applies a change and writes the bucket's rows. A refusal writes nothing.
func (b *BucketState) Configure(change BucketChange) (txn.Result, error) {
	next := b.Bucket
	next.Versioning = cmp.Or(change.Versioning, b.Versioning)
	next.ObjectLock = b.ObjectLock || change.EnableLock
	switch {
	case b.Closed() != nil && next.Versioning != b.Versioning:
		return txn.Refuse(b.Closed()), nil
	case next.ObjectLock && next.Versioning != VersioningEnabled:
		return txn.Refuse(txn.ErrBucketState), nil
	case change.DefaultRetention != nil && !next.ObjectLock:
		return txn.Refuse(txn.ErrLockNotEnabled), nil
	}
	if change.DefaultRetention != nil {
		next.DefaultRetention = *change.DefaultRetention
	}
	if change.Quota != nil {
		next.Quota = b.Quota.with(*change.Quota)
	}
	if b.Versioning == Unversioned && next.Versioning != Unversioned {
		b.BeginVersions()
	}
	b.Bucket = next
	return txn.Result{}, b.SaveBucket()
}

// ConfigureBucket changes the versioning state, object lock settings or quota of a bucket, all or nothing.
func (r *Catalog) ConfigureBucket(ctx context.Context, change BucketChange) error {
	err := r.db.Do(ctx, &ConfigureBucket{layout.NewRequestID(), change})
	if err == nil {
		// The client's next request to this node must not find the old bucket in the cache.
		// The change is made even if the wait fails.
		_ = r.db.Replica.Sync(ctx)
	}
	return err
}
