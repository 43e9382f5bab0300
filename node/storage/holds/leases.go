package holds

import (
	"context"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/storage/statefile"
)

// leasesFile is the file in the data directory that lets the backup of a cluster survive a restart of all nodes.
const leasesFile = "backup-holds.json"

type savedLeases struct {
	Saved  time.Time          `json:"saved"`
	Leases []nodebackup.Lease `json:"leases"`
}

// load adopts the saved holds. If it cannot read them, it starts a hold that outlasts any of them.
func (c *Cluster) load() {
	saved, err := statefile.Read[savedLeases](filepath.Join(c.cfg.DataDir, leasesFile))
	if err != nil {
		c.cfg.Logger.Warn("cannot read the holds of backups; assuming that a backup is running", "for", nodebackup.HoldTime, "err", err)
		_, _ = c.Backups.BeginCluster() // it fails only if there are holds already
		return
	}
	age := max(0, time.Since(saved.Saved)) // the clock may have been set back
	c.Backups.Adopt(saved.Leases, time.Now().Add(-age))
}

// save only logs a failure, because a node with a full data directory must still be backed up.
func (c *Cluster) save() {
	c.saving.Lock()
	defer c.saving.Unlock()
	if err := statefile.Save(filepath.Join(c.cfg.DataDir, leasesFile), savedLeases{time.Now(), c.Backups.Leases()}); err != nil {
		c.cfg.Logger.Warn("cannot save the holds of backups", "err", err)
	}
}

func (c *Cluster) adopt(leases []nodebackup.Lease, asOf time.Time) {
	if c.Backups.Adopt(leases, asOf) {
		c.save()
	}
}

// HandleBackups adopts the given leases, and returns all that this node has.
func (c *Cluster) HandleBackups(_ context.Context, _ layout.NodeID, leases []nodebackup.Lease) ([]nodebackup.Lease, error) {
	c.adopt(leases, time.Now())
	return c.Backups.Leases(), nil
}
