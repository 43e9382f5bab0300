package node

import (
	"context"
	"errors"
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

// whoWasHere says why an empty data directory may not be a new node's; "" if nothing
// speaks against that. It asks for a drive in the end.
func (n *Node) whoWasHere() string {
	t, found, err := datadir.FindTrace(n.cfg.DataDir)
	m, errMirror := datadir.FindMirror(n.cfg.driveDirs())
	switch {
	case errMirror == nil:
		return fmt.Sprintf("node %s of cluster %s was here before, and %s has a mirror of its data directory. If that directory is permanently lost, restore it with \"partd recover\". If not", m.Identity.Name, m.Cluster, m.Dir)
	case err != nil:
		n.log.Warn("cannot check whether a node used this data directory before", "err", err)
	case found && t.Node.IsZero():
		return "a node was here before"
	case found:
		return fmt.Sprintf("node %s of cluster %s was here before", t.Name, t.Cluster)
	}
	if drives := n.formation.drives; len(drives) > 0 {
		return fmt.Sprintf("a node of cluster %s has stored data in %s", drives[0].Cluster, drives[0].Dir)
	}
	if !n.secluded {
		return "" // somebody wrote settings for it
	}
	if at := datadir.Unmounted(n.cfg.DataDir); at != "" {
		return fmt.Sprintf("/etc/fstab lists %s as a mount point", at)
	}
	dir := filepath.Join(n.cfg.DataDir, datadir.StoreDir)
	if _, cluster, err := chunkstore.Identify(vfs.OS{}, dir); err == nil {
		return fmt.Sprintf("a node of cluster %s has stored data in %s", cluster, dir)
	}
	return ""
}

// driveDirs are StoreDirs and the directories of the drives that were added to the running node.
func (c Config) driveDirs() []string { return datadir.DriveDirs(c.DataDir, c.StoreDirs) }

// namesNoOthers reports whether the settings are those of a single node.
func (c Config) namesNoOthers() bool {
	return len(c.Seeds) == 0 && c.BootstrapExpect <= 1 && c.Invitation == nil
}

// checkDirectories reports why the node should not start in the configured directories.
func (c Config) checkDirectories() error {
	err := errors.Join(datadir.CheckRestoring(c.DataDir), datadir.CheckNesting(c.DataDir), datadir.CheckMinIO(c.DataDir, c.StoreDirs))
	if c.NoChunksInDataDir {
		err = errors.Join(err, datadir.CheckNoOwnStore(c.DataDir, c.StoreDirs))
	}
	if err == nil && c.namesNoOthers() {
		err = datadir.CheckLeftovers(c.DataDir, c.driveDirs(), c.ClusterSecret != "")
	}
	return err
}

// forgetDeleted lets a single node start over after its data directory was deleted.
func (n *Node) forgetDeleted() error {
	if !n.cfg.namesNoOthers() {
		return nil
	}
	deleted, err := datadir.ForgetDeleted(n.cfg.DataDir)
	if deleted {
		n.log.Warn("the data directory was deleted; starting a new, empty cluster", "dir", n.cfg.DataDir)
	}
	return err
}

func (n *Node) leaveTrace() {
	if err := n.writeTrace(); err != nil {
		n.log.Info("cannot write a marker outside the data directory; if its drive is not mounted at a later start, this node will look new", "err", err)
	}
}

func (n *Node) writeTrace() error {
	if n.cfg.Temporary {
		return nil
	}
	n.stores.tracing.Lock()
	defer n.stores.tracing.Unlock()
	id := n.formation.identity()
	peers := n.knownPeers.Load()
	return datadir.LeaveTrace(n.cfg.DataDir, datadir.Trace{
		Node: id.Node, Name: id.Name, Cluster: id.Cluster, Since: time.Now().UTC().Truncate(time.Second),
		Standalone: n.cfg.namesNoOthers() && (peers == nil || len(*peers) == 0),
	})
}

// dirInterval is how often a node looks whether its data directory is still there.
const dirInterval = 500 * time.Millisecond

// watchDir ends the node if a drive was mounted over its data directory. Opened
// again, it uses what is there.
func (n *Node) watchDir(ctx context.Context) error {
	return every(ctx, dirInterval, func() error {
		return datadir.Covered(n.cfg.DataDir, n.lock, n.fresh.Load())
	})
}
