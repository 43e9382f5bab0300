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

// The values of VersioningState are stored and must not change. A bucket never returns to Unversioned.
const (
	Unversioned VersioningState = iota
	VersioningEnabled
	VersioningSuspended // existing versions remain; a write replaces the version with the ID "null"
)

// Quota limits the usage of a bucket or a user. Zero means no limit.
type Quota struct{ Bytes, Objects int64 }

// MaxQuota is the highest limit that a Quota can have.
const MaxQuota = 1 << 60

func (q *Quota) Code(c *codec.Coder) {
	codec.Uint(c, &q.Bytes, MaxQuota)
	codec.Uint(c, &q.Objects, MaxQuota)
}

// KeepLimit is a special value for Bytes or Objects in a request to change a Quota. It leaves that limit
// unchanged, so that concurrent changes of the two limits do not undo each other.
const KeepLimit = -1

// codeChange encodes or decodes a Quota whose fields may be KeepLimit.
func (q *Quota) codeChange(c *codec.Coder) {
	for _, limit := range []*int64{&q.Bytes, &q.Objects} {
		n := *limit - KeepLimit
		if codec.Uint(c, &n, MaxQuota-KeepLimit); c.Decoding {
			*limit = n + KeepLimit
		}
	}
}

// with returns q with its limits replaced by the given ones. Where a given limit is KeepLimit, the limit from q is
// kept.
func (q Quota) with(change Quota) Quota {
	if change.Bytes != KeepLimit {
		q.Bytes = change.Bytes
	}
	if change.Objects != KeepLimit {
		q.Objects = change.Objects
	}
	return q
}

// BucketChange is a request to change the bucket settings that the state machine enforces. A field with the zero
// value leaves its setting unchanged.
type BucketChange struct {
	Bucket           string
	Versioning       VersioningState
	EnableLock       bool              // enables object lock permanently; versioning must be enabled already or by this change
	DefaultRetention *DefaultRetention // needs object lock; an empty value removes the default
	Quota            *Quota            // may contain KeepLimit
}

// ConfigureBucket is the command for a BucketChange.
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

// Configure applies a change and stores the bucket. If it refuses the change, it writes nothing.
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

// ConfigureBucket atomically changes the versioning state, object lock settings or quota of a bucket.
func (r *Catalog) ConfigureBucket(ctx context.Context, change BucketChange) error {
	err := r.db.Do(ctx, &ConfigureBucket{layout.NewRequestID(), change})
	if err == nil {
		// Wait until this node has applied the change, so that the client's next request does not find the old
		// settings in the cache. An error is ignored, because the change is already committed.
		_ = r.db.Replica.Sync(ctx)
	}
	return err
}
