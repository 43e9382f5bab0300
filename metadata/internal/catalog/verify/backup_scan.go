package verify

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// BackupVisitor holds the callbacks to which ScanBackup passes the contents of a registry backup. Each callback
// may be nil.
type BackupVisitor struct {
	// Part is called for each part that has chunks and belongs to an object version or an open upload. l says
	// where the part's chunks are. g is the part's placement group. If the group named in l has been split since
	// the part was written, g is the resulting group to which the part now belongs.
	Part func(upload layout.UploadID, l layout.Layout, g layout.Group) error
	// Version is called for each object version, current or not, that is not a delete marker.
	Version func(o objects.Object) error
	// Secret is called for each value that is encrypted with one of the cluster's key-encryption keys. These
	// values are the data keys of SSE-S3, the secrets of access keys and of KMS keys, and the credentials for
	// targets, which are external servers for notifications, replication or migration.
	Secret func(encrypted []byte)
	// Record is called for the same parts as Part, with the whole record.
	Record func(upload layout.UploadID, p objects.Part) error
	// WantsUpload limits Part and Record to some uploads. The parts of the others are not decoded.
	WantsUpload func(upload layout.UploadID) bool
	// Bucket is called for each bucket, in the order of their names.
	Bucket func(b objects.Bucket)
	// KMSKey is called for each named key of SSE-KMS.
	KMSKey func(k *access.KMSKey)
}

// ScanBackup reads a whole backup and passes its contents to v. It verifies the checksums. Unlike VerifyBackup, it
// does not check that the backup's rows (key-value pairs) are consistent with each other.
func ScanBackup(r io.Reader, v BackupVisitor) error {
	if _, err := ReadBackupHeader(r); err != nil {
		return err
	}
	return ReadBackupRows(r, newBackupScan(v).row)
}

// backupScan is the state of ScanBackup. To handle a part, the scan must already know the placement groups and the
// entries of the garbage queue, which say which parts have been deleted. A backup is in key order, so the rows of
// groups and garbage entries come before those of parts.
//
// The field `discarded` holds the uploads whose parts are all deleted. `partlyKept` holds the garbage entry of
// each completed upload whose object uses only some of the parts.
type backupScan struct {
	visitor    BackupVisitor
	groups     []layout.Group
	discarded  map[layout.UploadID]bool
	partlyKept map[layout.UploadID]*objects.Garbage
}

func newBackupScan(v BackupVisitor) *backupScan {
	return &backupScan{visitor: v, discarded: map[layout.UploadID]bool{}, partlyKept: map[layout.UploadID]*objects.Garbage{}}
}

func (s *backupScan) wantsParts() bool { return s.visitor.Part != nil || s.visitor.Record != nil }

func (s *backupScan) skips(upload layout.UploadID) bool {
	return s.visitor.WantsUpload != nil && !s.visitor.WantsUpload(upload)
}

func (s *backupScan) row(key, value []byte) error {
	if len(key) == 0 {
		return fmt.Errorf("%w: row without a key", codec.ErrMalformed)
	}
	switch kind, key := key[0], key[1:]; {
	case kind == txn.RowGroup && s.visitor.Part != nil:
		s.groups = append(s.groups, layout.Group{})
		return codec.Decode(value, func(c *codec.Coder) { topology.CodeGroup(&s.groups[len(s.groups)-1], c) })
	case (kind == txn.RowMoves || kind == txn.RowPurpose) && s.visitor.Part != nil:
		if len(key) != 4 || int64(binary.BigEndian.Uint32(key)) >= int64(len(s.groups)) {
			return fmt.Errorf("%w: row of an unknown group", codec.ErrMalformed)
		}
		g := &s.groups[binary.BigEndian.Uint32(key)]
		if kind == txn.RowMoves {
			return codec.Decode(value, topology.CodeMoves(g))
		}
		return codec.Decode(value, topology.CodePurposeRow(g, len(s.groups)))
	case kind == txn.RowGarbage && s.wantsParts():
		return s.garbage(value)
	case kind == txn.RowPart && s.wantsParts():
		return s.part(key, value)
	case (kind == txn.RowObject || kind == txn.RowVersion) && (s.visitor.Version != nil || s.visitor.Secret != nil):
		var v objects.VersionRow
		code := v.Code
		if kind == txn.RowObject {
			code = v.Object.Code
		}
		if err := codec.Decode(value, code); err != nil || v.DeleteMarker {
			return err
		}
		if s.secret(v.DataKey); s.visitor.Version != nil {
			return s.visitor.Version(v.Object)
		}
	case kind == txn.RowBucket && s.visitor.Bucket != nil:
		var b objects.Bucket
		if err := codec.Decode(value, b.Code); err != nil {
			return err
		}
		s.visitor.Bucket(b)
	case s.visitor.Secret != nil, kind == txn.RowItem && s.visitor.KMSKey != nil:
		return s.otherSecret(kind, key, value)
	}
	return nil
}

