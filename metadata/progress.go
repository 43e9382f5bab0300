package metadata

import (
	"context"
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
)

// progress is a log index that only increases. Callers can wait for it to reach a value.
type progress struct {
	mu      sync.Mutex
	index   uint64
	changed chan struct{} // wakes the waiters: wait creates it if it is nil, and advance closes it and sets it to nil
}

func (p *progress) advance(index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.index = max(p.index, index)
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

func (p *progress) load() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.index
}

// wait returns once the index has reached want.
func (p *progress) wait(ctx context.Context, want uint64) error {
	for {
		p.mu.Lock()
		if p.index >= want {
			p.mu.Unlock()
			return nil
		}
		if p.changed == nil {
			p.changed = make(chan struct{})
		}
		changed := p.changed
		p.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// topologyWatch holds the topology (nodes, drives and placement groups) of the applied state, and notifies waiters
// when it changes. The slices of a published Topology are never modified.
type topologyWatch struct {
	mu      sync.Mutex
	current Topology
	version uint64
	changed chan struct{}
}

func (w *topologyWatch) set(cluster layout.ClusterID, m *catalog.Machine) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed != nil && w.version == m.TopologyVersion() {
		return
	}
	w.current, w.version = m.Topology(cluster), m.TopologyVersion()
	if w.changed != nil {
		close(w.changed)
	}
	w.changed = make(chan struct{})
}

func (w *topologyWatch) get() (Topology, uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.current, w.version
}

func (w *topologyWatch) changedSince(version uint64) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.version == version {
		return w.changed
	}
	already := make(chan struct{})
	close(already)
	return already
}
