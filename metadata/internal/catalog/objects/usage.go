package objects

import (
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Below these amounts, old versions and delete markers are not worth an operator's attention.
const (
	manyVersions     = 10_000
	manyVersionBytes = 1 << 30
)

// MostlyNoncurrent reports whether there are many noncurrent versions, and they outweigh the
// current ones in number or in size.
func (u Usage) MostlyNoncurrent() bool {
	return u.NoncurrentObjects > max(u.Objects, manyVersions) || u.NoncurrentBytes > max(u.Bytes, manyVersionBytes)
}

// MostlyMarkers reports whether there are many delete markers, and they outnumber all versions.
func (u Usage) MostlyMarkers() bool {
	return u.DeleteMarkers > max(u.Objects+u.NoncurrentObjects, manyVersions)
}

// NoncurrentBucket is a bucket that consists mostly of noncurrent versions or delete markers.
type NoncurrentBucket struct {
	Name      string
	Usage     Usage
	Lifecycle []byte // its rules; nil if it has none
}

// LocalNoncurrentBuckets returns all such buckets by name. It reads this node's rows, which may lag.
func (r *Catalog) LocalNoncurrentBuckets() (buckets []NoncurrentBucket, err error) {
	err = r.db.AsTheyAre(func(rows pebble.Reader) error {
		return txn.Scan(rows, []byte{txn.RowUsage}, func(key, value []byte) error {
			var u UsageRow
			if err := codec.Decode(value, u.Code); err != nil || !u.MostlyNoncurrent() && !u.MostlyMarkers() {
				return err
			}
			b := NoncurrentBucket{Name: string(key[1:]), Usage: u.Usage}
			_, err := txn.GetRow(rows, SettingKey(b.Name, SettingLifecycle), CodeSetting(&b.Lifecycle))
			buckets = append(buckets, b)
			return err
		})
	})
	return buckets, err
}

// Usage is how much there is in a bucket.
type Usage struct {
	Objects int64 // current versions, without delete markers
	Bytes   int64

	NoncurrentObjects int64 // without delete markers
	NoncurrentBytes   int64
	DeleteMarkers     int64 // current and noncurrent
	UploadBytes       int64 // in the parts of open uploads

	// These count only uploads that were opened at Version8, including the hidden ones of a replica.
	Uploads     int64
	UploadParts int64
}

func (u Usage) Plus(d Usage) Usage {
	return Usage{
		u.Objects + d.Objects, u.Bytes + d.Bytes, u.NoncurrentObjects + d.NoncurrentObjects,
		u.NoncurrentBytes + d.NoncurrentBytes, u.DeleteMarkers + d.DeleteMarkers, u.UploadBytes + d.UploadBytes,
		u.Uploads + d.Uploads, u.UploadParts + d.UploadParts,
	}
}

func (u Usage) Minus(d Usage) Usage {
	return u.Plus(Usage{-d.Objects, -d.Bytes, -d.NoncurrentObjects, -d.NoncurrentBytes, -d.DeleteMarkers, -d.UploadBytes, -d.Uploads, -d.UploadParts})
}

// UsageRow holds what changes with every write to a bucket.
type UsageRow struct {
	Usage

	// Seq is zero until the bucket is versioned or has a feed, and the rest until it is versioned.
	Seq     uint64    // the number of the last change
	Stamp   time.Time // the time of the last change, in whole milliseconds
	Base    uint64    // versions up to this number have no usable stamp
	Horizon time.Time // the earliest time that can be restored exactly
}

func UsageKey(bucket string) []byte { return txn.RowKey(txn.RowUsage, []byte(bucket)) }

func (u *UsageRow) hasTail() bool {
	return u.Seq != 0 || u.Usage != Usage{Objects: u.Objects, Bytes: u.Bytes}
}

func (u *UsageRow) Code(c *codec.Coder) {
	c.Size(&u.Objects)
	c.Size(&u.Bytes)
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && !u.hasTail() {
		return
	}
	c.Size(&u.NoncurrentObjects)
	c.Size(&u.NoncurrentBytes)
	c.Size(&u.DeleteMarkers)
	c.Size(&u.UploadBytes)
	if c.Uint(&u.Seq); u.Seq != 0 {
		c.Time(&u.Stamp)
		c.Uint(&u.Base)
		c.Time(&u.Horizon)
	}
	if c.Decoding && len(c.Buf) > 0 || !c.Decoding && u.Uploads != 0 {
		c.Size(&u.Uploads)
		if c.Size(&u.UploadParts); u.Uploads == 0 {
			c.Fail("the usage counts no uploads")
		}
	}
	if !u.hasTail() {
		c.Fail("the usage has an empty tail")
	}
}

// BucketState is a bucket's settings and counters during one command. A command opens each bucket
// once, makes all its checks, writes, and then calls Save.
type BucketState struct {
	Bucket
	UsageRow

	M       *Machine
	saved   UsageRow // what the row holds
	Stamped bool     // the command has taken its stamp
}

// OpenBucket reads the state of a bucket, or refuses with ErrBucketNotFound.
func (m *Machine) OpenBucket(name string) (*BucketState, txn.Result, error) {
	b := &BucketState{M: m}
	if found, err := m.Get(txn.BucketKey(name), b.Bucket.Code); err != nil || !found {
		return nil, txn.Refuse(txn.ErrBucketNotFound), err
	}
	_, err := m.Get(UsageKey(name), b.UsageRow.Code) // no row: nothing was ever in it
	b.saved = b.UsageRow
	return b, txn.Result{}, err
}

// writableBucket is AvailableBucket for a command that changes objects.
func (m *Machine) writableBucket(name string) (*BucketState, txn.Result, error) {
	b, r, err := m.AvailableBucket(name)
	if !access.Refused(r, err) && b.ReadOnly() != nil {
		return nil, txn.Refuse(b.ReadOnly()), nil
	}
	return b, r, err
}

// AvailableBucket is OpenBucket for a command that must wait for the end of a restore, or of a migration's index.
func (m *Machine) AvailableBucket(name string) (*BucketState, txn.Result, error) {
	b, r, err := m.OpenBucket(name)
	if !access.Refused(r, err) && b.Closed() != nil {
		return nil, txn.Refuse(b.Closed()), nil
	}
	return b, r, err
}

// use changes the counters.
func (b *BucketState) use(delta Usage) { b.Usage = b.Plus(delta) }

// Save writes the counters if they have changed. Every change of usage passes through it.
func (b *BucketState) Save() error {
	if b.UsageRow == b.saved {
		return nil
	}
	net := b.Minus(b.saved.Usage).Charge()
	b.saved = b.UsageRow
	return errors.Join(b.M.ChargeOwner(b.Owner, net), b.M.Put(UsageKey(b.Name), b.UsageRow.Code)) // ChargeOwner may read the old row
}

// SaveBucket is Save for a command that has also changed the bucket's settings.
func (b *BucketState) SaveBucket() error {
	return errors.Join(b.M.Put(txn.BucketKey(b.Name), b.Bucket.Code), b.Save())
}

// Usage returns how much a bucket holds.
func (r *Catalog) Usage(ctx context.Context, bucket string) (Usage, error) {
	var u UsageRow
	err := r.readBucketRow(ctx, bucket, UsageKey(bucket), u.Code) // no row: nothing was ever in it
	return u.Usage, err
}

// Usages returns how much each bucket holds that ever held something.
func (r *Catalog) Usages(ctx context.Context) (all map[string]Usage, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		all = map[string]Usage{}
		return txn.Scan(rows, []byte{txn.RowUsage}, func(key, v []byte) error {
			var u UsageRow
			err := codec.Decode(v, u.Code)
			all[string(key[1:])] = u.Usage
			return err
		})
	})
	return all, err
}