// otherSecret passes the secret in an upload, access key, target or KMS key row to the visitor. It ignores other rows.
func (s *backupScan) otherSecret(kind byte, key, value []byte) (err error) {
	switch {
	case kind == txn.RowUpload:
		var u objects.UploadRow
		err = codec.Decode(value, u.Code)
		s.secret(u.DataKey)
	case kind == txn.RowAccess:
		var k access.AccessKey
		err = codec.Decode(value, k.Code)
		s.secret(k.Sealed)
	case kind == txn.RowItem && len(key) > 0 && access.ItemKind(key[0]) == access.ItemTarget:
		var t access.Target
		err = codec.Decode(value, t.Code)
		s.secret(t.Sealed)
	case kind == txn.RowItem && len(key) > 0 && access.ItemKind(key[0]) == access.ItemKMSKey:
		var k access.KMSKey
		err = codec.Decode(value, k.Code)
		for i := 0; i < len(k.Versions) && k.Transit == ""; i++ {
			s.secret(k.Versions[i].Sealed)
		}
		if err == nil && s.visitor.KMSKey != nil {
			s.visitor.KMSKey(&k)
		}
	}
	return err
}

func (s *backupScan) secret(encrypted []byte) {
	if len(encrypted) > 0 && !sse.Of(encrypted).IsKMS() && s.visitor.Secret != nil {
		s.visitor.Secret(encrypted)
	}
}

func (s *backupScan) garbage(value []byte) error {
	var g objects.Garbage
	if err := codec.Decode(value, g.Code); err != nil || s.skips(g.Upload) {
		return err
	}
	switch g.Extent() {
	case objects.GarbagePart: // nothing to record: the entry is for a single replaced part, which no longer has a part row
	case objects.GarbageRest:
		s.partlyKept[g.Upload] = &g
	default:
		s.discarded[g.Upload] = true
	}
	return nil
}

func (s *backupScan) part(key, value []byte) error {
	var upload layout.UploadID
	if copy(upload[:], key) != len(key)-2 {
		return codec.ErrMalformed
	}
	if s.skips(upload) {
		return nil
	}
	var p objects.Part
	if err := codec.Decode(value, p.Code); err != nil {
		return err
	}
	if rest := s.partlyKept[upload]; len(p.Layout.Slots) == 0 || s.discarded[upload] || rest != nil && !rest.Kept.Has(p.Number) {
		return nil
	}
	if s.visitor.Record != nil {
		if err := s.visitor.Record(upload, p); err != nil || s.visitor.Part == nil {
			return err
		}
	}
	if int64(p.Layout.Group) >= int64(len(s.groups)) {
		return fmt.Errorf("%w: attempt %s is in an unknown group", codec.ErrMalformed, p.Layout.Attempt)
	}
	return s.visitor.Part(upload, p.Layout, s.groups[layout.Resolve(s.groups, p.Layout)])
}
