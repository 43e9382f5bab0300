package catalog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// migrationModel is what a migrating bucket should contain.
type migrationModel struct {
	*migrating
	rng        *rand.Rand
	versioning objects.VersioningState
	keys       [4][]*importedVersion // newest first
	imported   []*importedVersion    // including those that were deleted or replaced
	want       objects.Migration     // only its counters are used
}

type importedVersion struct {
	key          int
	id           objects.VersionID
	size         int64
	marker       bool
	stub, failed bool
	seen         objects.Object // the version as the migration worker read it right after indexing
}

func migrationModelKey(i int) string { return fmt.Sprint("k\x00", i) }

// Clients, the migration worker and the operator act in random order. The worker always uses the most outdated
// view of a version that it could have.
func TestMigrationAgainstAModel(t *testing.T) {
	rng := testrand.New(t)
	for round := range 12 {
		source := objects.VersioningState(round % 3)
		m := &migrationModel{migrating: newMigrating(t, objects.MigrationRequest{Versioning: source}), rng: rng, versioning: source}
		m.importAll()
		for range 40 {
			m.step()
			m.compare()
		}
		m.consistent()
	}
}

func (m *migrationModel) importAll() {
	var listing []objects.SourceVersion
	for key := range m.keys {
		count, null := 1, 0
		if m.versioning != objects.Unversioned {
			count, null = 1+m.rng.IntN(4), m.rng.IntN(5)
		}
		for i := range count {
			v := &importedVersion{key: key, id: objects.VersionID(fmt.Sprint("v.", i)), marker: m.versioning != objects.Unversioned && m.rng.IntN(4) == 0}
			if i == null {
				v.id = objects.NullVersion
			} else if m.rng.IntN(2) == 0 {
				v.id = objects.NewVersionID(objects.FirstSeq-1-m.rng.Uint64N(4), testRequest(uint64(i)))[:16] + objects.VersionID(fmt.Sprintf("%016x", i))
			}
			if v.stub = !v.marker; v.stub {
				v.size = 1 + m.rng.Int64N(100)
				m.want.Total.Add(1, v.size)
				m.want.Left.Add(1, v.size)
				m.imported = append(m.imported, v)
			}
			s := listedAtSource(migrationModelKey(key), v.id, v.size, i)
			s.DeleteMarker = v.marker
			listing, m.keys[key] = append(listing, s), append(m.keys[key], v)
		}
	}
	for page := range slices.Chunk(listing, 1+m.rng.IntN(5)) {
		m.index(false, page...)
	}
	m.index(true)
	for _, v := range m.imported {
		v.seen = m.version("m", migrationModelKey(v.key), v.id)
	}
}

// end moves a stub from the counter Left to the counter outcome.
func (m *migrationModel) end(v *importedVersion, outcome *objects.Amount) {
	if v.failed {
		m.want.Failed--
	}
	if v.stub {
		m.want.Left.Add(-1, v.size)
		outcome.Add(1, v.size)
	}
	v.stub, v.failed = false, false
}

func (m *migrationModel) remove(key int, id objects.VersionID, outcome *objects.Amount) {
	if i := slices.IndexFunc(m.keys[key], func(v *importedVersion) bool { return v.id == id }); i >= 0 {
		m.end(m.keys[key][i], outcome)
		m.keys[key] = slices.Delete(m.keys[key], i, i+1)
	}
}

func (m *migrationModel) push(v *importedVersion) {
	if m.versioning != objects.VersioningEnabled {
		m.remove(v.key, objects.NullVersion, &m.want.Replaced)
	}
	if !v.marker || m.versioning != objects.Unversioned {
		m.keys[v.key] = slices.Insert(m.keys[v.key], 0, v)
	}
}

func (m *migrationModel) step() {
	ctx, key := m.t.Context(), m.rng.IntN(len(m.keys))
	switch action := m.rng.IntN(12); {
	case action == 0:
		m.push(&importedVersion{key: key, size: 7, id: m.put("m", migrationModelKey(key), 7).Version()})
	case action == 1:
		d, err := m.DeleteCurrent(ctx, "m", migrationModelKey(key), nil)
		m.ok(err)
		m.push(&importedVersion{key: key, marker: true, id: d.VersionID})
	case action <= 3 && len(m.keys[key]) > 0:
		id := m.keys[key][m.rng.IntN(len(m.keys[key]))].id
		m.destroy("m", migrationModelKey(key), id)
		m.remove(key, id, &m.want.Replaced)
	case action == 4:
		m.versioning = objects.VersioningEnabled + objects.VersioningState(m.rng.IntN(2))
		m.setVersioning("m", m.versioning)
	case action == 5:
		m.ok(m.Reindex(ctx))
		_, err := m.BuildIndex(ctx)
		m.ok(err)
	case len(m.imported) > 0:
		m.work(m.imported[m.rng.IntN(len(m.imported))])
	}
}

func (m *migrationModel) work(v *importedVersion) {
	ctx, want := m.t.Context(), error(nil)
	if !v.stub {
		want = txn.ErrStubGone
	}
	switch m.rng.IntN(5) {
	case 0:
		_, err := m.DescribeStub(ctx, v.seen, transfer.Description{Tags: objects.Tags{"a": "1"}})
		m.is(err, want)
	case 1, 2:
		if m.is(m.FailStub(ctx, v.seen, objects.StubFailure{Failure: "down"}), want); v.stub && !v.failed {
			v.failed = true
			m.want.Failed++
		}
	case 3:
		m.is(m.fill(v.seen), want)
		m.end(v, &m.want.Copied)
	case 4:
		if m.is(m.DropStub(ctx, v.seen), want); v.stub {
			m.remove(v.key, v.id, &m.want.Dropped)
		}
	}
}

func (m *migrationModel) compare() {
	var stubs, failed []string
	for key, versions := range m.keys {
		var ids []objects.VersionID
		for _, v := range versions {
			o := m.version("m", migrationModelKey(key), v.id)
			m.equal([]any{o.Size, o.DeleteMarker, o.Stub != objects.NoStub}, []any{v.size, v.marker, v.stub})
			if ids = append(ids, v.id); v.stub {
				stubs = append(stubs, o.Key+string(v.id))
			}
			if v.failed {
				failed = append(failed, o.Key+string(v.id))
			}
		}
		m.history("m", migrationModelKey(key), ids...)
	}
	m.equal(m.walk(false), stubs)
	m.equal(m.walk(true), failed)
	counters := func(j objects.Migration) []any {
		return []any{j.Total, j.Left, j.Copied, j.Replaced, j.Dropped, j.Failed}
	}
	m.equal(counters(m.reread()), counters(m.want))
	if m.b.garbage()[objects.Object{}.ID] {
		m.t.Fatal("a stub is in the garbage queue")
	}
}

func (m *migrationModel) walk(failed bool) (names []string) {
	for q := (transfer.StubQuery{Failed: failed, Limit: 2}); ; {
		page, err := m.Stubs(m.t.Context(), "m", q)
		m.ok(err)
		for _, s := range page {
			names, q.After = append(names, s.Key+string(s.Version())), &s.Object
		}
		if len(page) < q.Limit {
			return names
		}
	}
}
