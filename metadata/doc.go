// Package metadata implements the registry, the replicated store of buckets, uploads, parts, objects, nodes,
// drives and placement groups.
//
// Invariants:
//
//   - An acknowledged change survives the loss of any minority of voters.
//   - Every node applies the same commands in the same order, with the same result.
//   - Reads are linearizable on every node. "Not found" is true for the whole cluster, and a node that cannot
//     confirm it returns ErrUnavailable.
//
// The type Raft is one node's copy of the registry. It uses hashicorp/raft for the log, and Pebble for the rows,
// which are the key-value pairs of the state machine. Commands are sent to the leader in batches, and each batch
// becomes one log entry. The state machine (internal/catalog) applies the entry without reading a clock, the
// configuration or anything else outside its rows. A read first obtains a read index, which is the leader's commit
// index (see readindex.go). It waits until the node has applied the log up to that index, and then reads the local
// rows.
//
// The package does not depend on chunk storage or HTTP. DESIGN.md gives the reasons for the design, and lists the
// design notes of the internal packages.
package metadata
