// Package cache has the size-limited map that all caches of the product use.
package cache

import "sync"

// Map is a map whose entries have a size. It is safe for concurrent use, and the zero value is empty.
type Map[K comparable, V any] struct {
	mu      sync.RWMutex
	entries map[K]entry[V]
	size    int
}

type entry[V any] struct {
	value V
	size  int
}

// Get returns the value of a key.
func (m *Map[K, V]) Get(key K) (V, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	e, ok := m.entries[key]
	return e.value, ok
}

// GetBytes is Get without a copy of the key.
func GetBytes[V any](m *Map[string, V], key []byte) (V, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	e, ok := m.entries[string(key)]
	return e.value, ok
}

// Put stores a value, unless its size alone is above the limit. It evicts random entries until the
// total is within the limit, so a working set that is slightly too large still mostly hits.
func (m *Map[K, V]) Put(key K, value V, size, limit int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.remove(key); size > limit {
		return
	}
	for old := range m.entries {
		if m.size+size <= limit {
			break
		}
		m.remove(old)
	}
	if m.entries == nil {
		m.entries = map[K]entry[V]{}
	}
	m.entries[key] = entry[V]{value, size}
	m.size += size
}

// Take removes a key and returns its value.
func (m *Map[K, V]) Take(key K) (V, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e, ok := m.entries[key]
	m.remove(key)
	return e.value, ok
}

// Size returns the total size of the entries.
func (m *Map[K, V]) Size() int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.size
}

func (m *Map[K, V]) remove(key K) {
	m.size -= m.entries[key].size
	delete(m.entries, key)
}
