package catalog

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// markDamaged notes that a version of a replica cannot be read, so that its source sends it again.
// A repeat does no harm, because a repaired version has another upload ID.
type markDamaged struct {
	Bucket, Key string
	Version     VersionID
	Upload      layout.UploadID
}

func (*markDamaged) kind() commandKind { return kindMarkDamaged }
func (x *markDamaged) code(c *codec.Coder) {
	c.String(&x.Bucket, maxNameSize)
	c.String(&x.Key, maxKeySize)
	x.Version.code(c)
	c.Fixed(x.Upload[:])
}

func (x *markDamaged) apply(m *Machine) (Result, error) {
	if m.meta.version() < Version8 {
		return refuse(ErrNotYet), nil
	}
	b, r, err := m.openBucket(x.Bucket)
	if refused(r, err) || !b.Replica {
		return Result{}, err
	}
	v, err := findVersion(m.batch, x.Bucket, x.Key, x.Version)
	if v == nil || v.DeleteMarker || v.ID != x.Upload || v.Damaged {
		return Result{}, err
	}
	s, err := b.replicaState()
	s.Damaged++
	v.Damaged = true
	return Result{}, errors.Join(err, m.putVersion(v), b.saveReplicaState(s))
}

// repairs reports whether a put brings the bytes of a damaged version again.
func (x *writeReplica) repairs(old *versionRow) bool {
	o := &x.Version
	return old != nil && old.Damaged && x.Content != nil && o.Seq == old.Seq && o.ETag == old.ETag && o.Modified.Equal(old.Modified)
}

// repair replaces the bytes of a damaged version. The version stays, so its lock is no obstacle.
func (x *writeReplica) repair(b *bucketState, old *versionRow) (Result, error) {
	v := *old
	if r, err := b.m.checkContent(x.Content, &v.Object); refused(r, err) {
		return r, err
	}
	if v.Size != old.Size {
		return refuse(ErrInvalid), nil
	}
	v.Checksum, v.Damaged = old.Checksum, false
	return Result{}, errors.Join(b.adoptContent(x.Content), b.release(old), b.remove(old, false), b.insert(&v), b.save())
}

// MarkDamaged notes that a part of an upload is lost, in each version of a replica that consists of
// that upload. It proposes nothing for other buckets, or below Version8.
func (r *Catalog) MarkDamaged(ctx context.Context, id layout.UploadID) error {
	if !r.replica.Knows(Version8) {
		return nil
	}
	var marks []*markDamaged
	err := r.asTheyAre(func(rows pebble.Reader) error {
		return eachReference(rows, id, func(row, _ []byte) error {
			v := versionRow{current: row[0] == rowObject}
			if !v.current && row[0] != rowVersion {
				return nil
			}
			if found, err := getRow(rows, row, v.code); err != nil || !found || v.Damaged {
				return err
			}
			var b Bucket
			_, err := getRow(rows, bucketKey(v.Bucket), b.code)
			if b.Replica {
				marks = append(marks, &markDamaged{v.Bucket, v.Key, v.Version(), id})
			}
			return err
		})
	})
	for i := 0; i < len(marks) && err == nil; i++ {
		err = r.do(ctx, marks[i])
	}
	return err
}
