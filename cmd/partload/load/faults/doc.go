// Package faults injects faults into a cluster according to a plan. It records when each fault
// began, when it was removed and when the cluster had recovered. See docs/reference/partload.md.
//
// Invariants:
//
//   - It affects only processes that this program started, and containers of one named Compose
//     project that have the label partstore.faults.
//   - It fills only a small file system that belongs to one node.
//   - It removes every fault before Run returns, even if the context is canceled.
//
// The nodes are unmodified release binaries.
package faults
