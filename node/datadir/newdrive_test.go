package datadir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// newDrive returns a directory with the system folders that a NAS creates on a newly formatted drive.
func newDrive(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"lost+found", "@eaDir", "@Recently-Snapshot", "#recycle", ".Trash-1000"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAMirrorIsRecoveredOntoADriveWithSystemFolders(t *testing.T) {
	_, store, old := mirroredNode(t)
	dir := newDrive(t)
	if _, err := findMirror(t, store).Recover(t.Context(), dir); err != nil {
		t.Fatal(err)
	}
	checkRecovered(t, dir, old)
}

// A cluster ID encodes whether local admin access is restricted by default. A restored cluster must inherit that
// default from the backup, because a new machine has no other record of it.
func TestARestoreOntoANewDriveKeepsTheAdminDefault(t *testing.T) {
	for _, cluster := range []layout.ClusterID{layout.NewClusterID(), layout.NewRestrictedClusterID()} {
		id := newIdentity("old")
		id.Cluster = cluster
		r := openRegistry(t, t.TempDir(), id)
		var backup bytes.Buffer
		err := errors.Join(r.Bootstrap([]layout.NodeID{id.Node}), r.CreateBucket(t.Context(), metadata.Bucket{Name: "kept", Owner: "me"}),
			r.Backup(t.Context(), &backup), r.Close())
		if err != nil {
			t.Fatal(err)
		}
		d := open(t, newDrive(t), "new")
		_, err = d.Restore(verified(t, backup.Bytes()), &backup, metadata.Credentials{}, quiet)
		if err := errors.Join(err, d.Close()); err != nil {
			t.Fatal(err)
		}
		if restored := d.Identity().Cluster; restored == cluster || restored.Restricted() != cluster.Restricted() {
			t.Errorf("cluster %s was restored as %s", cluster, restored)
		}
	}
}
