// Package membership brings a node into exactly one cluster and keeps it there. It covers bootstrap,
// joining, join tokens, the node's minimum version, and what a node does when its copy of the
// registry is damaged, stale or diverged.
//
// It has three types, in the order in which a start creates them:
//
//   - Dir is the locked data directory. It alone changes node.json, always on disk first.
//   - Agent finds the cluster and opens the registry. It also works without a usable registry, and
//     then says what the node is waiting for.
//   - Member is the part that needs an open registry.
package membership
