package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Deleted is the delete marker that a delete created, or the version that it removed by ID.
type Deleted struct {
	VersionID    VersionID // "" in an unversioned bucket
	DeleteMarker bool
}

// codeMarker codes the marker that a delete created. In an unversioned bucket that takes no byte.
func (d *Deleted) codeMarker(c *codec.Coder) {
	if c.Decoding {
		d.DeleteMarker = len(c.Buf) > 0
	}
	if d.DeleteMarker {
		d.VersionID.code(c)
	}
}

func (b *bucketState) marker(key string) *Object {
	return &Object{Bucket: b.Name, Key: key, DeleteMarker: true}
}

// deleteCurrent hides a key behind a new delete marker, or removes it from an unversioned bucket.
func (b *bucketState) deleteCurrent(key string, command [16]byte) (Deleted, Result, error) {
	marker := b.marker(key)
	if key == "" && b.keeps(marker) {
		return Deleted{}, refuse(ErrInvalid), nil
	}
	p, r, err := b.planPush(marker)
	if !refused(r, err) && p.delta.DeleteMarkers > 0 && p.destroyed == nil {
		r, err = b.admitMarker(p.demoted, p.delta)
	}
	if refused(r, err) {
		return Deleted{}, r, err
	}
	if err := b.push(p, marker, command, ChangeMarker); err != nil || !b.keeps(marker) {
		return Deleted{}, Result{}, err
	}
	return Deleted{marker.Version(), true}, Result{}, nil
}

// deleteKey is deleteCurrent as a whole command.
func (m *Machine) deleteKey(bucket, key string, command [16]byte) (Result, error) {
	b, r, err := m.writableBucket(bucket)
	if refused(r, err) {
		return r, err
	}
	d, r, err := b.deleteCurrent(key, command)
	if refused(r, err) {
		return r, err
	}
	r.Payload, err = codec.Encode(d.codeMarker)
	return r, errors.Join(err, b.save())
}

type deleteObject struct {
	Request layout.RequestID
	Bucket  string
	Key     string
}

func (*deleteObject) kind() commandKind { return kindDeleteObject }
func (x *deleteObject) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	c.String(&x.Key, maxKeySize)
}

func (x *deleteObject) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) { return m.deleteKey(x.Bucket, x.Key, x.Request) })
}

// expireObject deletes an object if it is still the one that was seen.
type expireObject struct {
	Request layout.RequestID
	From    seenObject
}

func (*expireObject) kind() commandKind { return kindExpireObject }
func (x *expireObject) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.From.code(c)
}

func (x *expireObject) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		if v, err := m.seen(x.From, ""); err != nil || v == nil {
			return refuse(ErrObjectNotFound), err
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

// DeleteCurrent adds a delete marker to a key, or removes the object if the bucket is unversioned.
// If seen is given and is not the current version, unchanged, it returns ErrObjectNotFound.
func (r *Catalog) DeleteCurrent(ctx context.Context, bucket, key string, seen *Object) (d Deleted, err error) {
	var cmd Command = &deleteObject{Request: layout.NewRequestID(), Bucket: bucket, Key: key}
	if seen != nil {
		from, err := asSeen(*seen)
		if err != nil {
			return d, fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		from.Bucket, from.Key = bucket, key
		cmd = &expireObject{Request: layout.NewRequestID(), From: from}
	}
	err = r.proposeFor(ctx, cmd, d.codeMarker)
	return d, err
}

// DeleteWhen is a condition that the state machine checks when it deletes a version.
type DeleteWhen uint8

// The values are part of the log format.
const (
	DeleteAlways        DeleteWhen = iota
	DeleteIfNoncurrent             // the version is not the current one
	DeleteIfLoneMarker             // it is a delete marker and the only version of its key
	DeleteCurrentIfSeen            // as ExpireObject: ID is ignored, and Seen is required
)

// VersionDelete is one entry of DeleteVersions.
type VersionDelete struct {
	Key  string
	ID   VersionID // the version to remove permanently; "" does what DeleteCurrent does
	Seen *Object   // if set, the version must be unchanged
	When DeleteWhen
}

// DeleteOutcome is the result of one VersionDelete.
type DeleteOutcome struct {
	Deleted
	Found bool  // the version existed; an absent one is not an error
	Err   error // ErrObjectChanged if Seen or When does not hold
}

// Limits of one deleteVersions command.
const (
	maxDeletes     = 256
	maxDeleteBytes = MaxPackBytes // of keys
)

type deleteVersions struct {
	Request layout.RequestID
	Bucket  string
	Bypass  bool
	List    []versionDelete

	Retained bool // the bucket must be a replica, and only versions that its source lacks are deleted
}

// versionDelete is a VersionDelete with a digest in place of the object.
type versionDelete struct {
	Key  string
	ID   VersionID
	Seen *[16]byte
	When DeleteWhen
}

func (*deleteVersions) kind() commandKind { return kindDeleteVersions }
func (x *deleteVersions) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	c.Bool(&x.Bypass)
	codec.List(c, &x.List, maxDeletes, func(d *versionDelete, c *codec.Coder) {
		c.String(&d.Key, maxKeySize)
		d.ID.code(c)
		codePointer(c, &d.Seen, func(digest *[16]byte, c *codec.Coder) { c.Fixed(digest[:]) })
		codec.Uint(c, &d.When, DeleteCurrentIfSeen)
	})
	codeEnd(c, &x.Retained, codeFlag8)
}

// deleteResult is a DeleteOutcome as it is remembered. It leaves out an ID that the command has.
type deleteResult struct {
	Result
	Deleted
	Found bool
}

func codeDeleteResults(results *[]deleteResult) func(*codec.Coder) {
	return func(c *codec.Coder) {
		codec.List(c, results, maxDeletes, func(d *deleteResult, c *codec.Coder) {
			d.Encode(c)
			d.VersionID.code(c)
			c.Bool(&d.DeleteMarker)
			c.Bool(&d.Found)
		})
	}
}

func (x *deleteVersions) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		b, r, err := x.open(m)
		if refused(r, err) {
			return r, err
		}
		results := make([]deleteResult, len(x.List))
		for i, d := range x.List {
			if results[i], err = x.delete(b, d); err != nil {
				return Result{}, err
			}
		}
		r.Payload, err = codec.Encode(codeDeleteResults(&results))
		return r, errors.Join(err, b.save())
	})
}

