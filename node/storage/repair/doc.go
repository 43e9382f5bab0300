// Package repair runs a node's background work: garbage collection, healing, scrubbing and re-encoding.
//
// It implements safety rules 3 and 4 of docs/design/architecture.md: a chunk that a part record references is
// never deleted, and an unreferenced chunk is deleted only when the registry (the metadata store) can no longer
// accept a record that references it. The data of a part is deleted only under one of two conditions:
//
//   - The part was discarded: its record was moved to the registry's garbage queue. The Collector deletes its
//     chunks after a grace period, which lets running reads finish.
//   - The registry confirms that no record references the attempt that wrote the chunk, and that none ever will.
//     The type Orphans deletes such chunks.
//
// Once either condition holds, it holds forever. Neither depends on a wall clock, a timeout or which nodes are up.
// It is therefore safe for two nodes to do the same work, to stop halfway, or to act on stale state.
//
// A Healer also deletes its drive's copy of a chunk that has moved, after confirming that the new drive has the
// chunk.
//
// DESIGN.md explains how a node finds the chunks on each of its drives that need work.
package repair
