package node

import (
	"context"
	"net"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer"
)

// raftStreams carries Raft over the peer listener.
type raftStreams struct {
	net.Listener
	client *peer.Client
}

func (s raftStreams) Dial(node layout.NodeID, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout) // Raft has no context to give
	defer cancel()
	return s.client.DialRaft(ctx, node)
}

// withRegistry serves a call with the registry, once there is one.
func (n *Node) withRegistry(handle func(*metadata.Raft, context.Context, []byte) ([]byte, error)) peer.Handler {
	return func(ctx context.Context, _ layout.NodeID, request []byte) ([]byte, error) {
		select {
		case <-n.opened:
			return handle(n.registry, ctx, request)
		default:
			return nil, &peer.RemoteError{Code: "starting", Text: "node has not opened its registry yet"}
		}
	}
}

// Leading reports whether this node leads the registry, as far as it knows.
func (n *Node) Leading() bool { return n.isOpen() && n.registry.Leads() }

// EmptyCaches frees memory that only makes a busy node faster.
func (n *Node) EmptyCaches() {
	if n.isOpen() {
		n.registry.EmptyCache()
	}
}
