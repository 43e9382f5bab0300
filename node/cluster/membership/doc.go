// Package membership brings a node into exactly one cluster and keeps it there. It covers bootstrap, joining, join
// tokens (temporary secrets with which a new machine joins) and the node's minimum version. It also decides what a
// node does when its copy of the registry (the Raft-replicated metadata store) is damaged, stale or diverged. A
// copy is stale if it lacks changes that the node had acknowledged. Two copies have diverged if each has changes
// that the other lacks.
//
// A starting node creates the three main types in this order:
//
//   - Dir is the locked data directory. All changes to the node's identity (node.json) go through Dir, and are
//     saved before they take effect.
//   - Agent finds the cluster and opens the registry. It also works without a usable registry, and then reports
//     what the node is waiting for.
//   - Member provides the operations that need an open registry.
//
// Each copy of the registry that a node has had is identified by a number, its generation. A node that discards
// its copy creates an empty one with a higher generation, and resyncs from the other nodes.
package membership
