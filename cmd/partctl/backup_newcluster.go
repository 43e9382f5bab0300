package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// restoredFirstNode is what "backup restore" prints for the first node of a new cluster.
type restoredFirstNode struct {
	restoredNode
	AwaitedBytes int64    `json:"awaited_bytes"` // that the repair stores, without parity
	Repair       []string `json:"repair_command"`
	verify       []string
}

// restoreFirstNode restores the registry and the secrets as a new cluster, and says how to bring back its data.
func (r *nodeRestore) restoreFirstNode(ctx context.Context, d *nodebackup.Dir, m *nodebackup.Manifest) (err error) {
	to, service, err := r.firstNodeTarget(ctx, m)
	if err != nil {
		return err
	}
	repair := []string{"partctl", "backup", "repair", r.from}
	if err := r.checkReplaceable(m, to.DataDir, repair); err != nil {
		return err
	}
	pin, err := r.pinBackup(d, m, to.DataDir)
	if err != nil {
		return err
	}
	defer func() { pin.Close(ctx, err) }()
	progress := r.newStages()
	plan, err := d.PlanNewCluster(ctx, m, to, progress.show)
	if progress.end(); err != nil {
		return err
	}
	if err := r.approve(ctx, plan, m, false); err != nil {
		return err
	}
	done, err := r.runStopped(ctx, plan, service != nil)
	if progress.end(); err != nil {
		return err
	}
	done.Warnings = append(done.Warnings, pin.HandOver(done.Cluster)...)
	result := restoredFirstNode{AwaitedBytes: plan.AwaitedBytes, Repair: repair}
	result.verify = []string{"partctl", "backup", "verify", r.from, "--backup", strconv.Itoa(m.Number)}
	result.Restored, result.Pending = done, pendingAfter(plan.Report, false)
	result.Start = []string{"partd", "serve", "--data-dir", plan.DataDir}
	if service != nil {
		result.Start = []string{"systemctl", "enable", "--now", systemd.Unit}
	}
	if service != nil && !r.noStart {
		progress.show(nodebackup.Status{Stage: "Starting the service"})
		if err = startFirstNode(ctx, *service); err == nil {
			result.Started, result.Start = true, nil
		}
		progress.end()
	}
	err = errors.Join(err, r.print(result, func(w io.Writer) { result.write(w, plan) }))
	return degradedIf(!m.Complete() || done.Damage.LostParts > 0, err)
}

// firstNodeTarget also returns the paths of the package's service, if that runs the node.
func (r *nodeRestore) firstNodeTarget(ctx context.Context, m *nodebackup.Manifest) (to nodebackup.NewCluster, _ *systemd.Paths, err error) {
	if to.Name = r.name; len(to.Name) > gossip.MaxNameLength {
		return to, nil, fmt.Errorf("%w: --name has %d bytes; the limit is %d", errUsage, len(to.Name), gossip.MaxNameLength)
	}
	if len(r.to.Drives) >= gossip.MaxCompactDrives {
		return to, nil, fmt.Errorf("%w: --drive-dirs can name at most %d drives", errUsage, gossip.MaxCompactDrives-1)
	}
	var service systemd.Paths
	if hasService(ctx) {
		if service, err = systemd.ReadPaths(ctx); err != nil {
			return to, nil, err
		}
	}
	to.Target, err = r.target(cmp.Or(service.DataDir, m.Node.DataDir))
	if err != nil || service.DataDir == "" || vfs.Resolve(service.DataDir) != vfs.Resolve(to.DataDir) {
		return to, nil, err
	}
	to.StoreDirs = service.StoreDirs
	return to, &service, nil
}

