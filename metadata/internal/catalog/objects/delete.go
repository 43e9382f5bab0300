package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file has the commands that delete objects and versions. Some deletes are conditional: the caller passes the
// version as it read it ("seen"), and the command deletes the version only if it is still the same. The command
// carries a digest of that version instead of the whole version.

// Deleted describes the effect of a delete: either the delete marker that it created, or the version that it
// removed by ID.
type Deleted struct {
	VersionID    VersionID // "" in an unversioned bucket
	DeleteMarker bool
}

// CodeMarker encodes or decodes the ID of the delete marker that a delete created. If the delete created no
// marker, as in an unversioned bucket, the encoding is empty.
func (d *Deleted) CodeMarker(c *codec.Coder) {
	if c.Decoding {
		d.DeleteMarker = len(c.Buf) > 0
	}
	if d.DeleteMarker {
		d.VersionID.Code(c)
	}
}

func (b *BucketState) marker(key string) *Object {
	return &Object{Bucket: b.Name, Key: key, DeleteMarker: true}
}

// deleteCurrent adds a delete marker as the current version of a key. In an unversioned bucket, it removes the
// object instead. `command` is the request ID of the calling command, from which the marker's version ID is
// derived.
func (b *BucketState) deleteCurrent(key string, command [16]byte) (Deleted, txn.Result, error) {
	marker := b.marker(key)
	if key == "" && b.keeps(marker) {
		return Deleted{}, txn.Refuse(txn.ErrInvalid), nil
	}
	p, r, err := b.PlanPush(marker)
	if !access.Refused(r, err) && p.delta.DeleteMarkers > 0 && p.destroyed == nil {
		r, err = b.AdmitMarker(p.demoted, p.delta)
	}
	if access.Refused(r, err) {
		return Deleted{}, r, err
	}
	if err := b.Push(p, marker, command, ChangeMarker); err != nil || !b.keeps(marker) {
		return Deleted{}, txn.Result{}, err
	}
	return Deleted{marker.Version(), true}, txn.Result{}, nil
}

// deleteKey reads the bucket's state, calls deleteCurrent, saves the bucket's usage counters, and returns the
// encoded result of the command.
func (m *Machine) deleteKey(bucket, key string, command [16]byte) (txn.Result, error) {
	b, r, err := m.writableBucket(bucket)
	if access.Refused(r, err) {
		return r, err
	}
	d, r, err := b.deleteCurrent(key, command)
	if access.Refused(r, err) {
		return r, err
	}
	r.Payload, err = codec.Encode(d.CodeMarker)
	return r, errors.Join(err, b.Save())
}

// DeleteObject is the command for a delete without a version ID.
type DeleteObject struct {
	Request layout.RequestID
	Bucket  string
	Key     string
}

func (*DeleteObject) CommandKind() txn.Kind { return txn.KindDeleteObject }
func (x *DeleteObject) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	c.String(&x.Key, txn.MaxKeySize)
}

func (x *DeleteObject) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) { return m.deleteKey(x.Bucket, x.Key, x.Request) })
}

// ExpireObject is the command that deletes an object only if it has not changed since the caller read it.
type ExpireObject struct {
	Request layout.RequestID
	From    SeenObject
}

func (*ExpireObject) CommandKind() txn.Kind { return txn.KindExpireObject }
func (x *ExpireObject) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.From.Code(c)
}

func (x *ExpireObject) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if v, err := m.seen(x.From, ""); err != nil || v == nil {
			return txn.Refuse(txn.ErrObjectNotFound), err
		}
		return m.deleteKey(x.From.Bucket, x.From.Key, x.Request)
	})
}

// DeleteObject is DeleteCurrent without a condition. It succeeds if there is no object.
func (r *Catalog) DeleteObject(ctx context.Context, bucket, key string) error {
	_, err := r.DeleteCurrent(ctx, bucket, key, nil)
	return err
}

// ExpireObject is DeleteCurrent on condition that o is still the current version.
func (r *Catalog) ExpireObject(ctx context.Context, o Object) error {
	_, err := r.DeleteCurrent(ctx, o.Bucket, o.Key, &o)
	return err
}

