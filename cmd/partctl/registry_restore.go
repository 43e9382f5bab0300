package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/backup/nodebackup/revoked"
	"github.com/partstore/partstore/node/datadir"
)

func newRegistryRestore(e *env) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a registry backup (stop all nodes first)",
		Long: `Restore the registry from a backup into the data directory of one node. All
changes made after the backup are lost. The restored cluster has a new ID and
keeps the old nodes and drives: run "registry adopt" on every other node. Objects
are readable again once enough of their drives are back. Keys and users that were
revoked since the backup are restored disabled, if the node's old registry or its
mirror is readable. Permissions are restored as they were.

Stop all nodes first. The command is refused if a known node responds. It
verifies the whole backup before changing anything, and rejects one that is
damaged, inconsistent or from another cluster. The old registry is kept next to
the new one. Until you run "registry release", no chunk is freed, and no version
in a bucket with object lock can be deleted.

Without --confirm, the command only shows what it would do. If it is interrupted,
run it again.

If the data directory is lost, restore into an empty one, and name the node's
drives with --store-dirs. The node gets back its identity, and its secrets if a
drive has a copy. To restore onto a new node without such drives, add --name.`,
		Example: `  partctl registry restore registry.backup --data-dir /var/lib/partstore/data
  partctl registry restore registry.backup --data-dir /var/lib/partstore/data --confirm CLUSTER_ID`,
		Args: exactly("FILE"),
	}
	t := newTakeover(e, cmd)
	t.asks(cmd)
	cmd.Flags().StringVar(&name, "name", "", "`name` of the new node, if the data directory is empty")
	cmd.Flags().StringSliceVar(&t.storeDirs, "store-dirs", nil,
		"comma-separated `directories` of the node's drives, if its data directory is lost (env: "+storeDirsEnv+")")
	cmd.RunE = e.offline(func(ctx context.Context, args []string) error { return t.restore(ctx, args[0], name) })
	return cmd
}

func (t *takeover) restore(ctx context.Context, path, name string) (err error) {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	report, err := t.env.verify(f)
	if err == nil && len(report.Problems) > 0 {
		err = fmt.Errorf("%w: the rows of the backup are inconsistent (%s); use another backup", metadata.ErrDamaged, report.Problems[0])
	}
	if err != nil {
		return err
	}
	nodes, err := metadata.ReadBackupNodes(io.NewSectionReader(f, 0, math.MaxInt64))
	if err != nil {
		return err
	}
	d, err := t.openForRestore(name, nodes)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	r := t.result(d, report.Cluster, nil)
	revocations, err := findRevoked(ctx, d, report.BackupInfo, io.NewSectionReader(f, 0, math.MaxInt64))
	if err != nil {
		return err
	}
	done, err := d.FinishRestore(report.BackupInfo)
	if err == nil && done == nil {
		done, err = t.restoreNow(ctx, d, f, report, revocations.Amended, &r)
	}
	if err != nil {
		return err
	}
	if done != nil {
		r.did(done)
	}
	pending := pendingAfter(report, d.Identity().Held)
	result := restoreResult{
		r, d.Found(), revocations.Report, report.Created, report.LockBuckets, pending, report.DerivedProblems, t.identityWarnings(d, nodes),
	}
	return t.env.print(result, func(w io.Writer) {
		r.write(w, row("backup", fmt.Sprintf("created %s, log entry %d, %d parts", timestamp(report.Created), report.Index, report.Rows.Parts)))
		printProblems(w, "The node keeps these drives:", result.Dirs)
		printProblems(w, "Warnings:", result.Warnings)
		printProblems(w, recomputedHeading, report.DerivedProblems)
		writeLockBuckets(w, report)
		if r.Done {
			r.writeNext(w)
			writeRevoked(w, result.Report)
			writePending(w, pending)
			return
		}
		writeRevoked(w, result.Report)
		fmt.Fprintf(w, "\nWould restore cluster %s. All changes made after the backup would be lost.\nNothing was done. To proceed, add --confirm %s\n", report.Cluster, report.Cluster)
	})
}

