// Package metadata implements the registry, the replicated store of buckets, uploads, parts,
// objects, nodes, drives and placement groups.
//
// Invariants:
//
//   - An acknowledged change survives the loss of any minority of voters.
//   - Every node applies the same commands in the same order, with the same result.
//   - Reads are linearizable on every node. "Not found" is true for the whole cluster, and a node
//     that cannot confirm it returns ErrUnavailable.
//
// Raft uses hashicorp/raft for the log and Pebble for the state. Commands are sent to the leader in
// batches (packs), and each batch becomes one log entry. The state machine (internal/catalog)
// applies it without reading a clock, the configuration or anything else outside its rows. A read
// obtains a read index (readindex.go), waits until the local state has reached it, and then reads
// the local rows.
//
// The package does not depend on drives, chunks or HTTP. DESIGN.md gives the reasons for the
// design, and lists the design notes of the internal packages.
package metadata
