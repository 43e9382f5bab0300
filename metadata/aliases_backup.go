package metadata

import (
	"io"

	"github.com/partstore/partstore/metadata/internal/catalog/verify"
)

// ScanBackup passes the parts and versions of a backup to v. It verifies only the checksums.
func ScanBackup(r io.Reader, v BackupVisitor) error { return verify.ScanBackup(r, v) }

// WriteBackupDelta writes a delta to w: the rows in which backup differs from base, an earlier backup.
func WriteBackupDelta(w io.Writer, base, backup io.Reader) error {
	return verify.WriteBackupDelta(w, base, backup)
}

// CheckBackupDelta verifies the checksums of a delta, and that it belongs to base. It reads only the header of base.
func CheckBackupDelta(base, delta io.Reader) error { return verify.CheckBackupDelta(base, delta) }

// ApplyBackupDelta reverses WriteBackupDelta: it applies delta to base and writes the resulting backup to w.
func ApplyBackupDelta(w io.Writer, base, delta io.Reader) error {
	return verify.ApplyBackupDelta(w, base, delta)
}
