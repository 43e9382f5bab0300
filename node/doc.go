// Package node assembles one member of a Partstore cluster. It defines the node's settings, and creates, connects
// and stops its components. The components are the packages below this directory, and each owns its state.
//
// This package is meant for use in other modules. See docs/reference/go-api.md.
//
// To run a node, fill in a Config, and call Open and then Run. Serve is like Run, but restarts the node after an
// error that a restart can resolve.
//
// A node starts in two phases: before and after it opens the registry (the metadata store that Raft replicates to
// every node). The type Node holds the components that work without the registry, and the type core holds those
// that need it. The main files, in the order in which a node uses them, are:
//
//   - config.go defines the settings. The config_*.go files validate and interpret them.
//   - node.go (Open) locks the data directory and creates the components that need no registry. network.go binds
//     the ports.
//   - run.go (Run) bootstraps or joins a cluster, and opens the drives and the registry.
//   - core.go creates the components that need the registry, and workers.go starts their background work.
//   - clientapis.go creates the client APIs, and peerservices.go lists what other nodes can call.
//   - ready.go decides whether the node is ready for clients.
//   - stop.go shuts the node down, either gracefully or immediately (Close).
//   - reopen.go (Serve) restarts the node after a fault.
package node
