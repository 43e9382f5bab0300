package changes

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// faultyMigration keeps its own record of what clients did, so that it can compare both sides
// without the migration's state.
type faultyMigration struct {
	*migration
	rng       *rand.Rand
	store     *memoryStore
	snapshots [][]storedVersion
	writes    int
	own       []storedVersion    // what clients wrote, newest first
	hidden    map[[2]string]bool // keys and version IDs that clients have deleted or overwritten

	// There is one damage for the whole run. A second one could repeat the bytes of the first,
	// and a migration accepts two identical reads.
	damage fault
	broken atomic.Int64 // how many more requests the source gets wrong
}

// Clients write while the source is changed, cut short, rolled back, hidden and damaged. Pass -for to
// run more rounds.
func TestMigrationUnderFaults(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, rng, more := startSite(t, 1), testrand.New(t), testrand.More(t)
	for round := 0; round < 6 || more(); round++ {
		t.Run(fmt.Sprint("round ", round), func(t *testing.T) {
			store := &memoryStore{versioning: []string{"", storeEnabled}[round%2], directoryOrder: round%3 == 2}
			m := &faultyMigration{rng: rand.New(rand.NewPCG(rng.Uint64(), 0)), store: store, hidden: map[[2]string]bool{}}
			m.migration = s.in(t).newMigration(fmt.Sprint("round-", round), store, "old")
			m.run()
		})
	}
}

// A node is frozen or killed while it copies a large object. Clients overwrite and delete objects before it comes back.
func TestMigrationLosesCarriers(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	s := startLinkedSite(t, 3)
	rng, more := testrand.New(t), testrand.More(t)
	for round := 0; round < 2 || more(); round++ {
		var all []*faultyMigration
		s.loseCarrier(rng, round%2 == 1, func(node int) {
			m := &faultyMigration{store: &memoryStore{}, hidden: map[[2]string]bool{}}
			for i := range 3 {
				m.store.put(fmt.Sprint(i), largeBody(m.data()))
			}
			m.store.add(storedVersion{key: "read twice", data: largeBody(m.data()), etag: "opaque"})
			m.migration = s.newMigration(fmt.Sprint("round-", round, "-", len(all)), m.store, "old")
			m.via = node
			m.start()
			m.until("a copy", func(status admin.Migration) bool { return status.Copied.Versions > 0 })
			all = append(all, m)
		}, func(int) {
			for _, m := range all {
				m.push("PUT", fmt.Sprint(rng.IntN(3)), m.data())
				m.until("the copies", func(status admin.Migration) bool {
					if status.Failed > 0 {
						t.Fatalf("the source is blamed: %+v", status)
					}
					return status.State == admin.MigrationCopied
				})
				m.push("DELETE", fmt.Sprint(rng.IntN(3)), "")
			}
		})
		for _, m := range all {
			m.await(admin.MigrationCopied)
			m.inject(sourceDown)
			m.bucket().wantVersions("when the carrier is back", m.expected())
		}
	}
}

func (m *faultyMigration) run() {
	m.damage = damaging(func(*http.Request) bool { return m.broken.Add(-1) >= 0 })
	for range 40 {
		m.changeSource()
	}
	m.cutShort()
	m.start()
	m.breakSource()
	m.until("the index", func(status admin.Migration) bool { return !status.Indexed.IsZero() })
	m.inject(nil)
	if got, want := len(m.bucket().stored(false)), len(m.store.snapshot()); got != want {
		m.T.Fatalf("the bucket opens with %d versions of %d", got, want)
	}
	for attempt := range 12 {
		if attempt < 3 {
			for range m.rng.IntN(12) {
				[]func(){m.changeSource, m.changeSource, m.write, m.write, m.write, m.rollBack, m.cutShort, m.breakSource}[m.rng.IntN(8)]()
			}
		}
		if m.tryToFinish() {
			m.inject(sourceDown)
			m.bucket().wantVersions("when the migration is finished", m.expected())
			return
		}
	}
	m.T.Fatalf("the migration does not finish: %+v", m.catchUp(true))
}

func (m *faultyMigration) key() string {
	return fmt.Sprint([]string{"app/", "app-worker/", "app/deep/", "k"}[m.rng.IntN(4)], m.rng.IntN(6))
}