// checkReplaceable protects a cluster that needs a repair rather than a restore.
func (r *nodeRestore) checkReplaceable(m *nodebackup.Manifest, dataDir string, repair []string) error {
	peers, _ := datadir.LoadPeers(dataDir) // a damaged node must be replaceable
	var advice string
	switch {
	case r.allowDataLoss || nodebackup.Interrupted(dataDir):
		return nil
	case m.RestoredIn(dataDir):
		advice = "has already been restored, and has run since. To store the data that it still lacks"
	case len(peers) > 0:
		advice = "belongs to a cluster that would lose it. To bring back only that cluster's lost objects"
	default:
		return nil
	}
	return fmt.Errorf("%w. The node in %s %s, run this while the cluster is up:\n  %s\n"+
		`To start over from the backup instead, check it with "partctl backup verify". `+
		"Then stop all nodes and add --replace --allow-data-loss, which also accepts a damaged backup",
		errDeclined, dataDir, advice, terminal.Command(repair))
}

// startFirstNode starts the service, and waits until other nodes can join it.
func startFirstNode(ctx context.Context, service systemd.Paths) error {
	if err := systemd.CheckSettings(ctx); err != nil {
		return fmt.Errorf("the node is restored, but was not started: %w", err)
	}
	c, err := admin.NewClient(service.AdminURL, "")
	if err != nil {
		return err
	}
	if err := enableService(ctx); err != nil {
		return serviceNotReady(err)
	}
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for range polls(ctx, waitPoll/4) {
		if err = c.Ready(ctx); err == nil && !datadir.AwaitsFirstStart(service.DataDir) {
			return nil
		}
	}
	return serviceNotReady(cmp.Or(err, ctx.Err()))
}

func (r *restoredFirstNode) write(w io.Writer, plan *nodebackup.Restore) {
	writeBackupSummary(w, r.Summary)
	fmt.Fprintf(w, "Restored the metadata and secrets to %s, as the new cluster %s. The files belong to user %s.\n",
		terminal.Word(r.DataDir), r.Cluster, r.owner())
	r.writeDataCheck(w)
	writeBackupWarnings(w, r.Warnings)
	if len(r.Settings.Saved) > 0 || r.Settings.Environment != "" {
		fmt.Fprintf(w, "This machine's own settings apply. Those of the old nodes are in %s.\n",
			terminal.Word(filepath.Join(r.DataDir, datadir.RestoredSettingsDir)))
	}
	printProblems(w, "The earlier data is here; keep it until the repair is complete and you have checked the restore:", r.MovedAside)
	writeLockBuckets(w, plan.Report)
	writeRevoked(w, r.Report)
	fmt.Fprintln(w, "Stop and disable any old nodes. They would accept the same keys, but as a separate store.")
	r.writeNextSteps(w)
	writePending(w, r.Pending)
}

// writeDataCheck says what is known about the object data, because the operator may be about to erase the old nodes.
func (r *restoredFirstNode) writeDataCheck(w io.Writer) {
	switch {
	case r.DataUnchecked:
		if r.LostParts > 0 {
			fmt.Fprintf(w, "Warning: the backup lacks %s.\n", words.Count(r.LostParts, "part"))
		}
		fmt.Fprintf(w, "The object data in the backup was NOT checked. Before you erase any old node or drive, run:\n  %s\n",
			terminal.Command(r.verify))
	case r.Damage.LostParts > 0:
		writeDamage(w, r.Damage, "Do not erase the old nodes or drives, because they may have the only copy.")
	default:
		fmt.Fprintln(w, "The object data in the backup was checked, and all of it can be restored.")
	}
}

func (r *restoredFirstNode) writeNextSteps(w io.Writer) {
	fmt.Fprintln(w, "\nThe objects cannot be read yet. Next:")
	if !r.Started {
		fmt.Fprintf(w, "  Start this node with its usual command and drives, such as:\n    %s\n", terminal.Command(r.Start))
	}
	fmt.Fprintln(w, "  Join any other new nodes. This prints the command to run on each:\n    partctl node invite")
	fmt.Fprintf(w, "  When all have joined, store the object data, which needs %s plus parity:\n    %s\n",
		size(r.AwaitedBytes), terminal.Command(r.Repair))
}
