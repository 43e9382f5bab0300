package objects

import (
	"context"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Rows W say what the versions of a migrating bucket cannot say themselves. They need Version8.
// The byte after the bucket's name says which kind a row is.
const (
	TraceChange     = 'c' // a VersionTrace; deleted when the migration ends
	TraceUnverified = 'u' // a copy that no ETag or checksum confirmed; stays with row J
)

// maxUnverified limits the rows that name unverified copies. Further ones are only counted.
const maxUnverified = 100_000

func tracesPrefix(bucket string) []byte { return append(txn.RowKey(txn.RowTrace, []byte(bucket)), 0) }

func TraceKey(bucket string, kind byte, key string, id VersionID) []byte {
	return append(append(appendEscaped(append(tracesPrefix(bucket), kind), key), 0, 1), id...)
}

// VersionTrace is what has happened here to one version ID of a key. Without it, a comparison with
// the source could not tell a version that was never indexed from one that a client has deleted.
// An empty trace says that the version is an import.
type VersionTrace struct {
	ByClient bool      // a client has written or deleted the version
	At       time.Time // when it last did
	Locked   bool      // a client has changed the lock of the stub

	// The import that was overwritten, deleted or dropped, if Ended is set.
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

// TraceOf returns nil if a version has no trace.
func TraceOf(rows pebble.Reader, bucket, key string, id VersionID) (*VersionTrace, error) {
	t := &VersionTrace{}
	if found, err := txn.GetRow(rows, TraceKey(bucket, TraceChange, key, id), t.Code); !found || err != nil {
		return nil, err
	}
	return t, nil
}

// Owns reports whether a version came from the source. t is its trace, or nil.
func (j *Migration) Owns(o *Object, t *VersionTrace) bool {
	switch {
	case o.Seq != 0:
		return o.Imported()
	case t != nil:
		return !t.ByClient
	case j.Reopening.Reopened: // clients may have renamed or appended to any object, so its time proves nothing
		return false
	}
	return j.Tracked || o.Stub != NoStub || o.Modified.Before(j.Indexed)
}

func (b *BucketState) keepsTraces() bool { return b.Migrating && b.M.Meta.Version() >= txn.Version8 }

// TraceEnd records that a version ID was written, deleted or dropped. old is the version that had
// the ID until now, or nil.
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

// tracePush records a client's write or delete, if it takes the place of the null version.
func (b *BucketState) tracePush(p pushPlan, key string) error {
	if b.Versioning == VersioningEnabled {
		return nil
	}
	return b.TraceEnd(key, NullVersion, p.destroyed, true)
}

// traceLock records that a client has changed the lock of a version, if that is a stub.
func (b *BucketState) traceLock(v *VersionRow, before Lock) error {
	if !b.keepsTraces() || v.Stub == NoStub || v.Lock == before {
		return nil
	}
	return b.M.Put(TraceKey(b.Name, TraceChange, v.Key, v.Version()), (&VersionTrace{Locked: true}).Code)
}

// MayDropStub refuses while a lock that a client has set is in force. A lock that came from the
// source protects the source's version, and there is no data here.
func (b *BucketState) MayDropStub(v *VersionRow) (txn.Result, error) {
	t, err := TraceOf(b.M.Batch, b.Name, v.Key, v.Version())
	if t == nil || !t.Locked {
		return txn.Result{}, err
	}
	return b.CheckLock(v.Lock, false)
}

// TraceUnverifiedCopy names a copy that j.SizeOnly has just counted.
func (b *BucketState) TraceUnverifiedCopy(j *Migration, o *Object) error {
	if !b.keepsTraces() || j.SizeOnly > maxUnverified {
		return nil
	}
	return b.M.Put(TraceKey(b.Name, TraceUnverified, o.Key, o.Version()), SourceVersionOf(o).Code)
}

// ForgetTraces deletes the rows W of a bucket: those of one kind, or all.
func (m *Machine) ForgetTraces(bucket string, kind ...byte) error {
	prefix := append(tracesPrefix(bucket), kind...)
	if none, err := txn.Empty(m.Batch, prefix); none || err != nil {
		return err
	}
	return m.DeleteSpan(prefix, txn.Successor(prefix))
}

// UnverifiedCopies lists, by key, the versions that a migration has copied although no ETag or
// checksum confirmed their bytes. It knows the first 100,000 since cluster version 8.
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