func (m *faultyMigration) data() string {
	m.writes++
	return fmt.Sprint("data ", m.writes)
}

func (m *faultyMigration) changeSource() {
	all := m.store.snapshot()
	m.snapshots = append(m.snapshots, all)
	switch n := m.rng.IntN(10); {
	case n == 0:
		m.store.add(storedVersion{key: m.key(), marker: true})
	case n == 1 && len(all) > 0:
		i := m.rng.IntN(len(all))
		m.store.restore(slices.Concat(all[:i], all[i+1:]))
	case n == 2:
		m.store.add(storedVersion{key: m.key(), data: m.data(), etag: fmt.Sprintf("%032x", m.rng.Uint64())})
	default:
		m.store.put(m.key(), m.data())
	}
}

func (m *faultyMigration) rollBack() { m.store.restore(m.snapshots[m.rng.IntN(len(m.snapshots))]) }

// cutShort ends one listing early, as MinIO does after a restart.
func (m *faultyMigration) cutShort() {
	left := 1 + m.rng.IntN(3)
	m.store.cutListings(func(q url.Values) bool {
		if !continues(q) {
			return false
		}
		left--
		return left == 0
	})
}

// breakSource hides the source behind a proxy, or damages its data, for some requests.
func (m *faultyMigration) breakSource() {
	m.broken.Store(1 + m.rng.Int64N(6))
	if m.rng.IntN(2) == 0 {
		m.inject(m.damage)
		return
	}
	m.inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if m.broken.Add(-1) >= 0 {
			next = http.NotFoundHandler()
		}
		next.ServeHTTP(w, r)
	})
}

func (m *faultyMigration) write() {
	all := m.bucket().stored(false)
	switch n := m.rng.IntN(4); {
	case n == 0 && len(all) > 0:
		v := all[m.rng.IntN(len(all))]
		m.bucket().ok("DELETE", v.key, "versionId="+v.id, "")
		m.hide(v.key, v.id)
	case n == 1:
		m.push("DELETE", m.key(), "")
	default:
		m.push("PUT", m.key(), m.data())
	}
}

func (m *faultyMigration) hide(key, id string) {
	m.hidden[[2]string{key, id}] = true
	m.own = slices.DeleteFunc(m.own, func(v storedVersion) bool { return v.key == key && v.id == id })
}

func (m *faultyMigration) push(method, key, data string) {
	id := cmp.Or(m.bucket().ok(method, key, "", data).Header.Get("X-Amz-Version-Id"), "null")
	if m.hide(key, id); method == "PUT" || id != "null" {
		m.own = slices.Insert(m.own, 0, storedVersion{key: key, id: id, data: data, marker: method == "DELETE"})
	}
}

// expected is the source as it is now, below what clients did.
func (m *faultyMigration) expected() []storedVersion {
	return slices.Concat(m.own, slices.DeleteFunc(m.store.snapshot(), func(v storedVersion) bool { return m.hidden[[2]string{v.key, v.id}] }))
}

// tryToFinish acts as an operator who follows the advice of finish. The source may still be broken.
func (m *faultyMigration) tryToFinish() bool {
	ctx, before := m.T.Context(), m.bucket().stored(false)
	m.until("the copies", func(status admin.Migration) bool { return status.Left.Versions == status.Failed })
	c, err := m.operator().EndMigration(ctx, m.name, admin.EndOptions{})
	if err == nil && c.Migration.Ended() {
		return c.Migration.State == admin.MigrationFinished
	}
	c, err = m.operator().CatchUpMigration(ctx, m.name, admin.CatchUpOptions{Limit: 100})
	after := m.bucket().stored(false)
	for _, v := range before {
		if !slices.ContainsFunc(after, func(o storedVersion) bool { return o.key == v.key && o.id == v.id }) {
			m.T.Fatalf("version %s of %s was removed without --delete", v.id, v.key)
		}
	}
	if err != nil {
		m.T.Log(err)
		return false
	}
	for _, d := range c.Differences {
		if d.Kind == "conflict" {
			m.push("PUT", d.Key, m.data())
		}
	}
	if _, err := m.operator().CatchUpMigration(ctx, m.name, admin.CatchUpOptions{Delete: true}); err != nil {
		m.T.Log(err)
	}
	m.start() // retries the failed versions
	return false
}
