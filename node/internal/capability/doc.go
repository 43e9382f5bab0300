// Package capability declares optional methods of the registry.
//
// A released interface such as object.Registry cannot gain methods, so a component finds newer ones by type assertion
// when it is created. On a node, no such assertion may fail. The interfaces are declared here, where each of the
// node's wrappers around the registry can assert at compile time that it implements them.
//
// A component that the node gives a plain *metadata.Raft keeps its interface, and that assertion, in its own package.
package capability
