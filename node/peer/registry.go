package peer

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
)

// These are the names of the services through which the nodes' copies of the registry call each other. A service
// is a request handler that Client.Call addresses by name. Raft's own traffic uses Client.DialRaft instead.
const (
	ServicePropose   = "registry/propose"
	ServiceReadIndex = "registry/read-index"
	ServiceTerm      = "registry/term"
	ServiceMembers   = "registry/members" // lists the cluster's members with a linearizable read, so it needs a quorum
)

// Registry calls the registry services of other nodes. It implements metadata.Peers.
type Registry struct{ *Client }

// Propose implements metadata.Peers.
func (r Registry) Propose(ctx context.Context, to layout.NodeID, request []byte) ([]byte, error) {
	return r.Call(ctx, to, ServicePropose, request)
}

// ReadIndex implements metadata.Peers.
func (r Registry) ReadIndex(ctx context.Context, to layout.NodeID, request []byte) ([]byte, error) {
	return r.callPooled(ctx, to, ServiceReadIndex, request)
}

// Term implements metadata.Peers.
func (r Registry) Term(ctx context.Context, to layout.NodeID, request []byte) ([]byte, error) {
	return r.callPooled(ctx, to, ServiceTerm, request)
}
