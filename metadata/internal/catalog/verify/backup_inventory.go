package verify

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// WriteBackupWithInventory is like WriteBackup, but begins with the inventory of the rows. It calls proceed for each
// row that it reads, and stops at its first error.
func WriteBackupWithInventory(w io.Writer, r pebble.Reader, info BackupInfo, unit backupinventory.Unit, proceed func() error) error {
	source := func(prefix []byte, visit rowVisitor) error {
		return txn.Scan(r, prefix, func(key, value []byte) error {
			if err := proceed(); err != nil {
				return err
			}
			return visit(key, value)
		})
	}
	summary, err := describeRows(Checker{Source: source, Index: info.Index})
	if err != nil {
		return err
	}
	return writeBackupRows(w, info, func(add rowVisitor) error {
		if err := writeInventory(add, source, backupinventory.Head{Format: inventoryFormat, Unit: unit, Summary: summary}); err != nil {
			return err
		}
		return source(nil, add)
	})
}

func writeInventory(add rowVisitor, source rowSource, head backupinventory.Head) error {
	w := &inventoryWriter{add: add}
	text, err := head.Encode()
	if err != nil {
		return err
	}
	if err := w.row(inventoryHeadRow, text); err != nil {
		return err
	}
	data := backupinventory.Visitor{Part: writeEntry(w, inventoryPartRow, codeInventoryPart)}
	if head.Unit == backupinventory.Chunks {
		data = backupinventory.Visitor{Chunks: writeEntry(w, inventoryChunksRow, codeInventoryChunks)}
	}
	names := backupinventory.Visitor{Version: writeEntry(w, inventoryVersionRow, codeInventoryVersion)}
	for _, v := range []backupinventory.Visitor{data, names} {
		scan := deriveInventory(v)
		err := source(nil, func(key, value []byte) error {
			w.described = key
			return scan.row(key, value)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// deriveInventory returns a scan that turns the rows of a registry into the entries of its inventory.
func deriveInventory(v backupinventory.Visitor) *backupScan {
	s := newBackupScan(BackupVisitor{})
	if v.Part != nil {
		s.visitor.Record = func(upload layout.UploadID, p objects.Part) error {
			locator, err := codec.Encode(p.Code)
			if err != nil {
				return err
			}
			return v.Part(backupinventory.Part{Ref: p.BackupRef(upload), Locator: locator})
		}
	}
	if v.Chunks != nil {
		s.visitor.Part = func(upload layout.UploadID, l layout.Layout, g layout.Group) error {
			return v.Chunks(backupinventory.ChunksOf(upload, l, g))
		}
	}
	if v.Version != nil {
		s.visitor.Version = func(o objects.Object) error {
			return v.Version(backupinventory.Version{Upload: o.ID, Bucket: o.Bucket, Key: o.Key, ID: string(o.Version())})
		}
	}
	return s
}

// LocatePart returns the record that a part had in the snapshot. Its locator is the value of that row.
func LocatePart(p backupinventory.Part) (record objects.Part, _ error) {
	if err := codec.Decode(p.Locator, record.Code); err != nil {
		return record, err
	}
	if record.BackupRef(p.Upload) != p.Ref || p.Size == 0 {
		return record, errors.New("it belongs to another part")
	}
	return record, record.Layout.Validate()
}

// describeRows checks all rows, and describes them.
func describeRows(check Checker) (backupinventory.Summary, error) {
	s := backupinventory.Summary{Keys: map[string]int{}}
	check.Visit = newBackupScan(BackupVisitor{Secret: func(encrypted []byte) {
		if id, ok := sealing.KeyOf(encrypted); ok {
			s.Keys[id.String()]++
		}
	}}).row
	k, err := check.Run()
	if err != nil {
		return s, err
	}
	s.Version = int(k.meta.Version())
	s.Buckets = k.Counts.Buckets
	s.Objects = k.Counts.Objects
	s.Versions = k.Counts.Versions
	s.Users = k.Counts.Users
	for _, u := range k.actual {
		s.Stored.Bytes += u.Bytes
		s.Stored.NoncurrentBytes += u.NoncurrentBytes
		s.Stored.UploadBytes += u.UploadBytes
	}
	s.Problems = k.Problems
	s.Omissions = describeUnmigrated(k.pending().Unmigrated)
	return s, nil
}

// maxOmissions keeps the head of an inventory within the size of a row.
const maxOmissions = 500

func describeUnmigrated(buckets []string) (omissions []string) {
	for i, bucket := range buckets {
		if i == maxOmissions {
			return append(omissions, fmt.Sprintf("the same applies to %d more buckets", len(buckets)-i))
		}
		omissions = append(omissions, fmt.Sprintf("bucket %s is being migrated, and the backup lacks the objects that are only at the source; "+
			"keep the source until a later backup has them", bucket))
	}
	return omissions
}

// SummarizeBackup reads a whole backup, verifies its checksums and describes it. Unless the node has done so for the
// inventory, it also checks the rows as VerifyBackup does.
func SummarizeBackup(r io.Reader) (s backupinventory.Summary, _ error) {
	info, err := ReadBackupHeader(r)
	if err != nil {
		return s, err
	}
	r, found := findInventory(r)
	if found {
		s, err = readSummary(r)
	} else {
		check := Checker{Index: info.Index}
		if check.Source, check.Stream, err = openBackupRows(r); err == nil {
			s, err = describeRows(check)
		}
	}
	s.Cluster = info.Cluster
	s.Index = info.Index
	s.Created = info.Created
	s.FromNode = found
	return s, err
}

func readSummary(r io.Reader) (backupinventory.Summary, error) {
	var head backupinventory.Head
	err := readAllRows(r, func(key, value []byte) (err error) {
		if bytes.Equal(key, []byte{inventoryPrefix, inventoryHeadRow}) {
			head, err = decodeInventoryHead(value)
		}
		return err
	})
	return head.Summary, err
}

// ScanInventory reads a whole backup, verifies its checksums, and passes the entries of its inventory to v.
func ScanInventory(r io.Reader, v backupinventory.Visitor) error {
	if _, err := ReadBackupHeader(r); err != nil {
		return err
	}
	r, found := findInventory(r)
	if found {
		return readAllRows(r, func(key, value []byte) error {
			if !isInventoryRow(key) {
				return nil
			}
			return visitInventoryRow(key[1], value, v)
		})
	}
	scan := deriveInventory(v)
	return ReadBackupRows(r, func(key, value []byte) error {
		if bytes.Equal(key, []byte{txn.RowMeta}) { // refuse a later version, whose other rows may reference data too
			return codec.Decode(value, new(txn.Meta).Code)
		}
		return scan.row(key, value)
	})
}

// findInventory reports whether the first row in r is the head of an inventory. The caller must have read the header,
// and must read the rows from the returned reader.
func findInventory(r io.Reader) (_ io.Reader, found bool) {
	headKey := []byte{2, inventoryPrefix, inventoryHeadRow} // with its size
	start := make([]byte, frameHeader+len(headKey))
	n, _ := io.ReadFull(r, start) // reading the rows reports the error
	found = bytes.HasSuffix(start, headKey)
	if file, ok := r.(io.Seeker); ok {
		if _, err := file.Seek(int64(-n), io.SeekCurrent); err == nil {
			return r, found
		}
	}
	return io.MultiReader(bytes.NewReader(start[:n]), r), found
}
