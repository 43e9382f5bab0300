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

// Each bucket has two rows (key-value pairs in Pebble): one with its settings, a Bucket, and one with its
// counters, a UsageRow. "Restore" in this file means a point-in-time restore, which returns a versioned bucket to
// an earlier state by using the modification times of its versions.

// MostlyNoncurrent and MostlyMarkers use these thresholds. Smaller amounts of noncurrent versions and delete
// markers are not worth an operator's attention.
const (
	manyVersions     = 10_000
	manyVersionBytes = 1 << 30
)

// MostlyNoncurrent reports whether there are many noncurrent versions, and they outweigh the
// current ones in number or in size.
func (u Usage) MostlyNoncurrent() bool {
	return u.NoncurrentObjects > max(u.Objects, manyVersions) || u.NoncurrentBytes > max(u.Bytes, manyVersionBytes)
}

// MostlyMarkers reports whether there are many delete markers, and they outnumber the current and noncurrent
// objects together.
func (u Usage) MostlyMarkers() bool {
	return u.DeleteMarkers > max(u.Objects+u.NoncurrentObjects, manyVersions)
}

// NoncurrentBucket is a bucket that consists mostly of noncurrent versions or delete markers.
type NoncurrentBucket struct {
	Name      string
	Usage     Usage
	Lifecycle []byte // the bucket's lifecycle rules; nil if it has none
}

// LocalNoncurrentBuckets returns every NoncurrentBucket, sorted by name. It reads this node's rows, which may lag.
func (r *Catalog) LocalNoncurrentBuckets() (buckets []NoncurrentBucket, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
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

// Usage counts the objects, versions and uploads in a bucket, and their bytes.
type Usage struct {
	Objects int64 // current versions, without delete markers
	Bytes   int64

	NoncurrentObjects int64 // without delete markers
	NoncurrentBytes   int64
	DeleteMarkers     int64 // current and noncurrent
	UploadBytes       int64 // the size of the parts of open uploads

	// These fields count open multipart uploads and their parts, but only for uploads that were opened at cluster
	// version 8 or later. They include the internal uploads with which replication fills a bucket (see
	// HiddenUpload).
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

// UsageRow holds the state of a bucket that changes with every write.
type UsageRow struct {
	Usage

	// Seq is the bucket's change number, a counter that increases with each change to its objects. A new version
	// stores the counter's value in Object.Seq.
	//
	// Seq is zero until the bucket is versioned or has a change feed. Stamp, Base and Horizon are zero until the
	// bucket is versioned. See "Versions" in DESIGN.md.
	Seq   uint64
	Stamp time.Time // the time of the last change, in whole milliseconds
	// Base is the value that Seq had when Stamp was last initialized or reset. A restore cannot rely on the
	// modification times of versions whose Object.Seq is at most Base.
	Base    uint64
	Horizon time.Time // the earliest time to which the bucket can be restored exactly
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

// BucketState holds a bucket's settings and counters while one command is applied. A command calls OpenBucket once
// for each bucket, makes all of its checks, makes its writes, and then calls Save.
type BucketState struct {
	Bucket
	UsageRow

	M       *Machine
	saved   UsageRow // the stored value of UsageRow
	Stamped bool     // UsageRow.Stamp is final for this command, so the method Tick leaves it unchanged
}

// OpenBucket reads the state of a bucket, or refuses with ErrBucketNotFound.
func (m *Machine) OpenBucket(name string) (*BucketState, txn.Result, error) {
	b := &BucketState{M: m}
	if found, err := m.Get(txn.BucketKey(name), b.Bucket.Code); err != nil || !found {
		return nil, txn.Refuse(txn.ErrBucketNotFound), err
	}
	_, err := m.Get(UsageKey(name), b.UsageRow.Code) // the row is missing if the bucket was never written to
	b.saved = b.UsageRow
	return b, txn.Result{}, err
}

// writableBucket is like AvailableBucket, but also refuses if Bucket.ReadOnly returns an error. That is the case
// if only replication may write to the bucket, or if its change feed is full.
func (m *Machine) writableBucket(name string) (*BucketState, txn.Result, error) {
	b, r, err := m.AvailableBucket(name)
	if !access.Refused(r, err) && b.ReadOnly() != nil {
		return nil, txn.Refuse(b.ReadOnly()), nil
	}
	return b, r, err
}

// AvailableBucket is like OpenBucket, but refuses while a restore or a migration has closed the bucket to clients;
// see Bucket.Closed.
func (m *Machine) AvailableBucket(name string) (*BucketState, txn.Result, error) {
	b, r, err := m.OpenBucket(name)
	if !access.Refused(r, err) && b.Closed() != nil {
		return nil, txn.Refuse(b.Closed()), nil
	}
	return b, r, err
}

// use adds delta to the bucket's usage in memory. Save writes it.
func (b *BucketState) use(delta Usage) { b.Usage = b.Plus(delta) }

// Save writes the counters if they have changed. It also adds the change to the total usage of the bucket's owner,
// so commands must not write a bucket's usage in any other way.
func (b *BucketState) Save() error {
	if b.UsageRow == b.saved {
		return nil
	}
	net := b.Minus(b.saved.Usage).Charge()
	b.saved = b.UsageRow
	// ChargeOwner must run before the Put. It may recompute the owner's total from the stored usage rows before it
	// adds net, and would count the change twice if this bucket's row were already updated.
	return errors.Join(b.M.ChargeOwner(b.Owner, net), b.M.Put(UsageKey(b.Name), b.UsageRow.Code))
}

// SaveBucket is Save for a command that has also changed the bucket's settings.
func (b *BucketState) SaveBucket() error {
	return errors.Join(b.M.Put(txn.BucketKey(b.Name), b.Bucket.Code), b.Save())
}

// Usage returns how much a bucket holds.
func (r *Catalog) Usage(ctx context.Context, bucket string) (Usage, error) {
	var u UsageRow
	err := r.readBucketRow(ctx, bucket, UsageKey(bucket), u.Code) // the row is missing if the bucket was never written to
	return u.Usage, err
}

// Usages returns the usage of all buckets, by name. It omits buckets that were never written to.
func (r *Catalog) Usages(ctx context.Context) (all map[string]Usage, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		all, err = ReadUsages(rows)
		return err
	})
	return all, err
}

// LocalUsages is Usages for this node's rows, which may lag.
func (r *Catalog) LocalUsages() (all map[string]Usage, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		all, err = ReadUsages(rows)
		return err
	})
	return all, err
}

// RecentUploads returns Usage.Uploads of a bucket, by reading one row. A result of at least exactFrom comes from a
// linearizable read. A lower one may be out of date by one second.
func (r *Catalog) RecentUploads(ctx context.Context, bucket string, exactFrom int64) (int64, error) {
	var u UsageRow
	err := r.db.Recent(ctx, errManyUploads, func(rows pebble.Reader) error {
		u = UsageRow{}
		if _, err := txn.GetRow(rows, UsageKey(bucket), u.Code); err != nil || u.Uploads < exactFrom {
			return err
		}
		return errManyUploads
	})
	if errors.Is(err, errManyUploads) {
		err = nil
	}
	return u.Uploads, err
}

var errManyUploads = errors.New("the number of uploads must be confirmed")

// ReadUsages is Usages for a snapshot.
func ReadUsages(rows pebble.Reader) (map[string]Usage, error) {
	all := map[string]Usage{}
	return all, txn.Scan(rows, []byte{txn.RowUsage}, func(key, v []byte) error {
		var u UsageRow
		err := codec.Decode(v, u.Code)
		all[string(key[1:])] = u.Usage
		return err
	})
}
