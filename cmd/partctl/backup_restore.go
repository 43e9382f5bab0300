package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/datadir"
)

// nodeRestore is the command line of "backup restore".
type nodeRestore struct {
	*env
	to                              nodebackup.Target
	replace, noStart, allowDataLoss bool
	newCluster                      bool
	from, name                      string
}

func newBackupRestore(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore DIR",
		Short: "Restore a node, or the first node of a cluster, from a backup",
		Long: `Restore a backup on this machine. Everything written after the backup is lost. With
the package, the command stops and starts the service. Otherwise, stop the node
yourself. The command ends with the next steps, and a list of what is still paused
or held.

If it replaces a node of the same cluster, the keys and users that were revoked
since the backup are restored disabled, and listed. Without that node's registry,
they work again.

A cluster is restored onto any number of nodes and drives, in three steps:
  1. Run this command on the first new machine. It restores the metadata and the
     secrets. The node takes its name, drives and addresses from its own settings.
  2. Join the other nodes, if any; see "partctl node invite".
  3. Store the object data with "partctl backup repair".

A single node is restored in one step, with its objects and settings, to the paths
that it had; mount its drives first. With --new-cluster, it is restored like a
cluster instead.

With other paths, nothing outside them changes, so you can try a restore beside a
running node. Start such a copy only on an isolated network, because it has the
original's secrets and targets.

Nothing is deleted: existing data moves to before-restore-TIME in its directory,
so the drives need space for both. If the command is interrupted, run it again.
The exit status is 3 if some objects, keys or settings could not be restored, or
if the service is not healthy or has a listen address that this machine lacks.`,
		Example: `  partctl backup restore /mnt/backup/node1
  partctl backup restore /mnt/backup/node1 --backup 12 --replace
  partctl backup restore /mnt/backup/node1 --data-dir /srv/trial
  partctl backup restore /mnt/backup/node1 --new-cluster`,
	}
	r := &nodeRestore{env: e}
	flags := cmd.Flags()
	flags.StringVar(&r.to.DataDir, "data-dir", "",
		"`directory` to restore to (env: "+dataDirEnv+") "+
			"(default: the node's data directory; for a new cluster, first that of this machine's service)")
	flags.StringSliceVar(&r.to.Drives, "drive-dirs", nil, "comma-separated `directories` for the node's additional drives (default: its store_dirs)")
	flags.BoolVar(&r.replace, "replace", false, "move the data of an existing node aside without asking; required in scripts")
	flags.BoolVar(&r.allowDataLoss, "allow-data-loss", false,
		"replace an existing node even if the backup is damaged, or the node is part of a cluster or already restored")
	flags.BoolVar(&r.noStart, "no-start", false, "do not start the service afterwards")
	flags.BoolVar(&r.newCluster, "new-cluster", false, "restore a single node's backup like a cluster's, onto any nodes and drives")
	flags.StringVar(&r.name, "name", "", "`name` of a new cluster's first node (default: its name setting, or the host name)")
	cmd.PreRun = func(_ *cobra.Command, args []string) { r.from = args[0] }
	return e.onBackup(cmd, r.run)
}

// target makes the flags absolute. The data directory defaults to the node's own.
func (r *nodeRestore) target(was string) (to nodebackup.Target, err error) {
	if to.DataDir, err = datadir.InVolume(cmp.Or(r.to.DataDir, r.getenv(dataDirEnv), was)); err != nil {
		return to, err
	}
	if to.DataDir, err = filepath.Abs(to.DataDir); err != nil {
		return to, err
	}
	for _, dir := range r.to.Drives {
		abs, err := filepath.Abs(dir)
		if err != nil || dir == "" {
			return to, fmt.Errorf("%w: invalid directory %q in --drive-dirs", errUsage, dir)
		}
		to.Drives = append(to.Drives, abs)
	}
	return to, nil
}

// restoredNode is what "backup restore" prints.
type restoredNode struct {
	nodebackup.Restored
	Started bool          `json:"started"` // the service runs and is ready
	Health  admin.Health  `json:"health,omitempty"`
	Start   []string      `json:"start_command,omitempty"`
	Pending []pendingStep `json:"pending"`
}

func (r *nodeRestore) run(ctx context.Context, d *nodebackup.Dir, m *nodebackup.Manifest) error {
	switch {
	case m.OfCluster() || r.newCluster:
		return r.restoreFirstNode(ctx, d, m)
	case r.name != "":
		return fmt.Errorf("%w: a single node is restored with the name that it had; to choose another, add --new-cluster", errUsage)
	}
	return r.restoreNode(ctx, d, m)
}

