// Package node implements one member of a Partstore cluster. It connects the drives, the registry,
// gossip, the peer protocol, and the client and admin APIs.
//
// Open acquires the data directory and the listeners. Run finds the cluster (formation.go), opens
// the registry and the drives (start.go), serves until its context is canceled, and then shuts down
// gracefully (stop.go). Close stops everything immediately.
//
// clientapis.go builds the client APIs, and workers.go lists the background work. The admin operations
// on nodes are in the operator_ files; the others are in internal/manage and internal/plan.
package node
