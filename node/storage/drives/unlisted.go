package drives

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

// This file handles the drives that a restored registry lacks, because they were added after its backup. See
// "Drives that are newer than the registry" in node/datadir/DESIGN.md.

// identify is like cfg.Identify, but accepts an unlisted drive during the restore hold.
func (dm *Manager) identify(cfg datadir.DrivesConfig, dir string) datadir.Drive {
	found := cfg.Identify(dir)
	var unlisted datadir.UnlistedError
	if !errors.As(found.Err, &unlisted) || !dm.open.Attempts.Begun() { // until then, the local registry may be behind
		return found
	}
	if found.Err = dm.checkUnclaimed(unlisted.UsedDrive); found.Err != nil {
		return found
	}
	if !cfg.Identity.RestoreHold {
		found.Err = fmt.Errorf("%w. If it is this node's, run: partctl drive add %s", unlisted, terminal.Word(dir))
		return found
	}
	return dm.accept(cfg, unlisted.UsedDrive)
}

func (dm *Manager) accept(cfg datadir.DrivesConfig, drive datadir.UsedDrive) datadir.Drive {
	found := cfg.Accept(drive)
	if found.Err == nil {
		dm.cfg.Logger.Info("accepted a drive that was added after the restored backup", "store", drive.Drive, "dir", drive.Dir)
	}
	return found
}

// checkUnclaimed returns an error if an unlisted drive is known to be another node's. The registry also keeps the
// drives of removed nodes.
func (dm *Manager) checkUnclaimed(drive datadir.UsedDrive) error {
	const refusal = "cannot use drive %s: it belongs to another node, %q; %s"
	const giveBack = "return it to that node"
	t, _ := dm.open.Registry.LocalTopology()
	registered, _ := t.Store(drive.Drive)
	self := dm.cfg.Dir.Identity()
	for _, m := range t.Members {
		switch {
		case m.ID != registered.Node || m.ID == self.Node:
		case t.DriveState(drive.Drive).State == metadata.DriveDead:
			return fmt.Errorf(refusal, drive.Drive, m.Name, "it is marked dead there, and can be used here only if it is empty")
		case m.Name == self.Name && len(self.Predecessors) > 0:
			return fmt.Errorf(refusal, drive.Drive, m.Name,
				`if this machine was that node, stop all nodes and repeat "partctl registry restore" here with --store-dirs`)
		default:
			return fmt.Errorf(refusal, drive.Drive, m.Name, giveBack)
		}
	}
	peers, _ := datadir.LoadPeers(dm.cfg.DataDir) // they only add to what the registry knows
	for _, p := range peers {
		if p.Drives != nil && slices.ContainsFunc(*p.Drives, func(d datadir.PeerDrive) bool { return d.ID == drive.Drive }) {
			return fmt.Errorf(refusal, drive.Drive, p.Name, giveBack)
		}
	}
	return nil
}

// registerMissing registers the missing drives that only node.json lists, so that an operator can mark them dead.
// WatchSizes registers the size of one that returns.
func (dm *Manager) registerMissing(ctx context.Context, t metadata.Topology) (err error) {
	id := dm.cfg.Dir.Identity()
	if !id.RestoreHold && len(id.Predecessors) == 0 {
		return nil
	}
	for _, c := range dm.table.closed() {
		known := id.Known(c.ID)
		if _, registered := t.Store(c.ID); !registered && !c.ID.IsZero() && !known.Dead && !known.Creating {
			err = errors.Join(err, dm.open.Registry.AddDrive(ctx, metadata.Drive{ID: c.ID, Node: dm.cfg.Self}))
		}
	}
	return err
}

// openFound opens a drive with the current identity, which lists a drive that has just been accepted.
func (dm *Manager) openFound(found datadir.Drive) datadir.Drive {
	return dm.drivesConfig(dm.cfg.Dir.Identity()).Open(found)
}