func (t *takeover) openForRestore(name string, nodes metadata.BackupNodes) (*datadir.Directory, error) {
	if err := t.locate(); err != nil {
		return nil, err
	}
	dirs := t.storeDirs
	if len(dirs) == 0 {
		for dir := range strings.SplitSeq(t.env.getenv(storeDirsEnv), ",") {
			if dir = strings.TrimSpace(dir); dir != "" {
				dirs = append(dirs, dir)
			}
		}
	}
	d, err := datadir.OpenForRestore(t.dir, name, dirs, nodes)
	if err != nil {
		return nil, err
	}
	if len(t.storeDirs) > 0 && len(d.Found().Dirs) == 0 && datadir.LacksIdentity(t.dir) {
		err := fmt.Errorf("--store-dirs has no drive of cluster %s; mount the drives, or leave out the flag to restore onto a new node",
			nodes.Cluster)
		return nil, errors.Join(err, d.Close())
	}
	t.savedFiles, t.savedSecrets = d.Found().FilesFrom, d.Found().Secrets()
	return d, nil
}

// identityWarnings says what a node that has lost its data directory does not get back.
func (t *takeover) identityWarnings(d *datadir.Directory, nodes metadata.BackupNodes) (warnings []string) {
	id, found := d.Identity(), d.Found()
	isMember := slices.ContainsFunc(nodes.Members, func(m metadata.Member) bool { return m.ID == id.Node })
	hasNamesake := slices.ContainsFunc(nodes.Members, func(m metadata.Member) bool { return m.Name == id.Name })
	if !isMember && hasNamesake {
		warnings = append(warnings, fmt.Sprintf("This is not the backup's node %s, because none of that node's drives was found. "+
			"If they are on this machine, mount them and repeat the command with --store-dirs.", terminal.Word(id.Name)))
	}
	if len(t.storeDirs) > 0 && len(found.Dirs) == 0 {
		warnings = append(warnings, "The data directory already has an identity, so the node uses the drives in node.json and its settings.")
	}
	if _, err := os.Stat(filepath.Join(t.dir, datadir.SecretsFile)); err != nil && len(found.Dirs) > 0 && found.Secrets() == nil {
		warnings = append(warnings, "The drives have no copy of secrets.json. Unless the secrets are in the node's settings, "+
			"put your copy into the data directory.")
	}
	if m, err := datadir.FindMirror(found.Dirs); err == nil {
		warnings = append(warnings, fmt.Sprintf(`%s has a mirror of %s, from which "partd recover" may lose less. The restored node deletes it.`,
			terminal.Word(m.Dir), timestamp(m.Written)))
	}
	return warnings
}

// restoreResult is a takeoverResult with what an operator must know about the backup.
type restoreResult struct {
	takeoverResult
	datadir.FoundDrives
	revoked.Report
	Created     time.Time `json:"backup_created"`
	LockBuckets []string  `json:"lock_buckets,omitempty"`

	Pending []pendingStep `json:"pending"` // after the restore

	DerivedProblems []string `json:"derived_problems,omitempty"`
	Warnings        []string `json:"warnings,omitempty"`
}

// writeLockBuckets warns that a restore undoes what object lock has promised since the backup.
func writeLockBuckets(w io.Writer, report metadata.BackupReport) {
	if len(report.LockBuckets) == 0 {
		return
	}
	fmt.Fprintln(w, "\nThese buckets have object lock:")
	for _, name := range report.LockBuckets {
		fmt.Fprintln(w, "  "+terminal.Word(name))
	}
	fmt.Fprintf(w, `The backup lacks their versions, retention changes and legal holds from after
%s. Apply retention and legal holds again before you run
"partctl registry release". Until then, no version in them can be deleted.
`, timestamp(report.Created))
}

// restoreNow restores a verified backup, if nobody runs and the operator
// confirmed it.
func (t *takeover) restoreNow(
	ctx context.Context, d *datadir.Directory, f *os.File, report metadata.BackupReport, amended metadata.Credentials, r *takeoverResult,
) (*datadir.RestoredCluster, error) {
	if err := d.CheckBackup(report.BackupInfo); err != nil {
		return nil, err
	}
	if len(d.Peers()) > 0 {
		secret, err := t.secret()
		if err != nil {
			return nil, err
		}
		silent, err := d.RefuseRunning(ctx, secret)
		if err != nil {
			return nil, err
		}
		*r = t.result(d, report.Cluster, silent)
	}
	if ok, err := t.confirm(report.Cluster); err != nil || !ok {
		return nil, err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	progress := t.env.newProgress("restore")
	defer progress.end()
	return d.Restore(report.BackupInfo, f, amended, progress.rows)
}
