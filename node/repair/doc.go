// Package repair runs a node's background work: garbage collection, healing, scrubbing and
// re-encoding.
//
// It implements rules 3 and 4 of docs/design/architecture.md. A chunk is deleted for one of two
// reasons, and each stays true once it is true:
//
//   - Its part was discarded. The record was moved to the registry's garbage queue first, and the
//     grace period for running reads has passed (Collector).
//   - The registry confirms that no record references its attempt, and that none ever will
//     (Orphans).
//
// Neither depends on a wall clock, a timeout or liveness. It is therefore safe for two nodes to do
// the same work, to stop halfway, or to act on stale state.
//
// DESIGN.md explains how the work on each drive is found.
package repair
