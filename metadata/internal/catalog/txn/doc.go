// Package txn contains what all commands and queries of the registry (the replicated metadata store) share: the
// lowest layer of the state machine, the encoding of commands and log entries, row keys, results, errors, cluster
// versions and the query cache.
package txn
