// Package catalog is the registry's state machine: its rows, the commands that change them, and the
// queries that read them. This package has the table of commands, their dispatch, and the commands
// that span the packages below it:
//
//	verify       row checks, audits and backups
//	maintenance  healing, re-encoding, building the index, reference checks
//	transfer     migration, replicas, bucket restore
//	feeds        consumers of changes
//	objects      buckets, uploads, versions, locks, quotas, garbage
//	access       users, keys, policies, groups, providers, targets
//	topology     nodes, drives, groups, slots, events
//	txn          the batch, row keys, results, errors, versions, the cache
//
// A package imports only those listed under it. Each noun has one file with its rows, commands and
// queries. The tests of all layers are here, because they need the whole machine.
//
// A Machine applies commands to Pebble. A Catalog is the API that callers use; it runs on a Replica,
// which is Raft in package metadata and a mutex in package metadatatest. Package metadata has
// aliases for the names that are part of its API.
package catalog
