package catalog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Limits of one step that builds or deletes the index of a migration.
const (
	maxStubs     = 256
	maxStubBytes = 128 << 10 // of keys
)

// maxIndexedBytes keeps the sizes that a source claims from overflowing the usage counters.
const maxIndexedBytes = 100 << 50

// SourceVersion is one entry in the listing of a migration's source.
type SourceVersion struct {
	Key          string
	VersionID    VersionID // "" or NullVersion for the null version
	DeleteMarker bool
	Size         int64
	ETag         string // without quotes
	Modified     time.Time
}

func (s *SourceVersion) code(c *codec.Coder) {
	c.String(&s.Key, maxKeySize)
	s.VersionID.code(c)
	c.Bool(&s.DeleteMarker)
	c.Size(&s.Size)
	c.String(&s.ETag, maxNameSize)
	c.Time(&s.Modified)
}

// check returns why the entry cannot follow the given key in the listing of a source, or nil.
func (s *SourceVersion) check(after string, source VersioningState) error {
	var problem string
	switch null := s.VersionID == "" || s.VersionID == NullVersion; {
	case s.Key == "" || len(s.Key) > maxKeySize:
		problem = fmt.Sprintf("does not have 1 to %d bytes", maxKeySize)
	case s.Key < after:
		problem = fmt.Sprintf("is listed after %.200q, but keys must be in byte order", after)
	case source == Unversioned && (s.DeleteMarker || !null):
		problem = "has versions, but the source was not versioned when the migration started"
	case !null && !s.VersionID.Importable():
		problem = fmt.Sprintf("has a version ID that is not printable text of at most %d bytes", maxNameSize)
	case !printable(s.ETag):
		problem = fmt.Sprintf("has an ETag that is not printable text of at most %d bytes", maxNameSize)
	case s.Size < 0 || s.Size > MaxObjectSize:
		problem = fmt.Sprintf("has the size %d", s.Size)
	case !validDate(s.Modified):
		problem = "has a modification time outside the years 1970 to 9999"
	default:
		return nil
	}
	return fmt.Errorf("%w: the source's key %.200q %s", ErrInvalid, s.Key, problem)
}

func (s *SourceVersion) object(bucket string) Object {
	o := Object{Bucket: bucket, Key: s.Key, Modified: s.Modified, DeleteMarker: s.DeleteMarker}
	if s.VersionID != NullVersion {
		o.VersionID = s.VersionID
	}
	if !s.DeleteMarker {
		o.Size, o.ETag, o.Stub = s.Size, s.ETag, StubListed
	}
	return o
}

// indexStubs adds the next entries of the source's listing. The step number makes a repeat fail.
type indexStubs struct {
	Job      migrationRef
	Step     uint64
	Versions []SourceVersion
	Next     *ListPosition // nil if the page continues in the next step
	Done     bool
}

func (*indexStubs) kind() commandKind { return kindIndexStubs }
func (x *indexStubs) code(c *codec.Coder) {
	x.Job.code(c)
	c.Uint(&x.Step)
	codec.List(c, &x.Versions, maxStubs, (*SourceVersion).code)
	codePointer(c, &x.Next, (*ListPosition).code)
	c.Bool(&x.Done)
}

func (x *indexStubs) apply(m *Machine) (Result, error) {
	b, j, r, err := m.openMigration(x.Job)
	if refused(r, err) {
		return r, err
	}
	if j.State != MigrationIndexing || j.step != x.Step {
		return refuse(ErrMigrationChanged), nil
	}
	rows, r, err := x.plan(b, j)
	if refused(r, err) {
		return r, err
	}
	for _, v := range rows {
		if err = errors.Join(err, b.insert(v)); v.DeleteMarker {
			j.Markers++
			continue
		}
		j.Total.add(1, v.Size)
		j.Left.add(1, v.Size)
		err = errors.Join(err, m.put(stubKey(&v.Object), codeFailure(new(string))))
	}
	if j.step, j.partial, j.Error = j.step+1, x.Next == nil, ""; x.Next != nil {
		j.Position = *x.Next
	}
	if x.Done {
		err = errors.Join(err, b.completeIndex(j))
	}
	return m.saveMigration(j, err, b.save())
}

// plan returns the rows to write, and advances j.last. The versions of a key count down from just
// below firstSeq, so they are older than every local write. A version that is listed twice is skipped.
func (x *indexStubs) plan(b *bucketState, j *Migration) (rows []*versionRow, r Result, err error) {
	var delta Usage
	planned := map[[2]string]bool{}
	for i := range x.Versions {
		s := &x.Versions[i]
		v := &versionRow{Object: s.object(b.Name), current: s.Key != j.last.key}
		if s.check(j.last.key, j.Versioning) != nil {
			return nil, refuse(ErrInvalid), nil //nolint:nilerr // a refusal is a result
		}
		name := [2]string{s.Key, string(v.VersionID)}
		if !v.current {
			stored, err := findVersion(b.m.batch, b.Name, s.Key, v.Version())
			switch {
			case err != nil:
				return nil, r, err
			case stored != nil || planned[name]:
				continue
			case j.last.seq <= 1:
				return nil, refuse(ErrInvalid), nil
			}
			v.Seq, v.Superseded = j.last.seq-1, j.last.modified
		} else if b.Versioning != Unversioned {
			v.Seq = firstSeq - 1
		}
		planned[name], j.last = true, indexedVersion{s.Key, v.Seq, v.Modified}
		rows, delta = append(rows, v), delta.plus(v.usage())
	}
	if j.Total.Bytes+delta.Bytes+delta.NoncurrentBytes > maxIndexedBytes {
		return nil, refuse(ErrInvalid), nil
	}
	r, err = b.m.admit(usageChange{b, delta})
	return rows, r, err
}

