package catalog

import (
	"context"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Rows W say what the versions of a migrating bucket cannot say themselves. They need Version8.
// The byte after the bucket's name says which kind a row is.
const (
	traceChange     = 'c' // a versionTrace; deleted when the migration ends
	traceUnverified = 'u' // a copy that no ETag or checksum confirmed; stays with row J
)

// maxUnverified limits the rows that name unverified copies. Further ones are only counted.
const maxUnverified = 100_000

func tracesPrefix(bucket string) []byte { return append(rowKey(rowTrace, []byte(bucket)), 0) }

func traceKey(bucket string, kind byte, key string, id VersionID) []byte {
	return append(append(appendEscaped(append(tracesPrefix(bucket), kind), key), 0, 1), id...)
}

// versionTrace is what has happened here to one version ID of a key. Without it, a comparison with
// the source could not tell a version that was never indexed from one that a client has deleted.
// An empty trace says that the version is an import.
type versionTrace struct {
	ByClient bool      // a client has written or deleted the version
	At       time.Time // when it last did
	Locked   bool      // a client has changed the lock of the stub

	// The import that was overwritten, deleted or dropped, if Ended is set.
	Ended    bool
	ETag     string
	Modified time.Time
}

func (t *versionTrace) code(c *codec.Coder) {
	c.Bool(&t.ByClient)
	c.Time(&t.At)
	c.Bool(&t.Locked)
	c.Bool(&t.Ended)
	c.String(&t.ETag, maxNameSize)
	c.Time(&t.Modified)
}

// traceOf returns nil if a version has no trace.
func traceOf(rows pebble.Reader, bucket, key string, id VersionID) (*versionTrace, error) {
	t := &versionTrace{}
	if found, err := getRow(rows, traceKey(bucket, traceChange, key, id), t.code); !found || err != nil {
		return nil, err
	}
	return t, nil
}

// owns reports whether a version came from the source. t is its trace, or nil.
func (j *Migration) owns(o *Object, t *versionTrace) bool {
	switch {
	case o.Seq != 0:
		return o.imported()
	case t != nil:
		return !t.ByClient
	}
	return j.Tracked || o.Stub != NoStub || o.Modified.Before(j.Indexed)
}

func (b *bucketState) keepsTraces() bool { return b.Migrating && b.m.meta.version() >= Version8 }

// traceEnd records that a version ID was written, deleted or dropped. old is the version that had
// the ID until now, or nil.
func (b *bucketState) traceEnd(key string, id VersionID, old *versionRow, byClient bool) error {
	if !b.keepsTraces() || id != NullVersion && !old.imported() {
		return nil
	}
	before, err := traceOf(b.m.batch, b.Name, key, id)
	if err != nil {
		return err
	}
	var t versionTrace
	if before != nil {
		t = *before
	}
	if old != nil {
		var j Migration
		if err := find(b.m.batch, migrationKey(b.Name), j.code, codec.ErrMalformed); err != nil {
			return err
		}
		if j.owns(&old.Object, before) {
			t.Ended, t.ETag, t.Modified = true, old.ETag, old.Modified
		}
	}
	t.ByClient, t.At, t.Locked = byClient, b.now(), false
	return b.m.put(traceKey(b.Name, traceChange, key, id), t.code)
}

// tracePush records a client's write or delete, if it takes the place of the null version.
func (b *bucketState) tracePush(p pushPlan, key string) error {
	if b.Versioning == VersioningEnabled {
		return nil
	}
	return b.traceEnd(key, NullVersion, p.destroyed, true)
}

// traceLock records that a client has changed the lock of a version, if that is a stub.
func (b *bucketState) traceLock(v *versionRow, before Lock) error {
	if !b.keepsTraces() || v.Stub == NoStub || v.Lock == before {
		return nil
	}
	return b.m.put(traceKey(b.Name, traceChange, v.Key, v.Version()), (&versionTrace{Locked: true}).code)
}

// mayDropStub refuses while a lock that a client has set is in force. A lock that came from the
// source protects the source's version, and there is no data here.
func (b *bucketState) mayDropStub(v *versionRow) (Result, error) {
	t, err := traceOf(b.m.batch, b.Name, v.Key, v.Version())
	if t == nil || !t.Locked {
		return Result{}, err
	}
	return b.checkLock(v.Lock, false)
}

// traceUnverifiedCopy names a copy that j.SizeOnly has just counted.
func (b *bucketState) traceUnverifiedCopy(j *Migration, o *Object) error {
	if !b.keepsTraces() || j.SizeOnly > maxUnverified {
		return nil
	}
	return b.m.put(traceKey(b.Name, traceUnverified, o.Key, o.Version()), sourceVersionOf(o).code)
}

// forgetTraces deletes the rows W of a bucket: those of one kind, or all.
func (m *Machine) forgetTraces(bucket string, kind ...byte) error {
	prefix := append(tracesPrefix(bucket), kind...)
	if none, err := empty(m.batch, prefix); none || err != nil {
		return err
	}
	return m.deleteSpan(prefix, successor(prefix))
}

// UnverifiedCopies lists, by key, the versions that a migration has copied although no ETag or
// checksum confirmed their bytes. It knows the first 100,000 since cluster version 8.
func (r *Catalog) UnverifiedCopies(ctx context.Context, bucket string, limit int) ([]SourceVersion, error) {
	return query(ctx, r, func(rows pebble.Reader) (all []SourceVersion, err error) {
		err = scan(rows, append(tracesPrefix(bucket), traceUnverified), func(_, value []byte) error {
			if len(all) >= limit {
				return errStop
			}
			all = append(all, SourceVersion{})
			return codec.Decode(value, all[len(all)-1].code)
		})
		return all, err
	})
}
