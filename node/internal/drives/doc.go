// Package drives opens, adds, watches and closes the drives of one node, and keeps the mirror of its
// data directory.
//
// A Set holds the open drives. It needs no registry, because other nodes must be able to read chunks
// from a node whose registry is unusable. A Manager adds what needs the registry: registering drives,
// running their background workers, and adding or closing them while the node runs.
//
// A drive can hang. No call in this package waits for a drive while it holds the lock of the Set.
package drives
