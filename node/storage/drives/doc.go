// Package drives opens, adds, watches and closes the drives of one node. A drive is a directory that stores
// chunks; other packages call it a store. The package also copies the files of the node's data directory to a
// mirror on another drive (see mirror.go).
//
// A Set holds the open drives. It does not depend on the registry (the cluster's metadata store), because other
// nodes must be able to read chunks from a node whose registry is unusable. A Manager wraps a Set and adds the
// tasks that need the registry: registering drives, running their background workers, and adding or closing drives
// while the node runs.
//
// I/O on a failing drive can block forever, so this package never accesses a drive while it holds the mutex that
// guards the list of drives (table.mu).
//
// DESIGN.md describes slow and hung drives.
// See "Several drives" and "Drives that change while the node runs" in node/datadir/DESIGN.md.
package drives
