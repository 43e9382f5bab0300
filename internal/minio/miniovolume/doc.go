// Package miniovolume reads the volume of a stopped single-drive MinIO server.
//
// Invariants:
//   - Nothing in the volume is created, changed or locked.
//   - No byte is returned before the checksum of its block is verified, if the format has one.
//   - An object that cannot be read is returned by name with an *UnreadableError. It is never skipped,
//     and it does not affect other objects.
//
// DESIGN.md describes the formats and their limits.
package miniovolume
