// Package datadir manages a node's data directory. This includes the node's identity (node.json), its secrets, the
// lock file, the list of known peers (peers.json), and the locations of the node's drives and of its copy of the
// registry (the metadata store that Raft replicates). The package also repairs and recovers the directory of a
// stopped node, and moves it into a restored cluster: a cluster with a new ID that reuses the nodes and drives of
// an old cluster.
//
// In the code, a drive is called a store, and a restored cluster is called a successor.
//
// Invariants:
//
//   - Only one process uses a directory at a time.
//   - After a crash, the directory has either its old or its new identity.
//   - A discarded registry, or a registry from before a restore, is never opened again as the node's registry.
//   - A node does not start from a directory whose move to a restored cluster is incomplete.
package datadir
