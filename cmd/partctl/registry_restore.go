package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

func newRegistryRestore(e *env) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore metadata from a backup (stop all nodes first)",
		Long: `Restore the registry from a backup into the data directory of one node. All
changes made after the backup are lost. The restored cluster has a new ID and
keeps the old nodes and drives: run "registry adopt" on every other node. Objects
are readable again once enough of their drives are back. Keys and permissions
that were revoked after the backup work again.

Stop all nodes first. The command is refused if a known node responds. It
verifies the whole backup before changing anything, and rejects one that is
damaged, inconsistent or from another cluster. The old registry is kept next to
the new one. Until you run "registry release", no chunk is freed, and no version
in a bucket with object lock can be deleted.

Without --confirm, the command only shows what it would do. If it is interrupted,
run it again. To restore into an empty or missing directory, add --name.`,
		Example: `  partctl registry restore registry.backup --data-dir /var/lib/partstore/data
  partctl registry restore registry.backup --data-dir /var/lib/partstore/data --confirm CLUSTER_ID`,
		Args: exactly("FILE"),
	}
	t := newTakeover(e, cmd)
	t.asks(cmd)
	cmd.Flags().StringVar(&name, "name", "", "`name` of the new node, if the data directory is empty")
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
	d, err := t.open(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	r := t.result(d, report.Cluster, nil)
	done, err := d.FinishRestore(report.BackupInfo)
	if err == nil && done == nil {
		done, err = t.restoreNow(ctx, d, f, report, &r)
	}
	if err != nil {
		return err
	}
	if done != nil {
		r.did(done)
	}
	pending := pendingAfter(report, d.Identity().Held)
	return t.env.print(restoreResult{r, report.Created, report.LockBuckets, pending, report.DerivedProblems}, func(w io.Writer) {
		r.write(w, row("backup", fmt.Sprintf("created %s, log entry %d, %d parts", timestamp(report.Created), report.Index, report.Rows.Parts)))
		printProblems(w, recomputedHeading, report.DerivedProblems)
		writeLockBuckets(w, report)
		if r.Done {
			r.writeNext(w)
			fmt.Fprintln(w, revocationWarning)
			writePending(w, pending)
			return
		}
		fmt.Fprintln(w, revocationWarning)
		fmt.Fprintf(w, "\nWould restore cluster %s. All changes made after the backup would be lost.\nNothing was done. To proceed, add --confirm %s\n", report.Cluster, report.Cluster)
	})
}

const revocationWarning = `
Warning: access keys, users, sessions and permissions that were disabled, deleted or revoked after
the backup work again after the restore. Check "partctl key list" and "partctl user list", and revoke
them again before you let clients in. Lifecycle rules that were removed since apply again too;
check "partctl lifecycle show BUCKET". KMS keys are as they were too; check "partctl kms list".`

// restoreResult is a takeoverResult with what an operator must know about the backup.
type restoreResult struct {
	takeoverResult
	Created     time.Time `json:"backup_created"`
	LockBuckets []string  `json:"lock_buckets,omitempty"`

	Pending []pendingStep `json:"pending"` // after the restore

	DerivedProblems []string `json:"derived_problems,omitempty"`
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
func (t *takeover) restoreNow(ctx context.Context, d *datadir.Directory, f *os.File, report metadata.BackupReport, r *takeoverResult) (*datadir.Successor, error) {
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
	return d.Restore(report.BackupInfo, f, progress.rows)
}
