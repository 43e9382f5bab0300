// Package node assembles one member of a Partstore cluster. It has the settings, and creates, connects
// and stops the components. Each component is a package under node/internal with its own state.
//
// The files follow the order of a start:
//
//   - config.go has the settings. The config_ files validate them.
//   - node.go (Open) locks the data directory, binds the ports, and creates the components that need no registry.
//   - run.go (Run) finds the cluster, and opens the drives and the registry.
//   - core.go creates the components that need the registry, and workers.go starts their background work.
//   - clientapis.go creates the client APIs, and peerservices.go lists what other nodes can call.
//   - stop.go shuts down gracefully, or at once (Close). reopen.go (Serve) restarts a node after a fault.
package node
