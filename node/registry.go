package node

import (
	"context"
	"fmt"
	"math"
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

// registryPeers is the client with which the registry reaches other nodes.
func (n *Node) registryPeers() *peer.Client { return n.peers.WithResolve(n.resolveMember) }

// resolveMember finds the address of a node for the registry, which must not wait for gossip:
// not at a start, when it asks whether it is a stale copy, and not after a partition.
func (n *Node) resolveMember(id layout.NodeID) (string, bool) {
	if addr, ok := n.resolvePeer(id); ok {
		return addr, true
	}
	if known := n.knownPeers.Load(); known != nil {
		for _, p := range *known {
			if p.Node == id {
				return p.Addr, true
			}
		}
	}
	return "", false
}

// withRegistry serves a call with the registry, once there is one.
func (n *Node) withRegistry(handle func(*metadata.Raft, context.Context, []byte) ([]byte, error)) peer.Handler {
	return func(ctx context.Context, _ layout.NodeID, request []byte) ([]byte, error) {
		if !n.isOpen() {
			return nil, &peer.RemoteError{Code: "starting", Text: "node has not opened its registry yet"}
		}
		return handle(n.registry, ctx, request)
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

// Limits of the registry cache, in bytes. It takes memory only as rows are read, so a small registry
// never uses a large limit.
const (
	minRegistryCache        = 16 << 20 // the memtables count against it
	minDefaultRegistryCache = 64 << 20
	maxDefaultRegistryCache = 4 << 30
	registryCacheShare      = 32 // the default is the memory divided by this
	smallRegistryCacheShare = 16 // or by this, up to minDefaultRegistryCache
)

// registryCache returns the size of the cache for a process that may use so much memory;
// math.MaxInt64 means that this is unknown.
func (c Config) registryCache(memory int64) int64 {
	switch {
	case c.RegistryCache != 0:
		return int64(c.RegistryCache)
	case memory == math.MaxInt64:
		return minDefaultRegistryCache
	}
	least := min(max(memory/smallRegistryCacheShare, minRegistryCache), minDefaultRegistryCache)
	return min(max(memory/registryCacheShare, least), maxDefaultRegistryCache)
}

func (c Config) checkRegistryCache() error {
	if c.RegistryCache != 0 && c.RegistryCache < minRegistryCache {
		return fmt.Errorf("registry_cache must be at least %dMiB, but is %d bytes", minRegistryCache>>20, c.RegistryCache)
	}
	return nil
}