// DeleteCurrent adds a delete marker to a key, or removes the object if the bucket is unversioned. `seen` is the
// version as the caller read it, or nil for an unconditional delete. If the current version differs from the one
// that the caller read, DeleteCurrent changes nothing and returns ErrObjectNotFound.
func (r *Catalog) DeleteCurrent(ctx context.Context, bucket, key string, seen *Object) (d Deleted, err error) {
	if seen == nil {
		if needless, err := r.deleteIsNeedless(ctx, bucket, key); needless || err != nil {
			return d, err
		}
	}
	var cmd txn.Command = &DeleteObject{Request: layout.NewRequestID(), Bucket: bucket, Key: key}
	if seen != nil {
		from, err := AsSeen(*seen)
		if err != nil {
			return d, fmt.Errorf("%w: %w", txn.ErrInvalid, err)
		}
		from.Bucket, from.Key = bucket, key
		cmd = &ExpireObject{Request: layout.NewRequestID(), From: from}
	}
	err = r.db.ProposeFor(ctx, cmd, d.CodeMarker)
	return d, err
}

// deleteIsNeedless reports whether a delete would succeed and change nothing, so that it needs no commit.
func (r *Catalog) deleteIsNeedless(ctx context.Context, bucket, key string) (needless bool, err error) {
	// The local row spares an ordinary delete the linearizable read.
	if found, err := txn.LocalRow(r.db.Replica, ObjectKey(bucket, key), new(Object).Code); found || err != nil {
		return false, err
	}
	var at txn.Position
	check := func(rows pebble.Reader) error {
		var b Bucket
		exists, err := txn.GetRow(rows, txn.BucketKey(bucket), b.Code)
		needless = exists && b.Versioning == Unversioned && !b.Migrating && b.Closed() == nil && b.ReadOnly() == nil
		if err != nil || !needless {
			return err
		}
		found, errObject := txn.GetRow(rows, ObjectKey(bucket, key), new(Object).Code)
		needless = !found
		at, err = txn.ReadPosition(rows)
		return errors.Join(errObject, err)
	}
	if err := txn.View(r.db.Replica, check); err != nil || !needless {
		return false, err
	}
	if err := r.db.Read(ctx, check); err != nil || !needless {
		return false, err
	}
	// Another client's delete may have removed the key. With one voter, a read sees that before a second node has it.
	return r.db.Replica.AwaitCopy(ctx, at.Index) == nil, nil
}

// DeleteWhen is a condition that the state machine checks when it deletes a version.
type DeleteWhen uint8

// The values are part of the log format.
const (
	DeleteAlways       DeleteWhen = iota
	DeleteIfNoncurrent            // the version is not the current one
	DeleteIfLoneMarker            // the version is a delete marker and the only version of its key
	// delete the current version if it equals VersionDelete.Seen, which is required; VersionDelete.ID is ignored
	DeleteCurrentIfSeen
)

// VersionDelete is one entry of DeleteVersions.
type VersionDelete struct {
	Key string
	// the version to remove permanently; if "", the entry is a delete without a version ID, as in DeleteCurrent
	ID VersionID
	// if not nil, the version as the caller read it; the delete is refused if the version has changed since
	Seen *Object
	When DeleteWhen
}

// DeleteOutcome is the result of one VersionDelete.
type DeleteOutcome struct {
	Deleted
	Found bool  // the version existed; deleting a missing version is not an error
	Err   error // why the delete was refused, such as ErrObjectChanged if Seen or When does not hold
}

// Limits of one DeleteVersions command.
const (
	MaxDeletes     = 256
	maxDeleteBytes = txn.MaxBatchBytes // the total size of the keys
)

// DeleteVersions is the command that deletes several versions in one bucket. Each entry has its own result.
type DeleteVersions struct {
	Request layout.RequestID
	Bucket  string
	Bypass  bool
	List    []VersionDeleteEntry

	// delete only versions that a replica has kept after its source deleted them; see Catalog.DeleteRetained
	Retained bool
}

