package txn

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/cache"

	"github.com/cockroachdb/pebble/v2"
)

// A table is a group of rows (key-value pairs in Pebble) that nearly every request reads and few commands write.
// Queries on a table can be cached; see "Cached queries" in DESIGN.md.
type table int

const (
	// AccessTable holds users, access keys, policies, user groups and identity providers. It also holds targets,
	// the configured external endpoints such as webhooks.
	AccessTable table = iota
	BucketTable       // buckets and their settings
	Tables
)

// Generations counts the changes of each cached table. The value of a table's counter is called its generation,
// and a cached result is valid for one generation only.
type Generations struct {
	counters    [Tables]atomic.Uint64
	unpublished atomic.Bool // true while readers may see changed rows for which the counters have not been raised yet
}

// BeginChange marks the start of a period in which queries may see new rows although the generations have not been
// raised yet. If queries can run concurrently with a change of rows, BeginChange must be called before that
// change. Machine.RaiseGenerations ends the period.
func (g *Generations) BeginChange() { g.unpublished.Store(true) }

// Invalidate raises the generation of every table, so that no cached result is used again.
func (g *Generations) Invalidate() {
	for t := range g.counters {
		g.counters[t].Add(1)
	}
}

func (g *Generations) Of(t table) uint64 { return g.counters[t].Load() }

// unchanged reports whether table t still has the given generation and no change is in progress. If so, no reader
// can have seen rows of t that are newer than that generation.
func (g *Generations) unchanged(t table, generation uint64) bool {
	return !g.unpublished.Load() && g.Of(t) == generation
}

// touch records that the row with this key was written, so that the cached queries on its table are invalidated.
// It also records the buckets whose change feeds may need attention, so that the worker that delivers their
// entries can be woken.
func (m *Machine) touch(key []byte) {
	switch key[0] {
	case RowUser, RowAccess, RowItem:
		m.Touched[AccessTable] = true
	case RowBucket, RowSetting:
		m.Touched[BucketTable] = true
		fallthrough
	case RowFeed, RowConsumer:
		bucket, _, _ := bytes.Cut(key[1:], []byte{0})
		m.FeedsTouched.Add(string(bucket))
	}
}

// RaiseGenerations raises the generation of each table that was written since the last call, and ends the period
// that BeginChange started.
func (m *Machine) RaiseGenerations(g *Generations) {
	for t, touched := range m.Touched {
		if touched {
			g.counters[t].Add(1)
		}
	}
	g.unpublished.Store(false)
	m.Touched = [Tables]bool{}
}

// Freshness says how old the result of a read may be.
type Freshness uint8

const (
	// ReadRecent may return results that are out of date by up to one second (metadata.PermissionsAge). A result of
	// "not found" is always confirmed with a linearizable read.
	ReadRecent Freshness = iota
	// ReadCurrent is linearizable.
	ReadCurrent
)

const (
	CacheBytes      = 16 << 20 // the size limit of each cache
	CacheEntryBytes = 512      // the estimated memory overhead of one entry: its structs, its short strings and its share of the map
)

// Cache holds immutable query results of one generation. The zero value is empty.
type Cache[V any] struct {
	mu      sync.Mutex // serializes calls of Add; readers take no lock
	current atomic.Pointer[generationOf[V]]
}

type generationOf[V any] struct {
	number uint64
	values cache.Map[string, V]
}

// Get returns the value of key, if the cache holds the given generation and contains the key.
func (c *Cache[V]) Get(generation uint64, key string) (v V, ok bool) {
	if g := c.current.Load(); g != nil && g.number == generation {
		return g.values.Get(key)
	}
	return v, false
}

// Add stores a value that was read at the given generation, and returns the value that the caller should use. If
// another reader has already stored a value for key, Add returns that value instead. A newer generation empties
// the cache, and a value of an older generation is not stored.
func (c *Cache[V]) Add(generation uint64, key string, value V, bytes int) V {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.current.Load()
	if g == nil || generation > g.number {
		g = &generationOf[V]{number: generation}
		c.current.Store(g)
	} else if generation < g.number {
		return value
	}
	if first, ok := g.values.Get(key); ok {
		return first
	}
	g.values.Put(strings.Clone(key), value, bytes+CacheEntryBytes+len(key), CacheBytes) // key may be a substring of a large request header; cloning it lets the header be freed
	return value
}

// Size returns the estimated size of the cached values in bytes.
func (c *Cache[V]) Size() int {
	if g := c.current.Load(); g != nil {
		return g.values.Size()
	}
	return 0
}

// CachedQuery is a query whose result depends only on its key and on the rows of one table.
type CachedQuery[V any] struct {
	Table  table
	Absent error // the "not found" error, which Run confirms with a linearizable read
	Load   func(pebble.Reader, string) (value V, bytes int, err error)
}

// Run returns the result of the query for key, with the given freshness. It uses the cache c, but does not cache
// errors. Run first waits for this node's copy of the registry to catch up, as for a linearizable read. It skips
// that wait if f is ReadRecent and the copy is at most one second out of date.
func (q *CachedQuery[V]) Run(ctx context.Context, r *Client, c *Cache[V], key string, f Freshness) (v V, err error) {
	if f == ReadRecent && r.Replica.Recent() {
		if v, err = q.Local(r, c, key); err == nil || !errors.Is(err, q.Absent) {
			return v, err
		}
	}
	if err := r.Replica.Sync(ctx); err != nil {
		return v, err
	}
	return q.Local(r, c, key)
}

// Local returns the result of the query from the cache or from this node's rows, which may lag.
//
// Local loads the generation before it reads the rows, and the state machine raises the generation after it has
// written the rows. A result that is cached under a generation therefore includes all changes up to that
// generation.
func (q *CachedQuery[V]) Local(r *Client, c *Cache[V], key string) (none V, err error) {
	if err := r.Replica.InService(); err != nil {
		return none, err
	}
	generation := r.Replica.Generations().Of(q.Table)
	if v, ok := c.Get(generation, key); ok {
		return v, nil
	}
	var v V
	var bytes int
	err = View(r.Replica, func(rows pebble.Reader) (err error) {
		v, bytes, err = q.Load(rows, key)
		return err
	})
	if err != nil {
		return none, err
	}
	return c.Add(generation, key, v, bytes), nil
}
