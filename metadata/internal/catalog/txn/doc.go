// Package txn contains the code that all commands and queries of the registry (the replicated metadata store)
// share. This includes the lowest layer of the state machine, the encoding of commands and log entries, and the
// keys of the stored rows (key-value pairs in Pebble). It also includes command results, errors, cluster versions
// and the query cache.
package txn
