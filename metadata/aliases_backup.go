package metadata

import (
	"io"

	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ScanBackup reads a backup of the registry, and passes its part records and object versions to v. It verifies the
// backup's checksums, but does not check that the contents are consistent with each other.
func ScanBackup(r io.Reader, v BackupVisitor) error { return verify.ScanBackup(r, v) }

// WriteBackupDelta compares backup with base, an earlier backup of the registry, and writes the differences to w.
// The result is called a delta.
func WriteBackupDelta(w io.Writer, base, backup io.Reader) error {
	return verify.WriteBackupDelta(w, base, backup)
}

// CheckBackupDelta verifies the checksums of a delta, and checks that the delta was made from base. It reads only
// the header of base.
func CheckBackupDelta(base, delta io.Reader) error { return verify.CheckBackupDelta(base, delta) }

// ApplyBackupDelta reverses WriteBackupDelta: it applies delta to base and writes the resulting backup to w.
func ApplyBackupDelta(w io.Writer, base, delta io.Reader) error {
	return verify.ApplyBackupDelta(w, base, delta)
}

// BackupListing selects the versions for ListBackup.
type BackupListing = verify.BackupListing

// ListBackup visits versions in a backup of the registry in key order, and those of one key newest first. open must
// pass the backup to read, from its beginning. Up to three calls of it overlap.
func ListBackup(open func(read func(io.Reader) error) error, q BackupListing, visit func(o Object, current bool) error) error {
	return verify.ListBackup(open, q, visit)
}

// EncodePart returns a compact form of a part record, for temporary files.
func EncodePart(p Part) ([]byte, error) { return codec.Encode(p.Code) }

// DecodePart is the inverse of EncodePart.
func DecodePart(b []byte) (p Part, err error) {
	err = codec.Decode(b, p.Code)
	return p, err
}