// completeIndex opens the bucket to clients. Earlier times cannot be restored exactly, because the
// source may have deleted versions.
func (b *bucketState) completeIndex(j *Migration) (err error) {
	b.Indexing, j.State, j.Indexed = false, MigrationCopying, b.m.now
	if b.Versioning != Unversioned {
		err = b.tick()
		b.Horizon = b.Stamp
	}
	return errors.Join(err, b.saveBucket(),
		b.m.noteMigration(j, "the index of %d versions is complete, and clients can use the bucket", j.Total.Versions))
}

// IndexStubs adds the page of the source's listing that begins at j.Position: keys in byte order, and
// the versions of a key newest first. next is where the following page begins. If done is set, the
// index is complete and the bucket opens to clients.
//
// A large page takes several commands. After an error, read the migration again and continue at its
// Position; what is already indexed is skipped. ErrInvalid comes with the key that is at fault.
func (r *Catalog) IndexStubs(ctx context.Context, j Migration, page []SourceVersion, next ListPosition, done bool) (Migration, error) {
	for j.partial && len(page) > 0 && page[0].Key < j.last.key {
		page = page[1:]
	}
	after, total := j.last.key, j.Total.Bytes
	for i := range page {
		if err := page[i].check(after, j.Versioning); err != nil {
			return j, err
		}
		if after, total = page[i].Key, total+page[i].Size; total > maxIndexedBytes {
			return j, fmt.Errorf("%w: the source lists more than 100 PiB up to the key %.200q", ErrInvalid, after)
		}
	}
	for {
		n := 0
		for size := 0; n < min(len(page), maxStubs) && size < maxStubBytes; n++ {
			size += len(page[n].Key)
		}
		x := &indexStubs{Job: j.ref(), Step: j.step, Versions: page[:n]}
		if page = page[n:]; len(page) == 0 {
			x.Next, x.Done = &next, done
		}
		var now Migration
		if err := r.proposeFor(ctx, x, now.code); err != nil {
			return j, err
		}
		if j = now; len(page) == 0 {
			return j, nil
		}
	}
}

// cancelMigration deletes some versions of an incomplete index. The last step deletes the job and
// opens the bucket. No client has written to it, and no stub was filled.
type cancelMigration struct{ Job migrationRef }

func (*cancelMigration) kind() commandKind     { return kindCancelMigration }
func (x *cancelMigration) code(c *codec.Coder) { x.Job.code(c) }

func (x *cancelMigration) apply(m *Machine) (Result, error) {
	b, j, r, err := m.openMigration(x.Job)
	switch {
	case refused(r, err):
		return r, err
	case j.State == MigrationCopying:
		return refuse(ErrMigrating), nil
	case j.State == MigrationIndexing:
		j.State, j.last = MigrationCanceling, indexedVersion{}
	}
	rows, err := b.nextToCancel(j.last.key)
	if err != nil {
		return Result{}, err
	}
	if len(rows) == 0 {
		b.Migrating, b.Indexing = false, false
		return Result{}, errors.Join(b.saveBucket(), m.delete(migrationKey(b.Name)), m.noteMigration(j, "canceled"))
	}
	for _, v := range rows {
		if !v.DeleteMarker {
			err = errors.Join(err, m.endStub(j, &v.Object, &j.Dropped))
		}
		err, j.last.key = errors.Join(err, b.remove(v, false)), v.Key
	}
	return Result{}, errors.Join(err, b.save(), m.put(migrationKey(b.Name), j.code))
}

// nextToCancel returns up to maxStubs versions from a key on. A current version comes after the
// other versions of its key, which must not exist without it.
func (b *bucketState) nextToCancel(from string) (rows []*versionRow, err error) {
	c, err := newVersionCursor(b.m.batch, b.Name, "")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	for ok := c.seek(from); ok && len(rows) < maxStubs; ok = c.nextKey() {
		current, err := c.version()
		if err != nil {
			return nil, err
		}
		for below := uint64(math.MaxUint64); c.seekOlder(below); {
			v, err := c.version()
			if rows, below = append(rows, &v), v.Seq-1; err != nil || len(rows) == maxStubs {
				return rows, err
			}
		}
		rows = append(rows, &current)
	}
	return rows, nil
}

// CancelMigration deletes a migration whose index is not complete, and leaves the bucket empty and
// open. If it fails halfway, call it again. Once the index is complete it returns ErrMigrating.
func (r *Catalog) CancelMigration(ctx context.Context, j Migration) error {
	for {
		if err := r.do(ctx, &cancelMigration{j.ref()}); errors.Is(err, ErrMigrationChanged) {
			return nil
		} else if err != nil {
			return err
		}
	}
}
