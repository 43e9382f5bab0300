package catalog

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// table is a set of row kinds that every request reads and few commands write.
type table int

const (
	accessTable table = iota // users, keys and items
	bucketTable              // buckets and their settings
	tables
)

// Generations counts the changes of each cached table.
type Generations struct {
	counters    [tables]atomic.Uint64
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

func (g *Generations) of(t table) uint64 { return g.counters[t].Load() }

// unchanged reports whether no reader can have seen a change of a table since it had a generation.
func (g *Generations) unchanged(t table, generation uint64) bool {
	return !g.unpublished.Load() && g.of(t) == generation
}

func (m *Machine) touch(key []byte) {
	switch key[0] {
	case rowUser, rowAccess, rowItem:
		m.touched[accessTable] = true
	case rowBucket, rowSetting:
		m.touched[bucketTable] = true
	case rowFeed, rowConsumer:
		m.feedsTouched = true
	}
}

// Publish raises the generation of each table that has changed since the last call. Call it after
// OpenMachine and Commit, and before a Sync or Propose can return because of the new rows. It also
// passes the changes to the attached Hub.
func (m *Machine) Publish(g *Generations) {
	wake := m.feedsTouched || m.touched[bucketTable]
	m.raiseGenerations(g)
	m.publishFeeds(wake)
}

// raiseGenerations counts the changes of the cached tables since the last call.
func (m *Machine) raiseGenerations(g *Generations) {
	for t, touched := range m.touched {
		if touched {
			g.counters[t].Add(1)
		}
	}
	g.unpublished.Store(false)
	m.touched, m.feedsTouched = [tables]bool{}, false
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
	cacheBytes      = 16 << 20 // limit of each cache
	cacheEntryBytes = 512      // added to each entry for structs, short strings and the map
)

// cache holds immutable query results of one generation. The zero value is empty.
type cache[V any] struct {
	mu         sync.RWMutex
	generation uint64
	entries    map[string]cacheEntry[V]
	bytes      int
}

type cacheEntry[V any] struct {
	value V
	bytes int
}

func (c *cache[V]) get(generation uint64, key string) (V, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	e, ok := c.entries[key]
	return e.value, ok && c.generation == generation
}

// add returns the value to use: the given one, unless another reader was first.
func (c *cache[V]) add(generation uint64, key string, value V, bytes int) V {
	c.mu.Lock()
	defer c.mu.Unlock()
	if bytes += cacheEntryBytes + len(key); generation < c.generation || bytes > cacheBytes {
		return value
	}
	if generation > c.generation || c.entries == nil {
		c.generation, c.entries, c.bytes = generation, map[string]cacheEntry[V]{}, 0
	}
	if e, ok := c.entries[key]; ok {
		return e.value
	}
	for k, e := range c.entries { // evicts in random order
		if c.bytes+bytes <= cacheBytes {
			break
		}
		c.bytes -= e.bytes
		delete(c.entries, k)
	}
	c.entries[strings.Clone(key)] = cacheEntry[V]{value, bytes} // key may be part of a large request header
	c.bytes += bytes
	return value
}

// cachedQuery is a query whose result depends only on its key and on the rows of one table.
type cachedQuery[V any] struct {
	table  table
	absent error // the error that only current rows may give
	load   func(pebble.Reader, string) (value V, bytes int, err error)
}

// run is recent or read, with a cache. Errors are not cached.
func (q *cachedQuery[V]) run(ctx context.Context, r *Catalog, c *cache[V], key string, f Freshness) (v V, err error) {
	if f == ReadRecent && r.replica.Recent() {
		if v, err = q.local(r, c, key); err == nil || !errors.Is(err, q.absent) {
			return v, err
		}
	}
	if err := r.replica.Sync(ctx); err != nil {
		return v, err
	}
	return q.local(r, c, key)
}

// local reads the generation before the rows, and a writer raises it after the rows. So an entry
// includes at least every change that its generation counts.
func (q *cachedQuery[V]) local(r *Catalog, c *cache[V], key string) (none V, err error) {
	if err := r.replica.InService(); err != nil {
		return none, err
	}
	generation := r.replica.Generations().of(q.table)
	if v, ok := c.get(generation, key); ok {
		return v, nil
	}
	var v V
	var bytes int
	err = View(r.replica, func(rows pebble.Reader) (err error) {
		v, bytes, err = q.load(rows, key)
		return err
	})
	if err != nil {
		return none, err
	}
	return c.add(generation, key, v, bytes), nil
}
