// Package catalog is the state machine of the registry, the metadata store that Raft replicates. It defines the
// rows (key-value pairs in Pebble), the commands that change them, and the queries that read them. This package
// itself contains the table of commands, their dispatch, and the commands that involve more than one subpackage.
// The subpackages are:
//
//	verify       row checks, audits and backups
//	maintenance  healing, re-encoding, building the index, reference checks
//	transfer     migration, replica buckets, point-in-time restore
//	feeds        consumers of change feeds
//	objects      buckets, uploads, versions, locks, quotas, garbage
//	access       users, keys, policies, groups, providers, targets
//	topology     nodes, drives, placement groups, slots, events
//	txn          reading and writing rows, keys, results, errors, cluster versions, the query cache
//
// A subpackage imports only those that are listed below it. Each type of record, such as a bucket or an upload,
// has one file with its rows, commands and queries. The tests of all subpackages are in this package, because they
// need the whole state machine.
//
// A Machine applies commands to Pebble. A Catalog is the API that callers use. A Catalog runs on a Replica, which
// puts the commands in order. Package metadata implements Replica with Raft, and package metadatatest implements
// it with a mutex. Package metadata also re-exports, as aliases, those names of this package and its subpackages
// that belong to the public API.
package catalog
