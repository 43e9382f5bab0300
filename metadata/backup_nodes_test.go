package metadata

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestReadBackupNodes(t *testing.T) {
	backup, err := os.ReadFile("internal/catalog/testdata/backup.golden")
	if err != nil {
		t.Fatal(err)
	}
	nodes, err := ReadBackupNodes(bytes.NewReader(backup))
	if err != nil || len(nodes.Members) == 0 || len(nodes.Stores) == 0 {
		t.Fatalf("%+v, %v", nodes, err)
	}
	for _, role := range []DesiredRole{DesiredVote, DesiredGone} {
		id := layout.NewNodeID()
		err := nodes.addRow(txn.RowKey(txn.RowDesiredRole, id[:]), []byte{byte(role)})
		if err != nil || slices.Contains(nodes.Removed, id) != (role == DesiredGone) {
			t.Errorf("role %s: removed %v, %v", role, nodes.Removed, err)
		}
	}
}

func FuzzBackupNodes(f *testing.F) {
	for _, kind := range []byte{txn.RowMember, txn.RowDrive, txn.RowDriveState, txn.RowDesiredRole} {
		f.Add(txn.RowKey(kind, make([]byte, 16)), make([]byte, 34))
	}
	f.Fuzz(func(_ *testing.T, key, value []byte) { _ = new(BackupNodes).addRow(key, value) })
}