// restoreNode restores a single node as it was.
func (r *nodeRestore) restoreNode(ctx context.Context, d *nodebackup.Dir, m *nodebackup.Manifest) (err error) {
	to, err := r.target(m.Node.DataDir)
	if err != nil {
		return err
	}
	pin, err := r.pinBackup(d, m, to.DataDir)
	if err != nil {
		return err
	}
	defer func() { pin.Close(ctx, err) }()
	progress := r.newStages()
	plan, err := d.PlanRestore(ctx, m, to, progress.show)
	if progress.end(); err != nil {
		return err
	}
	peers, _ := datadir.LoadPeers(plan.DataDir) // a damaged node must be replaceable
	if err := r.approve(ctx, plan, m, len(peers) > 0); err != nil {
		return err
	}
	packaged := plan.InPlace() && m.Node.SettingsFile == systemd.SettingsFile && hasService(ctx)
	done, err := r.runStopped(ctx, plan, packaged)
	if progress.end(); err != nil {
		return err
	}
	done.Warnings = append(done.Warnings, pin.Finish()...)
	result := restoredNode{Restored: done, Start: startCommand(plan, m, packaged), Pending: pendingAfter(plan.Report, done.UpgradeHeld)}
	warnings, canStart := checkAddresses(m.Node)
	if result.Warnings = append(result.Warnings, warnings...); len(peers) > 0 {
		result.Warnings = append(result.Warnings, "this node has left its cluster; to add the other nodes again, stop them, move their data aside, and join them as new nodes")
	}
	starts := packaged && !r.noStart
	if starts && canStart {
		progress.show(nodebackup.Status{Stage: "Starting the service"})
		if result.Health, err = r.startService(ctx, m.Node, done.Cluster); err == nil {
			result.Started, result.Start = true, nil
		}
		progress.end()
	}
	err = errors.Join(err, r.print(result, func(w io.Writer) { result.write(w, plan) }))
	return degradedIf(done.Damage.LostParts > 0 || len(done.Omissions) > 0 || starts && result.Health != admin.HealthOK, err)
}

// runStopped runs the restore, after it has stopped the service of a packaged node.
func (r *nodeRestore) runStopped(ctx context.Context, plan *nodebackup.Restore, packaged bool) (done nodebackup.Restored, err error) {
	wasRunning := packaged && systemd.Run(ctx, "is-active", systemd.Unit) == nil
	if packaged {
		if err := systemd.Run(ctx, "stop", systemd.Unit); err != nil {
			return done, err
		}
	}
	plan.AllowDataLoss = r.allowDataLoss
	if done, err = plan.Run(ctx); err != nil {
		err = afterFailedRestore(context.WithoutCancel(ctx), err, plan.DataDir, wasRunning)
	}
	return done, err
}

func (r *nodeRestore) approve(ctx context.Context, plan *nodebackup.Restore, m *nodebackup.Manifest, inCluster bool) error {
	if len(plan.Occupied) == 0 {
		return nil
	}
	there := "A node has data in " + strings.Join(plan.Occupied, ", ")
	if inCluster {
		if there += ", and belongs to a cluster that would lose it"; !r.allowDataLoss {
			return fmt.Errorf("%w. %s. To restore a copy beside it, add --data-dir. To replace it anyway, stop the other nodes and add --allow-data-loss", errDeclined, there)
		}
	}
	what := "node " + m.NodeName
	if m.OfCluster() {
		what = "the cluster"
	}
	ok, err := r.approved(ctx, r.replace,
		fmt.Sprintf("%s.\nThis moves that data aside, and restores %s as of %s. Later changes are lost.", there, what, timestamp(m.Created)))
	if err == nil && !ok {
		err = fmt.Errorf("%w. %s. To move that data aside and restore the backup of %s, add --replace", errDeclined, there, timestamp(m.Created))
	}
	return err
}

// afterFailedRestore says what state the node is in, and starts it again if it is untouched.
func afterFailedRestore(ctx context.Context, err error, dataDir string, wasRunning bool) error {
	if datadir.Swapping(dataDir) {
		return fmt.Errorf("the restore has not finished, and the node will not start until you run it again: %w", err)
	}
	if wasRunning {
		err = errors.Join(err, systemd.Run(ctx, "start", systemd.Unit))
	}
	return fmt.Errorf("nothing was restored: %w", err)
}

