package metadata

import (
	"fmt"
	"io"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// BackupNodes describes the nodes and drives in a backup of the registry.
type BackupNodes struct {
	Topology                 // without classes and groups
	Removed  []layout.NodeID // the members that were removed from the cluster
}

// ReadBackupNodes reads a whole backup, and returns its nodes and drives.
func ReadBackupNodes(r io.Reader) (nodes BackupNodes, err error) {
	info, err := verify.ReadBackupHeader(r)
	if err != nil {
		return nodes, err
	}
	nodes.Cluster = info.Cluster
	err = verify.ReadBackupRows(r, nodes.addRow)
	return nodes, err
}

func (n *BackupNodes) addRow(key, value []byte) error {
	switch {
	case len(key) == 0:
		return fmt.Errorf("%w: row without a key", codec.ErrMalformed)
	case key[0] == txn.RowMember:
		return appendDecoded(&n.Members, value, (*Member).Code)
	case key[0] == txn.RowDrive:
		return appendDecoded(&n.Stores, value, (*Drive).Code)
	case key[0] == txn.RowDriveState:
		return appendDecoded(&n.DriveStates, value, (*DriveState).Code)
	case key[0] == txn.RowDesiredRole && len(key) == 1+len(layout.NodeID{}):
		var role topology.DesiredRole
		if err := codec.Decode(value, topology.CodeRole(&role)); err != nil || role != topology.DesiredGone {
			return err
		}
		n.Removed = append(n.Removed, layout.NodeID(key[1:]))
	}
	return nil
}

func appendDecoded[T any](list *[]T, value []byte, code func(*T, *codec.Coder)) error {
	var row T
	err := codec.Decode(value, func(c *codec.Coder) { code(&row, c) })
	*list = append(*list, row)
	return err
}
