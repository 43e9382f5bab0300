package catalog

import (
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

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

func (u Usage) plus(d Usage) Usage {
	return Usage{
		u.Objects + d.Objects, u.Bytes + d.Bytes, u.NoncurrentObjects + d.NoncurrentObjects,
		u.NoncurrentBytes + d.NoncurrentBytes, u.DeleteMarkers + d.DeleteMarkers, u.UploadBytes + d.UploadBytes,
		u.Uploads + d.Uploads, u.UploadParts + d.UploadParts,
	}
}

func (u Usage) minus(d Usage) Usage {
	return u.plus(Usage{-d.Objects, -d.Bytes, -d.NoncurrentObjects, -d.NoncurrentBytes, -d.DeleteMarkers, -d.UploadBytes, -d.Uploads, -d.UploadParts})
}

// usageRow holds what changes with every write to a bucket.
type usageRow struct {
	Usage

	// Seq is zero until the bucket is versioned or has a feed, and the rest until it is versioned.
	Seq     uint64    // the number of the last change
	Stamp   time.Time // the time of the last change, in whole milliseconds
	Base    uint64    // versions up to this number have no usable stamp
	Horizon time.Time // the earliest time that can be restored exactly
}

func usageKey(bucket string) []byte { return rowKey(rowUsage, []byte(bucket)) }

func (u *usageRow) hasTail() bool {
	return u.Seq != 0 || u.Usage != Usage{Objects: u.Objects, Bytes: u.Bytes}
}

func (u *usageRow) code(c *codec.Coder) {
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

// bucketState is a bucket's settings and counters during one command. A command opens each bucket
// once, makes all its checks, writes, and then calls save.
type bucketState struct {
	Bucket
	usageRow

	m       *Machine
	saved   usageRow // what the row holds
	stamped bool     // the command has taken its stamp
}

// openBucket reads the state of a bucket, or refuses with ErrBucketNotFound.
func (m *Machine) openBucket(name string) (*bucketState, Result, error) {
	b := &bucketState{m: m}
	if found, err := m.get(bucketKey(name), b.Bucket.code); err != nil || !found {
		return nil, refuse(ErrBucketNotFound), err
	}
	_, err := m.get(usageKey(name), b.usageRow.code) // no row: nothing was ever in it
	b.saved = b.usageRow
	return b, Result{}, err
}

// writableBucket is availableBucket for a command that changes objects.
func (m *Machine) writableBucket(name string) (*bucketState, Result, error) {
	b, r, err := m.availableBucket(name)
	if !refused(r, err) && b.ReadOnly() != nil {
		return nil, refuse(b.ReadOnly()), nil
	}
	return b, r, err
}

// availableBucket is openBucket for a command that must wait for the end of a restore, or of a migration's index.
func (m *Machine) availableBucket(name string) (*bucketState, Result, error) {
	b, r, err := m.openBucket(name)
	if !refused(r, err) && b.Closed() != nil {
		return nil, refuse(b.Closed()), nil
	}
	return b, r, err
}

// use changes the counters.
func (b *bucketState) use(delta Usage) { b.Usage = b.plus(delta) }

// save writes the counters if they have changed. Every change of usage passes through it.
func (b *bucketState) save() error {
	if b.usageRow == b.saved {
		return nil
	}
	net := b.minus(b.saved.Usage).charge()
	b.saved = b.usageRow
	return errors.Join(b.m.chargeOwner(b.Owner, net), b.m.put(usageKey(b.Name), b.usageRow.code)) // chargeOwner may read the old row
}

// saveBucket is save for a command that has also changed the bucket's settings.
func (b *bucketState) saveBucket() error {
	return errors.Join(b.m.put(bucketKey(b.Name), b.Bucket.code), b.save())
}

// Usage returns how much a bucket holds.
func (r *Catalog) Usage(ctx context.Context, bucket string) (Usage, error) {
	var u usageRow
	err := r.read(ctx, func(rows pebble.Reader) error {
		if err := find(rows, bucketKey(bucket), nil, ErrBucketNotFound); err != nil {
			return err
		}
		_, err := getRow(rows, usageKey(bucket), u.code) // no row: nothing was ever in it
		return err
	})
	return u.Usage, err
}

// Usages returns how much each bucket holds that ever held something.
func (r *Catalog) Usages(ctx context.Context) (all map[string]Usage, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		all = map[string]Usage{}
		return scan(rows, []byte{rowUsage}, func(key, v []byte) error {
			var u usageRow
			err := codec.Decode(v, u.code)
			all[string(key[1:])] = u.Usage
			return err
		})
	})
	return all, err
}