// VersionDeleteEntry is the form of a VersionDelete in a command. Seen is a digest of the version instead of the
// whole version.
type VersionDeleteEntry struct {
	Key  string
	ID   VersionID
	Seen *[16]byte
	When DeleteWhen
}

func (*DeleteVersions) CommandKind() txn.Kind { return txn.KindDeleteVersions }
func (x *DeleteVersions) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	c.Bool(&x.Bypass)
	codec.List(c, &x.List, MaxDeletes, func(d *VersionDeleteEntry, c *codec.Coder) {
		c.String(&d.Key, txn.MaxKeySize)
		d.ID.Code(c)
		txn.CodePointer(c, &d.Seen, func(digest *[16]byte, c *codec.Coder) { c.Fixed(digest[:]) })
		codec.Uint(c, &d.When, DeleteCurrentIfSeen)
	})
	txn.CodeEnd(c, &x.Retained, txn.CodeFlag8)
}

// DeleteResult is the encoded form of a DeleteOutcome. The state machine stores each result for a time, to answer
// duplicates of the command. To keep the result small, VersionID is set only for a newly created delete marker.
// For a delete by version ID, the caller takes the ID from its own request.
type DeleteResult struct {
	txn.Result
	Deleted
	Found bool
}

func CodeDeleteResults(results *[]DeleteResult) func(*codec.Coder) {
	return func(c *codec.Coder) {
		codec.List(c, results, MaxDeletes, func(d *DeleteResult, c *codec.Coder) {
			d.Encode(c)
			d.VersionID.Code(c)
			c.Bool(&d.DeleteMarker)
			c.Bool(&d.Found)
		})
	}
}

func (x *DeleteVersions) Apply(m *Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		b, r, err := x.open(m)
		if access.Refused(r, err) {
			return r, err
		}
		results := make([]DeleteResult, len(x.List))
		for i, d := range x.List {
			if results[i], err = x.delete(b, d); err != nil {
				return txn.Result{}, err
			}
		}
		r.Payload, err = codec.Encode(CodeDeleteResults(&results))
		return r, errors.Join(err, b.Save())
	})
}

func (x *DeleteVersions) open(m *Machine) (*BucketState, txn.Result, error) {
	if !x.Retained {
		return m.writableBucket(x.Bucket)
	}
	b, r, err := m.AvailableBucket(x.Bucket)
	switch {
	case access.Refused(r, err):
	case !b.Replica:
		r = txn.Refuse(txn.ErrNotReplica)
	case b.FeedFull:
		r = txn.Refuse(txn.ErrFeedFull)
	}
	return b, r, err
}

func (x *DeleteVersions) delete(b *BucketState, d VersionDeleteEntry) (res DeleteResult, err error) {
	if d.When == DeleteCurrentIfSeen {
		d.ID = ""
	}
	if d.When == DeleteCurrentIfSeen && d.Seen == nil || d.ID == "" && (x.Retained || d.When == DeleteIfNoncurrent || d.When == DeleteIfLoneMarker) {
		return DeleteResult{Result: txn.Refuse(txn.ErrInvalid)}, nil
	}
	if err := b.checkVersionID(d.ID); err != nil {
		return DeleteResult{Result: txn.Refuse(err)}, nil
	}
	v, err := FindVersion(b.M.Batch, b.Name, d.Key, d.ID)
	res.Found = v != nil && (d.ID != "" || !v.DeleteMarker)
	if err != nil || !res.Found && (d.ID != "" || d.Seen != nil) {
		return res, err
	}
	if holds, err := d.holds(b, v); err != nil || !holds || x.Retained && v.Retained.IsZero() {
		res.Result = txn.Refuse(txn.ErrObjectChanged)
		return res, err
	}
	if d.ID == "" {
		res.Deleted, res.Result, err = b.deleteCurrent(d.Key, x.Request)
		return res, err
	}
	if res.Result, err = b.MayDestroy(v, x.Bypass); access.Refused(res.Result, err) {
		return res, err
	}
	res.DeleteMarker = v.DeleteMarker
	return res, errors.Join(b.TraceEnd(v.Key, v.Version(), v, true), b.Destroy(v))
}

