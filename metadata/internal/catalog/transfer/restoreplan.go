package transfer

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Limits of one step of a restore.
const (
	maxRestoreChanges = 256       // keys that change or are skipped
	maxRestoreChecks  = 4096      // keys that are compared
	maxRestoreBytes   = 256 << 10 // of the rows that it rewrites, which also keeps it below MaxCommandSize
)

// RestoreChange gives a key a new current version.
type RestoreChange struct {
	Key     string
	Delete  bool   // a delete marker; the other fields are empty
	Seq     uint64 // of the noncurrent version to copy
	DataKey []byte // for the copy; the caller of StepRestore may encrypt it again

	// These describe the version to copy. They are not part of the command.
	Version objects.VersionID
	Upload  layout.UploadID
}

func (x *RestoreChange) Code(c *codec.Coder) {
	c.String(&x.Key, txn.MaxKeySize)
	if c.Bool(&x.Delete); !x.Delete {
		c.Uint(&x.Seq)
		c.Bytes(&x.DataKey, txn.MaxDataKeySize)
	}
}

// RestorePlan is one step of a restore.
type RestorePlan struct {
	Changes []RestoreChange
	Skipped []string // keys whose version of that time is known to be permanently deleted
	Checked int64    // keys, including those that stay as they are
	Next    string   // the last key that was checked; "" if no other follows
}

// PlanRestore compares the next keys after the given one with their state at req.To. It does not
// check whether a restore is allowed.
func (r *Catalog) PlanRestore(ctx context.Context, req RestoreRequest, after string) (RestorePlan, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (RestorePlan, error) { return planRestore(rows, req, after) })
}

// openPast returns the state at req.To, and a cursor over the keys with req.Prefix.
func openPast(rows pebble.Reader, req RestoreRequest) (PastState, *objects.VersionCursor, error) {
	var u objects.UsageRow
	if _, err := txn.GetRow(rows, objects.UsageKey(req.Bucket), u.Code); err != nil {
		return PastState{}, nil, err
	}
	var b objects.Bucket
	if _, err := txn.GetRow(rows, txn.BucketKey(req.Bucket), b.Code); err != nil {
		return PastState{}, nil, err
	}
	cursor, err := objects.NewVersionCursor(rows, req.Bucket, req.Prefix)
	return PastState{req.To, u.Base, req.To.Before(u.Horizon), b.Promoted()}, cursor, err
}

func planRestore(rows pebble.Reader, req RestoreRequest, after string) (plan RestorePlan, err error) {
	past, cursor, err := openPast(rows, req)
	if err != nil {
		return plan, err
	}
	defer func() { err = errors.Join(err, cursor.Close()) }()
	size, last := 0, ""
	for ok := cursor.Seek(after + "\x00"); ok; ok = cursor.NextKey() {
		if plan.Checked == maxRestoreChecks || len(plan.Changes)+len(plan.Skipped) == maxRestoreChanges || size >= maxRestoreBytes {
			plan.Next = last
			break
		}
		current, err := cursor.Version()
		if err != nil {
			return plan, err
		}
		if plan.Checked, last = plan.Checked+1, current.Key; past.includes(&current.Object) {
			continue
		}
		then, thenSize, err := past.Noncurrent(cursor, current.Seq)
		if err != nil {
			return plan, err
		}
		if plan.add(&current.Object, then, req.To) {
			size += len(cursor.Current.Value()) + thenSize
		}
	}
	return plan, nil
}

// add compares a key's current version with the one at time to, which is nil if there was none.
// It reports whether the key changes.
func (p *RestorePlan) add(current *objects.Object, then *objects.VersionRow, to time.Time) bool {
	switch absent := then == nil || then.DeleteMarker; {
	case then != nil && !then.Superseded.After(to): // its successor was current then, and is gone
		p.Skipped = append(p.Skipped, current.Key)
		return false
	case absent && current.DeleteMarker, !absent && sameContent(current, &then.Object):
		return false
	case absent:
		p.Changes = append(p.Changes, RestoreChange{Key: current.Key, Delete: true})
	default:
		p.Changes = append(p.Changes, RestoreChange{Key: current.Key, Seq: then.Seq, DataKey: then.DataKey, Version: then.Version(), Upload: then.ID})
	}
	return true
}

// sameContent reports whether restoring b over a would change only the version ID and the time.
// A restore that is repeated, or completed after an abort, then adds no versions twice.
func sameContent(a, b *objects.Object) bool {
	return !a.DeleteMarker && a.ID == b.ID && a.ETag == b.ETag && maps.Equal(a.Headers, b.Headers) && maps.Equal(a.Tags, b.Tags) &&
		a.Owner == b.Owner && a.PublicRead == b.PublicRead && a.Checksum.Algorithm == b.Checksum.Algorithm && bytes.Equal(a.Checksum.Sum, b.Checksum.Sum)
}

// PastState finds the versions that were current at a time.
type PastState struct {
	To   time.Time
	Base uint64

	inexact  bool // to is before the horizon, and so possibly before the end of a migration's index
	promoted bool // the bucket has been a replica
}

// includes reports whether a version existed at the time. If so, all older versions of its key did.
// The times of imported and replicated versions are by another store's clock,
// so only an inexact restore uses them.
func (s *PastState) includes(o *objects.Object) bool {
	dated := o.Seq > s.Base || s.inexact && (o.Imported() || s.promoted && o.Seq > 0)
	return !dated || !o.Modified.After(s.To)
}

// linearProbes is how many of the newest versions are tried before bisecting.
const linearProbes = 8

// Noncurrent returns the newest version below end of the cursor's key that existed at the time, or
// nil, and the size of its row. It bisects the sequence numbers, so it needs at most 72 seeks however
// many versions the key has.
func (s *PastState) Noncurrent(cursor *objects.VersionCursor, end uint64) (newest *objects.VersionRow, size int, err error) {
	// No version from end upwards existed then, and newest is the answer among those below begin.
	for begin, probes := uint64(0), 0; begin < end; probes++ {
		probe := end - 1
		if probes >= linearProbes {
			probe = begin + (end-begin)/2
		}
		if !cursor.SeekOlder(probe) {
			if err := cursor.Older.Error(); err != nil { // the next seek would clear it
				return nil, 0, err
			}
			begin = probe + 1
			continue
		}
		v, err := cursor.Version()
		switch {
		case err != nil:
			return nil, 0, err
		case s.includes(&v.Object):
			newest, size, begin = &v, len(cursor.Older.Value()), probe+1
		default:
			end = v.Seq
		}
	}
	return newest, size, nil
}
