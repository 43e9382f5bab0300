package catalog

import (
	"cmp"
	"context"

	"github.com/partstore/partstore/internal/layout"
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

func (q *Quota) code(c *codec.Coder) {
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

type configureBucket struct {
	Request layout.RequestID
	BucketChange
}

func (*configureBucket) kind() commandKind { return kindConfigureBucket }
func (x *configureBucket) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	codec.Uint(c, &x.Versioning, VersioningSuspended)
	c.Bool(&x.EnableLock)
	codePointer(c, &x.DefaultRetention, (*DefaultRetention).code)
	codePointer(c, &x.Quota, (*Quota).codeChange)
}

// codePointer codes a value that may be absent.
func codePointer[T any](c *codec.Coder, v **T, code func(*T, *codec.Coder)) {
	present := *v != nil
	if c.Bool(&present); !present {
		return
	}
	if c.Decoding {
		*v = new(T)
	}
	code(*v, c)
}

// codeEnd codes a value at the end of a row or command. The zero value takes no byte.
func codeEnd[T comparable](c *codec.Coder, v *T, code func(*T, *codec.Coder)) {
	var zero T
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && *v == zero {
		return
	}
	if code(v, c); *v == zero {
		c.Fail("an optional value is present and empty")
	}
}

// codeFlag8 codes a flag that came with Version8.
func codeFlag8(flag *bool, c *codec.Coder) {
	needs(c, Version8)
	c.Bool(flag)
}

func (x *configureBucket) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		b, r, err := m.openBucket(x.Bucket)
		if refused(r, err) {
			return r, err
		}
		return b.configure(x.BucketChange)
	})
}

// configure applies a change and writes the bucket's rows. A refusal writes nothing.
func (b *bucketState) configure(change BucketChange) (Result, error) {
	next := b.Bucket
	next.Versioning = cmp.Or(change.Versioning, b.Versioning)
	next.ObjectLock = b.ObjectLock || change.EnableLock
	switch {
	case b.Closed() != nil && next.Versioning != b.Versioning:
		return refuse(b.Closed()), nil
	case next.ObjectLock && next.Versioning != VersioningEnabled:
		return refuse(ErrBucketState), nil
	case change.DefaultRetention != nil && !next.ObjectLock:
		return refuse(ErrLockNotEnabled), nil
	}
	if change.DefaultRetention != nil {
		next.DefaultRetention = *change.DefaultRetention
	}
	if change.Quota != nil {
		next.Quota = b.Quota.with(*change.Quota)
	}
	if b.Versioning == Unversioned && next.Versioning != Unversioned {
		b.beginVersions()
	}
	b.Bucket = next
	return Result{}, b.saveBucket()
}

// ConfigureBucket changes the versioning state, object lock settings or quota of a bucket, all or nothing.
func (r *Catalog) ConfigureBucket(ctx context.Context, change BucketChange) error {
	err := r.do(ctx, &configureBucket{layout.NewRequestID(), change})
	if err == nil {
		// The client's next request to this node must not find the old bucket in the cache.
		// The change is made even if the wait fails.
		_ = r.replica.Sync(ctx)
	}
	return err
}