// holds reports whether the version v meets the conditions d.Seen and d.When. v may be nil only if d has no
// conditions.
func (d *VersionDeleteEntry) holds(b *BucketState, v *VersionRow) (bool, error) {
	if d.Seen != nil {
		if digest, err := txn.Digest16(v.Object.Code); err != nil || digest != *d.Seen {
			return false, err
		}
	}
	switch d.When {
	case DeleteIfNoncurrent:
		return !v.Current, nil
	case DeleteIfLoneMarker:
		if !v.Current || !v.DeleteMarker {
			return false, nil
		}
		below, err := VersionBelow(b.M.Batch, v)
		return below == nil, err
	}
	return true, nil
}

// DeleteVersions deletes versions in order and returns an outcome for each. bypass overrides an S3 Object Lock
// retention in governance mode. A long list is split into several commands. If one of the commands fails,
// DeleteVersions returns the error together with the outcomes of the earlier commands.
func (r *Catalog) DeleteVersions(ctx context.Context, bucket string, list []VersionDelete, bypass bool) ([]DeleteOutcome, error) {
	return r.deleteVersions(ctx, DeleteVersions{Bucket: bucket, Bypass: bypass}, list)
}

// DeleteRetained is like DeleteVersions, but works on a replica, a read-only bucket that replication fills from a
// source bucket in another cluster. A replica can keep ("retain") versions that the source has deleted, and its
// lifecycle rules use DeleteRetained to remove them later. Every entry must give the version ID of such a retained
// version. DeleteRetained needs cluster version 8.
func (r *Catalog) DeleteRetained(ctx context.Context, bucket string, list []VersionDelete) ([]DeleteOutcome, error) {
	return r.deleteVersions(ctx, DeleteVersions{Bucket: bucket, Retained: true}, list)
}

func (r *Catalog) deleteVersions(ctx context.Context, template DeleteVersions, list []VersionDelete) ([]DeleteOutcome, error) {
	outcomes := make([]DeleteOutcome, 0, len(list))
	for len(outcomes) < len(list) {
		batch, err := nextDeletes(list[len(outcomes):])
		if err != nil {
			return outcomes, err
		}
		var results []DeleteResult
		x := template
		x.Request, x.List = layout.NewRequestID(), batch
		if err := r.db.ProposeFor(ctx, &x, CodeDeleteResults(&results)); err != nil {
			return outcomes, err
		}
		if len(results) != len(batch) {
			return outcomes, fmt.Errorf("%w: %d results for %d deletes", codec.ErrMalformed, len(results), len(batch))
		}
		for _, res := range results {
			if d := list[len(outcomes)]; d.When != DeleteCurrentIfSeen {
				res.VersionID = cmp.Or(res.VersionID, d.ID)
			}
			outcomes = append(outcomes, DeleteOutcome{res.Deleted, res.Found, res.Err()})
		}
	}
	return outcomes, nil
}

// nextDeletes returns as many entries from the start of a list as fit into one command.
func nextDeletes(list []VersionDelete) (batch []VersionDeleteEntry, err error) {
	size := 0
	for _, d := range list[:min(len(list), MaxDeletes)] {
		if size += len(d.Key); size > maxDeleteBytes && len(batch) > 0 {
			break
		}
		next := VersionDeleteEntry{Key: d.Key, ID: d.ID, When: d.When}
		// An ID that is too long cannot be encoded, and would fail the whole command. Truncate it, so that the
		// other deletes in the command can still be applied.
		if len(d.ID) > txn.MaxNameSize {
			next.ID = d.ID[:txn.MaxNameSize]
		}
		if d.Seen != nil {
			next.Seen = new([16]byte)
			if *next.Seen, err = txn.Digest16(d.Seen.Code); err != nil {
				return nil, fmt.Errorf("%w: %w", txn.ErrInvalid, err)
			}
		}
		batch = append(batch, next)
	}
	return batch, nil
}
