package calls

import (
	"context"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer"
)

// Table maps service names to handlers, and allows the handlers to be replaced while the node is serving calls. A
// node accepts calls from other nodes before its registry is open, so it starts with one set of handlers and
// replaces them once the registry has opened.
type Table struct {
	handlers atomic.Pointer[map[string]peer.Handler]
}

// Set replaces all handlers.
func (t *Table) Set(handlers map[string]peer.Handler) { t.handlers.Store(&handlers) }

// Handlers returns a forwarding handler for each service in the table. Set must have been called first. A
// forwarding handler looks up the current handler on every request, so later calls to Set must include the same
// services.
func (t *Table) Handlers() map[string]peer.Handler {
	forwarders := map[string]peer.Handler{}
	for service := range *t.handlers.Load() {
		forwarders[service] = func(ctx context.Context, from layout.NodeID, request []byte) ([]byte, error) {
			return (*t.handlers.Load())[service](ctx, from, request)
		}
	}
	return forwarders
}
