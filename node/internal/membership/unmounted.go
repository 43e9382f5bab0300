package membership

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// A data directory that is empty may be a new node's, or the mount point of a drive
// that is away. What a node leaves outside its drive tells them apart where no
// other node can.

// previousUse says why an empty data directory may not be a new node's; "" if nothing
// speaks against that. It asks for a drive in the end.
func (a *Agent) previousUse() string {
	t, found, err := datadir.FindTrace(a.cfg.Dir.cfg.Path)
	m, errMirror := datadir.FindMirror(a.cfg.DriveDirs)
	switch {
	case errMirror == nil:
		return fmt.Sprintf("node %s of cluster %s was here before, and %s has a mirror of its data directory. If that directory is permanently lost, restore it with \"partd recover\". If not", m.Identity.Name, m.Cluster, m.Dir)
	case err != nil:
		a.cfg.Logger.Warn("cannot check whether a node used this data directory before", "err", err)
	case found && t.Node.IsZero():
		return "a node was here before"
	case found:
		return fmt.Sprintf("node %s of cluster %s was here before", t.Name, t.Cluster)
	}
	if drives := a.formation.drives; len(drives) > 0 {
		return fmt.Sprintf("a node of cluster %s has stored data in %s", drives[0].Cluster, drives[0].Dir)
	}
	if !a.cfg.PrivateSecret {
		return "" // somebody wrote settings for it
	}
	if at := datadir.Unmounted(a.cfg.Dir.cfg.Path); at != "" {
		return fmt.Sprintf("/etc/fstab lists %s as a mount point", at)
	}
	dir := filepath.Join(a.cfg.Dir.cfg.Path, datadir.StoreDir)
	if _, cluster, err := chunkstore.Identify(vfs.OS{}, dir); err == nil {
		return fmt.Sprintf("a node of cluster %s has stored data in %s", cluster, dir)
	}
	return ""
}

// forgetDeleted lets a single node start over after its data directory was deleted.
func (d *Dir) forgetDeleted() error {
	if !d.cfg.ForgetDeleted {
		return nil
	}
	deleted, err := datadir.ForgetDeleted(d.cfg.Path)
	if deleted {
		d.log.Warn("the data directory was deleted; starting a new, empty cluster", "dir", d.cfg.Path)
	}
	return err
}

func (d *Dir) LeaveTrace() {
	if err := d.WriteTrace(); err != nil {
		d.log.Info("cannot write a marker outside the data directory; if its drive is not mounted at a later start, this node will look new", "err", err)
	}
}

func (d *Dir) WriteTrace() error {
	if d.cfg.Temporary {
		return nil
	}
	d.tracing.Lock()
	defer d.tracing.Unlock()
	id := d.Identity()
	peers := d.knownPeers.Load()
	return datadir.LeaveTrace(d.cfg.Path, datadir.Trace{
		Node: id.Node, Name: id.Name, Cluster: id.Cluster, Since: time.Now().UTC().Truncate(time.Second),
		Standalone: d.cfg.Standalone && (peers == nil || len(*peers) == 0),
	})
}
