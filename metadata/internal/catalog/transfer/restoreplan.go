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

// These are the limits on one step of a point-in-time restore, which returns a versioned bucket to its state at an
// earlier time.
const (
	maxRestoreChanges = 256       // keys that change or are skipped
	maxRestoreChecks  = 4096      // keys that are compared
	maxRestoreBytes   = 256 << 10 // size of the rows that the step rewrites; also keeps the command below txn.MaxCommandSize
)

// RestoreChange gives a key a new current version.
type RestoreChange struct {
	Key     string
	Delete  bool   // add a delete marker; the fields below are then zero
	Seq     uint64 // the change number of the noncurrent version to copy; it orders a key's versions
	DataKey []byte // encrypted data key for the copy; the caller of StepRestore may re-encrypt it

	// Version and Upload describe the version to copy. They are not encoded in the command.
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

// RestorePlan lists the changes for one step of a restore.
type RestorePlan struct {
	Changes []RestoreChange
	Skipped []string // keys that cannot be restored, because the version they had was permanently deleted
	Checked int64    // number of keys that were compared, including unchanged ones
	Next    string   // the last key that was compared; "" if no keys remain
}

// PlanRestore plans the next step of a restore. It compares the keys greater than afterKey with their state at
// req.To. It does not check whether a restore is allowed.
func (r *Catalog) PlanRestore(ctx context.Context, req RestoreRequest, afterKey string) (RestorePlan, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (RestorePlan, error) { return planRestore(rows, req, afterKey) })
}

// openPast returns the PastState for req.To, and a cursor over the keys with req.Prefix.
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

func planRestore(rows pebble.Reader, req RestoreRequest, afterKey string) (plan RestorePlan, err error) {
	past, cursor, err := openPast(rows, req)
	if err != nil {
		return plan, err
	}
	defer func() { err = errors.Join(err, cursor.Close()) }()
	size, last := 0, ""
	for ok := cursor.Seek(afterKey + "\x00"); ok; ok = cursor.NextKey() {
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
		version, thenSize, err := past.Noncurrent(cursor, current.Seq)
		if err != nil {
			return plan, err
		}
		if plan.add(&current.Object, version, req.To) {
			size += len(cursor.Current.Value()) + thenSize
		}
	}
	return plan, nil
}

// add plans the change for one key, and reports whether the key changes. version is the key's newest remaining
// version that had been written by the time to restore to, or nil if there is none.
func (p *RestorePlan) add(current *objects.Object, version *objects.VersionRow, to time.Time) bool {
	switch absent := version == nil || version.DeleteMarker; {
	case version != nil && !version.Superseded.After(to): // a later version was current at that time, and has been deleted
		p.Skipped = append(p.Skipped, current.Key)
		return false
	case absent && current.DeleteMarker, !absent && sameContent(current, &version.Object):
		return false
	case absent:
		p.Changes = append(p.Changes, RestoreChange{Key: current.Key, Delete: true})
	default:
		p.Changes = append(p.Changes, RestoreChange{Key: current.Key, Seq: version.Seq, DataKey: version.DataKey, Version: version.Version(), Upload: version.ID})
	}
	return true
}

// sameContent reports whether restoring b over a would change only the version ID and the time. Skipping such keys
// means that a restore can be repeated, for example after an abort, without adding duplicate versions.
func sameContent(a, b *objects.Object) bool {
	return !a.DeleteMarker && a.ID == b.ID && a.ETag == b.ETag && maps.Equal(a.Headers, b.Headers) && maps.Equal(a.Tags, b.Tags) &&
		a.Owner == b.Owner && a.PublicRead == b.PublicRead && a.Checksum.Algorithm == b.Checksum.Algorithm && bytes.Equal(a.Checksum.Sum, b.Checksum.Sum)
}

// PastState finds the object versions that were current at the time To. Versions with a change number up to Base
// have no reliable modification time, and normally count as older than To.
type PastState struct {
	To   time.Time
	Base uint64

	inexact  bool // To is before the bucket's horizon, the earliest time that can be restored exactly
	promoted bool // the bucket used to be a replica of a bucket in another cluster
}

// includes reports whether a version had been written by s.To. If so, all older versions of its key had been too.
// The modification times of migrated and replicated versions come from another system's clock, so only an inexact
// restore uses them.
func (s *PastState) includes(o *objects.Object) bool {
	dated := o.Seq > s.Base || s.inexact && (o.Imported() || s.promoted && o.Seq > 0)
	return !dated || !o.Modified.After(s.To)
}

// linearProbes is how many of the newest versions Noncurrent tries before it switches to binary search.
const linearProbes = 8

// Noncurrent returns the newest version of the cursor's key that had been written by s.To and has a change number
// below end, or nil if there is none. It also returns the size of that version's row. It does a binary search on
// the 64-bit change numbers, so it needs at most 72 seeks however many versions the key has.
func (s *PastState) Noncurrent(cursor *objects.VersionCursor, end uint64) (newest *objects.VersionRow, size int, err error) {
	// Invariant: all versions numbered end or higher were written after s.To, and newest is the result among the
	// versions numbered below begin.
	for begin, probes := uint64(0), 0; begin < end; probes++ {
		probe := end - 1
		if probes >= linearProbes {
			probe = begin + (end-begin)/2
		}
		if !cursor.SeekOlder(probe) {
			if err := cursor.Older.Error(); err != nil { // the next seek would clear the error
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
