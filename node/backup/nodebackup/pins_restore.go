package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// RestorePin is the pin of one restore command.
type RestorePin struct {
	Warning string // set if the backup could not be pinned

	dir      *Dir
	backup   int
	owner    string
	dataDir  string
	replaced layout.ClusterID // of the node that was in dataDir
	stays    bool             // Close leaves it
}

// PinForRestore pins a backup for a restore to dataDir. It fails only if the backup is gone. A repeated restore takes
// over the pin of an interrupted one.
func (d *Dir) PinForRestore(m *Manifest, dataDir string) (*RestorePin, error) {
	host, _ := os.Hostname()
	old, _ := datadir.Load(dataDir, "") // a damaged node must be replaceable
	owner := restoreOwner + digest([]byte(host + "\x00" + dataDir))[:16]
	existed, err := d.pin(m.Number, owner)
	if errors.Is(err, errJustDeleted) {
		return nil, fmt.Errorf(`backup %d cannot be restored: %w; choose one from "partctl backup list"`, m.Number, err)
	}
	p := &RestorePin{dir: d, backup: m.Number, owner: owner, dataDir: dataDir, replaced: old.Cluster, stays: existed}
	if err != nil {
		p.Warning = warnUnpinned(m.Number, err)
	}
	return p, nil
}

// Finish removes the pin after a restore that needs the backup no more, and those of the cluster that it has replaced.
func (p *RestorePin) Finish() (warnings []string) {
	warnings = p.dir.unpinAll(p.owner, clusterOwner+p.replaced.String(), repairOwner+p.replaced.String())
	if p.Warning != "" {
		warnings = append(warnings, warnWasUnpinned(p.backup))
	}
	return warnings
}

// HandOver passes the pin to a restored cluster, whose repair removes it.
func (p *RestorePin) HandOver(cluster layout.ClusterID) (warnings []string) {
	_, err := p.dir.pin(p.backup, clusterOwner+cluster.String())
	switch {
	case err == nil:
		return p.Finish()
	case p.Warning != "" || errors.Is(err, errJustDeleted):
		return []string{warnUnpinned(p.backup, err)}
	}
	p.stays = true
	return []string{fmt.Sprintf(`backup %d will stay pinned after the repair; "partctl backup list" shows how to unpin it: %v`, p.backup, err)}
}

// Close removes the pin of a restore that was refused. One that was interrupted keeps it, to be run again.
func (p *RestorePin) Close(ctx context.Context, result error) {
	if p.stays || ctx.Err() != nil || vfs.Inconclusive(result) || datadir.Swapping(p.dataDir) {
		return
	}
	_ = p.dir.removePin(pinName(p.backup, p.owner)) // if it stays, it is listed
}

// pinBackups pins all backups, because a repair takes parts from any of them.
func (r *repairRun) pinBackups() {
	for _, m := range r.source.backups {
		_, err := r.source.dir.pin(m.Number, repairOwner+r.cluster.String())
		if err != nil && !errors.Is(err, errJustDeleted) {
			r.result.Warnings = []string{warnUnpinned(m.Number, err)} // for the plan
			r.source.warnings = append(r.source.warnings, warnWasUnpinned(m.Number))
			return
		}
	}
}

// unpinBackups removes the pins of the repair, and that of the restore unless another repair may bring back more.
func (r *repairRun) unpinBackups(result error) (warnings []string) {
	if r.DryRun || r.cluster.IsZero() {
		return nil
	}
	owners := []string{repairOwner + r.cluster.String()}
	mayComeBack := func(o MissingObject) bool { return o.Reason != NotInBackup }
	if result == nil && !slices.ContainsFunc(r.result.Missing, mayComeBack) {
		owners = append(owners, clusterOwner+r.cluster.String())
	}
	return r.source.dir.unpinAll(owners...)
}