func (x *deleteVersions) open(m *Machine) (*bucketState, Result, error) {
	if !x.Retained {
		return m.writableBucket(x.Bucket)
	}
	b, r, err := m.availableBucket(x.Bucket)
	switch {
	case refused(r, err):
	case !b.Replica:
		r = refuse(ErrNotReplica)
	case b.FeedFull:
		r = refuse(ErrFeedFull)
	}
	return b, r, err
}

func (x *deleteVersions) delete(b *bucketState, d versionDelete) (res deleteResult, err error) {
	if d.When == DeleteCurrentIfSeen {
		d.ID = ""
	}
	if d.When == DeleteCurrentIfSeen && d.Seen == nil || d.ID == "" && (x.Retained || d.When == DeleteIfNoncurrent || d.When == DeleteIfLoneMarker) {
		return deleteResult{Result: refuse(ErrInvalid)}, nil
	}
	if err := b.checkVersionID(d.ID); err != nil {
		return deleteResult{Result: refuse(err)}, nil
	}
	v, err := findVersion(b.m.batch, b.Name, d.Key, d.ID)
	res.Found = v != nil && (d.ID != "" || !v.DeleteMarker)
	if err != nil || !res.Found && (d.ID != "" || d.Seen != nil) {
		return res, err
	}
	if holds, err := d.holds(b, v); err != nil || !holds || x.Retained && v.Retained.IsZero() {
		res.Result = refuse(ErrObjectChanged)
		return res, err
	}
	if d.ID == "" {
		res.Deleted, res.Result, err = b.deleteCurrent(d.Key, x.Request)
		return res, err
	}
	if res.Result, err = b.mayDestroy(v, x.Bypass); refused(res.Result, err) {
		return res, err
	}
	res.DeleteMarker = v.DeleteMarker
	return res, errors.Join(b.traceEnd(v.Key, v.Version(), v, true), b.destroy(v))
}

// holds checks the conditions of a delete. v may be nil if there are none.
func (d *versionDelete) holds(b *bucketState, v *versionRow) (bool, error) {
	if d.Seen != nil {
		if digest, err := digest16(v.Object.code); err != nil || digest != *d.Seen {
			return false, err
		}
	}
	switch d.When {
	case DeleteIfNoncurrent:
		return !v.current, nil
	case DeleteIfLoneMarker:
		if !v.current || !v.DeleteMarker {
			return false, nil
		}
		below, err := versionBelow(b.m.batch, v)
		return below == nil, err
	}
	return true, nil
}

// DeleteVersions deletes versions in order and returns an outcome for each. bypass overrides
// governance retention. A long list takes several commands: if one fails, the outcomes of the
// earlier ones are returned with the error.
func (r *Catalog) DeleteVersions(ctx context.Context, bucket string, list []VersionDelete, bypass bool) ([]DeleteOutcome, error) {
	return r.deleteVersions(ctx, deleteVersions{Bucket: bucket, Bypass: bypass}, list)
}

// DeleteRetained is DeleteVersions for the lifecycle rules of a replica. It deletes only by ID, and only
// versions that the source no longer has. It needs Version8.
func (r *Catalog) DeleteRetained(ctx context.Context, bucket string, list []VersionDelete) ([]DeleteOutcome, error) {
	return r.deleteVersions(ctx, deleteVersions{Bucket: bucket, Retained: true}, list)
}

func (r *Catalog) deleteVersions(ctx context.Context, template deleteVersions, list []VersionDelete) ([]DeleteOutcome, error) {
	outcomes := make([]DeleteOutcome, 0, len(list))
	for len(outcomes) < len(list) {
		batch, err := nextDeletes(list[len(outcomes):])
		if err != nil {
			return outcomes, err
		}
		var results []deleteResult
		x := template
		x.Request, x.List = layout.NewRequestID(), batch
		if err := r.proposeFor(ctx, &x, codeDeleteResults(&results)); err != nil {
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
func nextDeletes(list []VersionDelete) (batch []versionDelete, err error) {
	size := 0
	for _, d := range list[:min(len(list), maxDeletes)] {
		if size += len(d.Key); size > maxDeleteBytes && len(batch) > 0 {
			break
		}
		next := versionDelete{Key: d.Key, ID: d.ID, When: d.When}
		if len(d.ID) > maxNameSize { // still invalid, but fails only this entry
			next.ID = d.ID[:maxNameSize]
		}
		if d.Seen != nil {
			next.Seen = new([16]byte)
			if *next.Seen, err = digest16(d.Seen.code); err != nil {
				return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
			}
		}
		batch = append(batch, next)
	}
	return batch, nil
}
