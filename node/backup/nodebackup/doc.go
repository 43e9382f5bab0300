// Package nodebackup backs up a running cluster or single node to a directory, and restores it.
//
// A backup is the registry at one instant, the data that it references, and the nodes' identities,
// secrets and settings. The data of a single node is its chunks, and that of a cluster is its parts,
// without parity. Neither ever changes, and the nodes free none from before that instant until the
// backup exists (Holds). So the backups of a directory share their data, and each one copies only what
// is new. DESIGN.md gives the reasons.
//
// The directory has this format, version 1:
//
//	partstore-backup  JSON: "format", and "keep", the number of backups to keep, or 0 if that was lost
//	chunks/           a chunk store; its lock protects the whole directory
//	N.json            backup N: {"sha256": of the next field's text, "backup": Manifest}
//	N.registry        its registry, as "partctl registry backup" writes it, or else
//	N.delta           the rows that differ from BASE.registry (metadata.WriteBackupDelta)
//	N.registry.copy   the same bytes as N.registry; release 0.4 neither writes nor reads it
//	N.json.copy       the same bytes as N.json; before release 0.8, only for a cluster
//	N.delta.copy      the same bytes as N.delta; likewise
//
// Version 2 adds the backups of clusters, and writes each new manifest as a savedManifest:
//
//	parts/            a chunk store with one chunk for each part. Its ID is the backuppart.ID with index 255,
//	                  its label is the part's, and its data is the stored bytes followed by their SHA-256
//
// Both versions may have these files, which releases before 0.7 ignore:
//
//	verified          {"sha256": of the next field's text, "record": what was read when, the damage found, the last number}
//	N.pin-OWNER       keeps backup N; JSON: "host" and "since"
//	N.gone            N.json while it is being deleted
//
// Invariants:
//
//   - N.json and its copy are written last, after everything that they need is durable and was read back.
//     Either of them makes the backup exist.
//   - Both are deleted before anything that they need. Whatever no backup needs is left over from
//     an interrupted run, and the next run uses or deletes it.
//   - A backup is deleted only after a newer one is complete. On a full drive it may go earlier, but
//     only while one that was just verified stays, and only if it cannot be restored or the new one then fits.
//   - The format is raised durably before parts/ is created, and is never lowered.
//   - No data is deleted while a backup stays whose needs this release cannot read.
//   - Nothing is deleted because a read failed.
//   - A backup that a restore has pinned is not deleted, even from a full drive.
//   - Listing, verifying and restoring need no write to the directory.
//   - A restore deletes nothing. It builds the node beside the old files and then moves those aside.
//     A node does not start while the two are mixed (datadir.CheckRestoring).
package nodebackup
