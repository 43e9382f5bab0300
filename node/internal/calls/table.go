package calls

import (
	"context"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer"
)

// Table holds the handlers of a node's services. The peer listener runs before the registry is open,
// so the node replaces the handlers once during its start.
type Table struct {
	handlers atomic.Pointer[map[string]peer.Handler]
}

// Set replaces all handlers.
func (t *Table) Set(handlers map[string]peer.Handler) { t.handlers.Store(&handlers) }

// Handlers returns a handler for each service that the table has now. Each calls the handler that
// the table has at the time of the request, so later calls of Set must name the same services.
func (t *Table) Handlers() map[string]peer.Handler {
	forwarders := map[string]peer.Handler{}
	for service := range *t.handlers.Load() {
		forwarders[service] = func(ctx context.Context, from layout.NodeID, request []byte) ([]byte, error) {
			return (*t.handlers.Load())[service](ctx, from, request)
		}
	}
	return forwarders
}
