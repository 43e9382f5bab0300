package verify

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// These values have the frozen format.
const (
	someID       = "0123456789abcdef"
	otherID      = "fedcba9876543210"
	partValue    = someID + "\x02\x80\x01" + otherID + "\x05where"
	chunksValue  = someID + "\x04\x01" + otherID + "\x03\x20\x01\x01" + someID
	versionValue = someID + "\x01b\x03key\x04null"
)

func backupOfRows(rows map[string]string) *bytes.Buffer {
	var out bytes.Buffer
	writeBackupRows(&out, BackupInfo{Index: 5}, func(add rowVisitor) error {
		for _, key := range slices.Sorted(maps.Keys(rows)) {
			add([]byte(key), []byte(rows[key]))
		}
		return nil
	})
	return &out
}

// laterBackup has rows that this release cannot decode, and every addition that an inventory may get.
func laterBackup(format int, unit backupinventory.Unit) *bytes.Buffer {
	return backupOfRows(map[string]string{
		"\x00a":  fmt.Sprintf(`{"format":%d,"unit":%q,"cluster_version":99,"objects":1,"keys":{"0a":2},"new":[]}`, format, unit),
		"\x00c1": chunksValue + "new", "\x00n1": "new", "\x00p1": partValue + "new", "\x00v1": versionValue + "new",
		"m": "\xff", "o1": "\xff", "p1": "\xff",
	})
}

func collectEntry[T any](to *[]any) func(T) error {
	return func(entry T) error {
		*to = append(*to, entry)
		return nil
	}
}

func TestTheInventoryOfALaterVersionCanBeRead(t *testing.T) {
	var got []any
	summary, err := SummarizeBackup(laterBackup(1, "parts"))
	err = errors.Join(err,
		ScanInventory(laterBackup(1, "parts"), backupinventory.Visitor{Part: collectEntry[backupinventory.Part](&got)}),
		ScanInventory(laterBackup(1, "chunks"), backupinventory.Visitor{Chunks: collectEntry[backupinventory.ChunkSet](&got)}),
		ScanInventory(laterBackup(1, "parts"), backupinventory.Visitor{Version: collectEntry[backupinventory.Version](&got)}))
	if err != nil || summary.Version != 99 || summary.Objects != 1 || !slices.Equal(summary.MissingKeys(nil), []string{"0a"}) {
		t.Errorf("summary %+v, %v", summary, err)
	}
	some, other := [16]byte([]byte(someID)), [16]byte([]byte(otherID))
	chunk := backupinventory.Chunk{ID: layout.ChunkID{Attempt: other, Index: 3}, Size: 32, Durable: true, Drives: []layout.DriveID{some}}
	want := []any{
		backupinventory.Part{Ref: backuppart.Ref{Upload: some, Number: 2, Size: 128, ID: other}, Locator: []byte("where")},
		backupinventory.ChunkSet{Upload: some, Needed: 4, Chunks: []backupinventory.Chunk{chunk}},
		backupinventory.Version{Upload: some, Bucket: "b", Key: "key", ID: "null"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Pruning deletes whatever a scan does not find.
func TestAScanFailsIfItMayMissData(t *testing.T) {
	for name, backup := range map[string]*bytes.Buffer{
		"a later format":                  laterBackup(2, "parts"),
		"another unit":                    laterBackup(1, "chunks"),
		"later rows without an inventory": backupOfRows(map[string]string{"m": string([]byte{txn.FormatOf(txn.Known + 1)})}),
	} {
		if ScanInventory(backup, backupinventory.Visitor{Part: collectEntry[backupinventory.Part](new([]any))}) == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func FuzzInventoryRow(f *testing.F) {
	for kind, value := range map[byte]string{'a': `{"format":1}`, 'c': chunksValue, 'p': partValue, 'v': versionValue} {
		f.Add(kind, []byte(value))
	}
	f.Fuzz(func(t *testing.T, kind byte, value []byte) {
		w := &inventoryWriter{add: func(_, again []byte) error {
			if !bytes.HasPrefix(value, again) {
				t.Errorf("%x is read as %x", value, again)
			}
			return nil
		}}
		visitInventoryRow(kind, value, backupinventory.Visitor{
			Part:    writeEntry(w, kind, codeInventoryPart),
			Chunks:  writeEntry(w, kind, codeInventoryChunks),
			Version: writeEntry(w, kind, codeInventoryVersion),
		})
	})
}
