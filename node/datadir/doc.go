// Package datadir manages a node's data directory. The directory holds the node's identity (node.json), its
// secrets, a lock file, the list of known peers (peers.json), and the node's copy of the registry (the metadata
// store that Raft replicates). It also records where the node's drives are.
//
// The package also repairs and recovers the directory of a stopped node, and can move that node into a restored
// cluster. A restored cluster has a new ID, but reuses the nodes and drives of an old cluster whose registry was
// restored from a backup or from a surviving copy.
//
// In the code, a drive is called a store, and a restored cluster is called a successor.
//
// Invariants:
//
//   - Only one process uses a directory at a time.
//   - If a crash interrupts an update of node.json, the file has either its old or its new content.
//   - A copy of the registry that the node has discarded, or that a restore has replaced, is never opened again as
//     the node's registry.
//   - A node does not start while its move into a restored cluster is incomplete.
package datadir
