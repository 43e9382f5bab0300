package membership

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

// An empty data directory may belong to a new node, or it may be the mount point of a drive that is not mounted.
// If there is no other node to ask, the node needs local evidence to tell these cases apart. Each node therefore
// writes a trace file, a small marker with its identity, outside its data directory. See "Trace files" in
// node/datadir/DESIGN.md.

// previousUse describes any evidence that the empty data directory belonged to a node before, or returns "" if
// there is no evidence. formation.whyNotBootstrap shows the text to the operator, followed by ": is its drive
// mounted?". The messages below end so that they lead into that question.
func (a *Agent) previousUse() string {
	t, found, err := datadir.FindTrace(a.cfg.Dir.cfg.Path)
	m, errMirror := datadir.FindMirror(a.cfg.DriveDirs)
	advice := datadir.BackupCopyAdvice(a.cfg.Dir.cfg.Path, a.cfg.DriveDirs)
	switch {
	case errMirror == nil:
		return fmt.Sprintf("node %s of cluster %s was here before, and %s has a mirror of its data directory for \"partd recover\"",
			m.Identity.Name, m.Cluster, m.Dir)
	case advice != "":
		return "a node was here before, and its drives have no mirror of its data directory. " + advice +
			" (only if that directory is lost). If it is not"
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
	if onNewDisk(a.cfg.Dir.cfg.Path) {
		return "a node was here before"
	}
	if !a.cfg.PrivateSecret {
		// The node is configured with a cluster secret or with addresses of other nodes. Assume that an operator
		// set it up deliberately as a new node, and do not look for further evidence.
		return ""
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

// forgetDeleted removes the trace file if the node was the only node of its cluster and its data directory was
// deleted. Without the trace file, the node can bootstrap a new cluster.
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

// LeaveTrace is like WriteTrace, but logs an error instead of returning it.
func (d *Dir) LeaveTrace() {
	if err := d.WriteTrace(); err != nil {
		d.log.Info("cannot write a marker outside the data directory; if its drive is not mounted at a later start, this node will look new", "err", err)
	}
}

// WriteTrace writes the node's trace file. It does nothing if the data directory is temporary.
func (d *Dir) WriteTrace() error {
	if d.cfg.Temporary {
		return nil
	}
	d.traceMu.Lock()
	defer d.traceMu.Unlock()
	id := d.Identity()
	peers := d.knownPeers.Load()
	return datadir.LeaveTrace(d.cfg.Path, datadir.Trace{
		Node: id.Node, Name: id.Name, Cluster: id.Cluster, Since: time.Now().UTC().Truncate(time.Second),
		Standalone: d.cfg.Standalone && (peers == nil || len(*peers) == 0),
		Vote:       d.vote,
	})
}

// traceVote rewrites the trace file when the node becomes, or stops being, the only voter.
func (mb *Member) traceVote() {
	d := mb.cfg.Dir
	var vote datadir.Vote
	if members := metadata.Voting(mb.registry.Status().Servers, nil); members.HasOtherVoter(d.self) {
		vote = datadir.VoteOthers
	} else if members.Votes(d.self) {
		vote = datadir.VoteAlone
	}
	d.traceMu.Lock()
	changed := vote != d.vote
	d.vote = vote
	d.traceMu.Unlock()
	if changed {
		d.LeaveTrace()
	}
}

// onNewDisk reports whether "partd replace-drive" has prepared the data directory dir.
func onNewDisk(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, datadir.ReplacementFile))
	return err == nil
}

// ifDiskReplaced follows the question whether the drive of an empty data directory is mounted.
const ifDiskReplaced = `If you have replaced its disk, run "partd replace-drive MOUNTPOINT". `
