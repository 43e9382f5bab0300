package transfer

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A point-in-time restore returns a versioned bucket to its state at an earlier time, the target time. It proceeds
// in steps, each of which covers a range of keys. This file plans one step. The versions of a key are ordered by
// their change number (Seq), and the newest has the highest.

// These are the limits on one step.
const (
	maxRestoreChanges = 256  // keys that change or are skipped
	maxRestoreChecks  = 4096 // keys that are compared
	// total size of the stored metadata of the versions that the step writes; also keeps the command below
	// txn.UsualCommandSize
	maxRestoreBytes = 256 << 10
)

// RestoreChange gives a key a new current version.
type RestoreChange struct {
	Key    string
	Delete bool   // add a delete marker; the fields below are then zero
	Seq    uint64 // the change number of the noncurrent version to copy
	// DataKey is the key that encrypts the version's data, in its stored (encrypted) form. The caller may
	// re-encrypt it before it passes the plan to StepRestore.
	DataKey []byte

	// Version and Upload describe the version to copy. They are not encoded in the command.
	Version objects.VersionID
	Upload  layout.UploadID
}

func (x *RestoreChange) Code(c *codec.Coder) {
	c.String(&x.Key, txn.MaxKeySize)
	if c.Bool(&x.Delete); !x.Delete {
		c.Uint(&x.Seq)
		objects.CodeDataKey(c, &x.DataKey)
	}
}

// RestorePlan lists the changes for one step of a restore.
type RestorePlan struct {
	Changes []RestoreChange
	Skipped []string // keys that cannot be restored, because their version at the target time, or its KMS key, was deleted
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
		if version != nil { // it must not replace a readable version
			if _, deleted, err := objects.KMSKeyOf(rows, version.DataKey); err != nil {
				return plan, err
			} else if deleted {
				plan.Skipped = append(plan.Skipped, current.Key)
				continue
			}
		}
		if plan.add(&current.Object, version, req.To) {
			size += len(cursor.Current.Value()) + thenSize
		}
	}
	return plan, nil
}

// add plans the change for one key, and reports whether the key changes. `current` is the key's current version,
// and `to` is the target time. `version` is the newest existing version that had been written by the target time,
// or nil if there is none.
func (p *RestorePlan) add(current *objects.Object, version *objects.VersionRow, to time.Time) bool {
	switch absent := version == nil || version.DeleteMarker; {
	// `version` had already been replaced by the target time, so the version that was current then must have been
	// permanently deleted.
	case version != nil && !version.Superseded.After(to):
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

// sameContent reports whether making a copy of b the current version in place of a would change only the version
// ID and the modification time. A restore skips such keys, so that it can be repeated, for example after an abort,
// without adding duplicate versions.
func sameContent(a, b *objects.Object) bool {
	return !a.DeleteMarker && a.ID == b.ID && a.ETag == b.ETag && maps.Equal(a.Headers, b.Headers) && maps.Equal(a.Tags, b.Tags) &&
		a.Owner == b.Owner && a.PublicRead == b.PublicRead && a.Checksum.Algorithm == b.Checksum.Algorithm && bytes.Equal(a.Checksum.Sum, b.Checksum.Sum) &&
		sse.Of(a.DataKey) == sse.Of(b.DataKey)
}

// PastState finds the object versions that were current at the target time To. Versions with a change number up to
// Base have no reliable modification time. They normally count as older than the target time. See
// PastState.includes for the exception.
type PastState struct {
	To   time.Time
	Base uint64

	// To is before the bucket's horizon: versions that were current at To may have been permanently deleted, so
	// the restore is best effort
	inexact  bool
	promoted bool // the bucket used to be a read-only replica of a bucket in another cluster
}

// includes reports whether a version had been written by the time s.To. If so, the same is true of all older
// versions of its key.
//
// A version with a change number up to s.Base has an unreliable modification time, so it normally counts as
// written before s.To. This applies to all migrated versions, and to all versions that the bucket received while
// it was a replica, whose times come from another system's clock. In an inexact restore, however, s.To may be
// earlier than some of those versions were written. Their modification times are the only evidence of that, so an
// inexact restore does compare the times of migrated and replicated versions with s.To.
func (s *PastState) includes(o *objects.Object) bool {
	dated := o.Seq > s.Base || s.inexact && (o.Imported() || s.promoted && o.Seq > 0)
	return !dated || !o.Modified.After(s.To)
}

// linearProbes is how many of the newest versions the method Noncurrent tries before it switches to binary search.
const linearProbes = 8

// Noncurrent searches the noncurrent versions of the cursor's key whose change numbers are less than `end`. It
// returns the newest one that had been written by s.To, or nil if there is none. It also returns the stored size
// of that version's metadata. After linearProbes seeks it does a binary search on the 64-bit change numbers, so it
// needs at most 72 seeks however many versions the key has.
func (s *PastState) Noncurrent(cursor *objects.VersionCursor, end uint64) (newest *objects.VersionRow, size int, err error) {
	// The change numbers that remain to be searched are in the range [begin, end). All versions above that range
	// were written after s.To. `newest` is the newest version below the range, or nil if there is none.
	for begin, probes := uint64(0), 0; begin < end; probes++ {
		probe := end - 1
		if probes >= linearProbes {
			probe = begin + (end-begin)/2
		}
		if !cursor.SeekOlder(probe) {
			if err := cursor.Older.Error(); err != nil { // checked here because the next seek would clear the error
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
