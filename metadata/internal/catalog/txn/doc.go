// Package txn is what all commands and queries of the registry share: the batch, row keys, results,
// errors, cluster versions and the query cache.
package txn
