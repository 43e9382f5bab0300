package objects

import (
	"context"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A migration copies the versions of a bucket from another object store, the source. It first creates a stub, a
// version without data, for each version of the source. It then either copies the stub's data, or drops the stub,
// which deletes it without copying.
//
// A trace is a row (txn.RowTrace) that records something about the migration that the bucket's versions do not
// show, such as a delete by a client. Traces need cluster version 8.
//
// These are the kinds of trace. The kind follows the bucket's name in the row's key.
const (
	TraceChange = 'c' // a VersionTrace; deleted when the migration ends
	// a version that was copied without verifying an ETag or checksum; kept as long as the Migration row exists
	TraceUnverified = 'u'
)

// maxUnverified limits the number of TraceUnverified rows. Further unverified copies are only counted.
const maxUnverified = 100_000

func tracesPrefix(bucket string) []byte { return append(txn.RowKey(txn.RowTrace, []byte(bucket)), 0) }

func TraceKey(bucket string, kind byte, key string, id VersionID) []byte {
	return append(append(appendEscaped(append(tracesPrefix(bucket), kind), key), 0, 1), id...)
}

// VersionTrace records what has happened in this cluster to one version ID of a key. Without it, a comparison with
// the source could not distinguish a version that the migration missed from one that a client has deleted. If a
// stored trace has only zero fields, the migration added the version after the first listing, and no client has
// changed it.
type VersionTrace struct {
	ByClient bool      // a client has written or deleted the version
	At       time.Time // when a client last wrote or deleted the version, or when the migration dropped its stub
	Locked   bool      // a client has changed the object lock of the version while it was a stub

	// Ended is true if a version from the source was overwritten, deleted or dropped. ETag and Modified then
	// describe that version.
	Ended    bool
	ETag     string
	Modified time.Time
}

func (t *VersionTrace) Code(c *codec.Coder) {
	c.Bool(&t.ByClient)
	c.Time(&t.At)
	c.Bool(&t.Locked)
	c.Bool(&t.Ended)
	c.String(&t.ETag, txn.MaxNameSize)
	c.Time(&t.Modified)
}

// TraceOf returns the trace of a version, or nil if it has none.
func TraceOf(rows pebble.Reader, bucket, key string, id VersionID) (*VersionTrace, error) {
	t := &VersionTrace{}
	if found, err := txn.GetRow(rows, TraceKey(bucket, TraceChange, key, id), t.Code); !found || err != nil {
		return nil, err
	}
	return t, nil
}

// Owns reports whether the version o came from the source, rather than from a client. t is the trace of o, or nil
// if it has none.
func (j *Migration) Owns(o *Object, t *VersionTrace) bool {
	switch {
	case o.Seq != 0:
		return o.Imported()
	case t != nil:
		return !t.ByClient
	// No traces are written between the end of a migration and its reopening. A client may have changed the object
	// during that time, for example by a rename or an append. An object without a trace is therefore treated as a
	// client's, whatever its modification time.
	case j.Reopening.Reopened:
		return false
	}
	return j.Tracked || o.Stub != NoStub || o.Modified.Before(j.Indexed)
}

func (b *BucketState) keepsTraces() bool { return b.Migrating && b.M.Meta.Version() >= txn.Version8 }

// TraceEnd updates the VersionTrace of a version ID when the version with that ID is written, replaced or removed.
// byClient is true for a client's write or delete, and false if the migration drops a stub. `old` is the version
// that had the ID until now, or nil if there was none.
func (b *BucketState) TraceEnd(key string, id VersionID, old *VersionRow, byClient bool) error {
	if !b.keepsTraces() || id != NullVersion && !old.Imported() {
		return nil
	}
	before, err := TraceOf(b.M.Batch, b.Name, key, id)
	if err != nil {
		return err
	}
	var t VersionTrace
	if before != nil {
		t = *before
	}
	if old != nil {
		var j Migration
		if err := txn.Find(b.M.Batch, MigrationKey(b.Name), j.Code, codec.ErrMalformed); err != nil {
			return err
		}
		if j.Owns(&old.Object, before) {
			t.Ended, t.ETag, t.Modified = true, old.ETag, old.Modified
		}
	}
	t.ByClient, t.At, t.Locked = byClient, b.Now(), false
	return b.M.Put(TraceKey(b.Name, TraceChange, key, id), t.Code)
}

// tracePush updates the VersionTrace for a client's write or delete of a key, if the bucket is unversioned or its
// versioning is suspended. In such a bucket, the change replaces the version with the ID NullVersion, which may
// have come from the source.
func (b *BucketState) tracePush(p pushPlan, key string) error {
	if b.Versioning == VersioningEnabled {
		return nil
	}
	return b.TraceEnd(key, NullVersion, p.destroyed, true)
}

// traceLock records that a client has changed the object lock of v, if v is a stub.
func (b *BucketState) traceLock(v *VersionRow, before Lock) error {
	if !b.keepsTraces() || v.Stub == NoStub || v.Lock == before {
		return nil
	}
	return b.M.Put(TraceKey(b.Name, TraceChange, v.Key, v.Version()), (&VersionTrace{Locked: true}).Code)
}

// MayDropStub checks that the migration may delete a stub without copying it. It refuses while a lock that a
// client has set is in force. It ignores a lock that came from the source, because that lock protects the source's
// version, and the stub has no data to protect.
func (b *BucketState) MayDropStub(v *VersionRow) (txn.Result, error) {
	t, err := TraceOf(b.M.Batch, b.Name, v.Key, v.Version())
	if t == nil || !t.Locked {
		return txn.Result{}, err
	}
	return b.CheckLock(v.Lock, false)
}

// TraceUnverifiedCopy records that o was copied without verifying an ETag or checksum. The caller must already
// have added o to j.SizeOnly, the number of such copies.
func (b *BucketState) TraceUnverifiedCopy(j *Migration, o *Object) error {
	if !b.keepsTraces() || j.SizeOnly > maxUnverified {
		return nil
	}
	return b.M.Put(TraceKey(b.Name, TraceUnverified, o.Key, o.Version()), SourceVersionOf(o).Code)
}

// ForgetTraces deletes the traces of a bucket. If a kind is given, it deletes only traces of that kind.
func (m *Machine) ForgetTraces(bucket string, kind ...byte) error {
	prefix := append(tracesPrefix(bucket), kind...)
	if none, err := txn.Empty(m.Batch, prefix); none || err != nil {
		return err
	}
	return m.DeleteSpan(prefix, txn.Successor(prefix))
}

// UnverifiedCopies lists, sorted by key, the versions that a migration has copied although no ETag or checksum
// confirmed their data. Only the first 100,000 are recorded, and only from cluster version 8 on.
func (r *Catalog) UnverifiedCopies(ctx context.Context, bucket string, limit int) ([]SourceVersion, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (all []SourceVersion, err error) {
		err = txn.Scan(rows, append(tracesPrefix(bucket), TraceUnverified), func(_, value []byte) error {
			if len(all) >= limit {
				return txn.ErrStop
			}
			all = append(all, SourceVersion{})
			return codec.Decode(value, all[len(all)-1].Code)
		})
		return all, err
	})
}
