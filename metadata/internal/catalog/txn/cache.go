package txn

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/cache"

	"github.com/cockroachdb/pebble/v2"
)

// table is a set of row kinds that every request reads and few commands write.
type table int

const (
	AccessTable table = iota // users, keys and items
	BucketTable              // buckets and their settings
	Tables
)

// Generations counts the changes of each cached table.
type Generations struct {
	counters    [Tables]atomic.Uint64
	unpublished atomic.Bool // readers may see rows that the counters do not count yet
}

// BeginChange must be called before rows change, if queries run concurrently. Publish ends the change.
func (g *Generations) BeginChange() { g.unpublished.Store(true) }

// Invalidate makes every cache miss.
func (g *Generations) Invalidate() {
	for t := range g.counters {
		g.counters[t].Add(1)
	}
}

func (g *Generations) Of(t table) uint64 { return g.counters[t].Load() }

// unchanged reports whether no reader can have seen a change of a table since it had a generation.
func (g *Generations) unchanged(t table, generation uint64) bool {
	return !g.unpublished.Load() && g.Of(t) == generation
}

func (m *Machine) touch(key []byte) {
	switch key[0] {
	case RowUser, RowAccess, RowItem:
		m.Touched[AccessTable] = true
	case RowBucket, RowSetting:
		m.Touched[BucketTable] = true
	case RowFeed, RowConsumer:
		m.FeedsTouched = true
	}
}

// RaiseGenerations counts the changes of the cached tables since the last call.
func (m *Machine) RaiseGenerations(g *Generations) {
	for t, touched := range m.Touched {
		if touched {
			g.counters[t].Add(1)
		}
	}
	g.unpublished.Store(false)
	m.Touched, m.FeedsTouched = [Tables]bool{}, false
}

// Freshness says how old the result of a read may be.
type Freshness uint8

const (
	// ReadRecent may return rows as old as RightsAge, but "not found" is always current.
	ReadRecent Freshness = iota
	// ReadCurrent is linearizable.
	ReadCurrent
)

const (
	CacheBytes      = 16 << 20 // limit of each cache
	CacheEntryBytes = 512      // added to each entry for structs, short strings and the map
)

// Cache holds immutable query results of one generation. The zero value is empty.
type Cache[V any] struct {
	mu      sync.Mutex // of writers
	current atomic.Pointer[generationOf[V]]
}

type generationOf[V any] struct {
	number uint64
	values cache.Map[string, V]
}

// Get returns the value of a key, if the cache is of that generation.
func (c *Cache[V]) Get(generation uint64, key string) (v V, ok bool) {
	if g := c.current.Load(); g != nil && g.number == generation {
		return g.values.Get(key)
	}
	return v, false
}

// Add returns the value to use: the given one, unless another reader was first.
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
	g.values.Put(strings.Clone(key), value, bytes+CacheEntryBytes+len(key), CacheBytes) // key may be part of a large request header
	return value
}

// Size returns the bytes that the cache counts.
func (c *Cache[V]) Size() int {
	if g := c.current.Load(); g != nil {
		return g.values.Size()
	}
	return 0
}

// CachedQuery is a query whose result depends only on its key and on the rows of one table.
type CachedQuery[V any] struct {
	Table  table
	Absent error // the error that only current rows may give
	Load   func(pebble.Reader, string) (value V, bytes int, err error)
}

// Run is recent or read, with a cache. Errors are not cached.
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

// Local reads the generation before the rows, and a writer raises it after the rows. So an entry
// includes at least every change that its generation counts.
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