func startCommand(plan *nodebackup.Restore, m *nodebackup.Manifest, packaged bool) []string {
	if packaged {
		return []string{"systemctl", "enable", "--now", systemd.Unit}
	}
	if datadir.HasMinIOFiles(plan.DataDir) {
		return volumeStartCommand(plan.Target, m.HasDriveInDataDir())
	}
	command := []string{"partd", "serve"}
	if plan.InPlace() && m.Node.SettingsFile != "" {
		command = append(command, "--config", m.Node.SettingsFile)
	}
	command = append(command, "--data-dir", plan.DataDir)
	if len(plan.Drives) > 0 {
		command = append(command, "--store-dirs", strings.Join(plan.Drives, ","))
	}
	if !m.HasDriveInDataDir() {
		command = append(command, "--chunks-in-data-dir=false")
	}
	return command
}

// volumeStartCommand starts a node in a MinIO volume that is not freed, where "partd serve" refuses to run.
// "partd server" has no flags for drives, so it gets them from variables.
func volumeStartCommand(to nodebackup.Target, driveInDataDir bool) []string {
	var variables []string
	if len(to.Drives) > 0 {
		variables = append(variables, "PARTSTORE_STORE_DIRS="+strings.Join(to.Drives, ","))
	}
	if !driveInDataDir {
		variables = append(variables, "PARTSTORE_CHUNKS_IN_DATA_DIR=false")
	}
	command := []string{"partd", "server", filepath.Dir(to.DataDir)}
	if len(variables) == 0 {
		return command
	}
	return slices.Concat([]string{"env"}, variables, command)
}

// owner is the name or the ID of the account that has the restored files.
func (r *restoredNode) owner() string {
	uid := strconv.Itoa(r.UID)
	if account, err := user.LookupId(uid); err == nil {
		return account.Username
	}
	return uid
}

func (r *restoredNode) write(w io.Writer, plan *nodebackup.Restore) {
	writeBackupSummary(w, r.Summary)
	owner := r.owner()
	fmt.Fprintf(w, "Restored to %s. The files belong to user %s.\n", terminal.Command(append([]string{r.DataDir}, r.Drives...)), owner)
	if r.Damage.LostParts > 0 {
		writeDamage(w, r.Damage, "")
	} else if r.Damage.MissingChunks > 0 {
		fmt.Fprintf(w, "%d chunks were missing or damaged in the backup, and were rebuilt from the others.\n", r.Damage.MissingChunks)
	}
	writeBackupWarnings(w, r.Warnings)
	printProblems(w, "Restored settings:", r.Settings.Installed)
	printProblems(w, "These settings files were not put in place; copy them if you need them:", r.Settings.Saved)
	if r.Settings.Environment != "" {
		printProblems(w, "The node also had settings from flags or environment variables. If it no longer gets them, set them again from:", []string{r.Settings.Environment})
	}
	printProblems(w, "The earlier data and settings are here; delete them when you have checked the restore:", append(r.MovedAside, r.Settings.Replaced...))
	writeLockBuckets(w, plan.Report)
	writeRevoked(w, r.Report)
	if plan.InPlace() && len(r.MovedAside) == 0 {
		fmt.Fprintln(w, "If this node replaces another machine, stop and disable Partstore there. It would accept the same keys, but as a separate store.")
	}
	switch {
	case r.Started && r.Health != admin.HealthOK:
		fmt.Fprintf(w, "\nThe service is running, but its health is %s. To see why, run:\n  partctl health\n", r.Health)
	case r.Started:
		fmt.Fprintln(w, "\nThe service is running, and its health is ok.")
	case datadir.HasMinIOFiles(r.DataDir) && r.Start[0] != "systemctl":
		fmt.Fprintf(w, "\nStart the node with its usual command, or run this as user %s, with the node's MINIO_* variables:\n  %s\n", owner, terminal.Command(r.Start))
	case r.Start[0] == "partd":
		fmt.Fprintf(w, "\nStart the node with its usual command, or run this as user %s:\n  %s\n", owner, terminal.Command(r.Start))
	default:
		fmt.Fprintf(w, "\nStart the node with its usual command, or:\n  %s\n", terminal.Command(r.Start))
	}
	writePending(w, r.Pending)
}
