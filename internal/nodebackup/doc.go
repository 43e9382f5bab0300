// Package nodebackup backs up a running single node to a directory, and restores it.
//
// A backup is the registry at one instant, the chunks that it references, and the node's identity,
// secrets and settings. Chunks never change, and the node frees none from before that instant until
// the backup ends (Holds). So the backups of a directory share their chunks, and each one copies
// only those that are new.
//
// The directory has this format, version 1:
//
//	partstore-backup  JSON: "format", and "keep", the number of backups to keep
//	chunks/           a chunk store; its lock protects the whole directory
//	N.json            backup N: {"sha256": of the next field's text, "backup": Manifest}
//	N.registry        its registry, as "partctl registry backup" writes it, or else
//	N.delta           the rows that differ from BASE.registry (metadata.WriteBackupDelta)
//	N.registry.copy   the same bytes as N.registry; release 0.4 neither writes nor reads it
//
// Invariants:
//
//   - N.json is written last, after everything that it needs is durable and was read back.
//   - N.json is deleted before anything that it needs. Whatever no N.json needs is left over from
//     an interrupted run, and the next run uses or deletes it.
//   - A backup is deleted only after a newer one is complete. On a full drive it may go earlier, but
//     only while one that was just verified stays, and only if it cannot be restored or the new one then fits.
//   - Listing, verifying and restoring need no write to the directory.
//   - A restore deletes nothing. It builds the node beside the old files and then moves those aside.
//     A node does not start while the two are mixed (datadir.CheckRestoring).
package nodebackup
