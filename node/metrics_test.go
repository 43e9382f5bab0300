package node

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/bucketlog"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/shares"
)

// A node that has not found its cluster yet is scraped like any other.
func TestMetricsBeforeTheRegistryIsThere(t *testing.T) {
	n := &Node{cfg: Config{}.WithDefaults(), engine: erasure.New(erasure.Config{}), memory: shares.New(1), opened: make(chan struct{}), bucketLog: bucketlog.New(time.Minute, nil)}
	n.view.Store(&layout.View{})
	if _, err := newMetrics(n).registry.Gather(); err != nil {
		t.Error(err)
	}
}
