package datadir

import (
	"io"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// IdentityFromBackup returns the identity of a new node that is the only member of a cluster restored from a backup.
// old is the identity of a node of the backed-up cluster. If name is empty, the node gets one at its first start.
func IdentityFromBackup(old Identity, name string) Identity {
	former := append(slices.Clone(old.Predecessors), old.Cluster)
	return Identity{
		Version: metadata.Version10, Node: layout.NewNodeID(), Name: name,
		Cluster: old.Cluster.NewSuccessor(), Formed: true, Predecessors: former, LeftBehind: former,
		RestoreHold: true, FromBackup: true,
	}
}

// CreateFromBackup writes id, a result of IdentityFromBackup, and a registry without nodes or drives into dir. The
// node creates its drives at its first start, like any new node. info must be the result of verifying the backup.
// The keys and users in amended replace those of the backup.
func CreateFromBackup(dir string, id Identity, info metadata.BackupInfo, backup io.Reader, amended metadata.Credentials) error {
	cfg := metadata.Config{Dir: filepath.Join(dir, RegistryDir), Node: id.Node, Generation: id.CurrentGeneration(), Cluster: id.Cluster}
	report, err := metadata.RestoreBackupElsewhere(backup, cfg, amended, func(int) {})
	if err != nil {
		return err
	}
	if report.Cluster != info.Cluster || !report.Created.Equal(info.Created) {
		return errAnotherBackup
	}
	id.RestoredFrom = RestorePoint{info.Cluster, info.Created}
	return Save(dir, id)
}

// AwaitsFirstStart reports whether CreateFromBackup wrote dir, and its node has not run yet.
func AwaitsFirstStart(dir string) bool {
	id, err := read(dir)
	return err == nil && id.FromBackup && id.Registry == 0
}
