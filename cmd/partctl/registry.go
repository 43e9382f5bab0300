package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

func newRegistry(e *env) *cobra.Command {
	return group("registry", "Back up, restore and recover the registry (the metadata store)", newRegistryCapacity(e), newRegistryBackup(e), newRegistryVerify(e),
		newRegistryRestore(e), newRegistryRecover(e), newRegistryAdopt(e), newRegistryRelease(e), newRegistryReindex(e), newRegistryDiscard(e), newTransfer(e))
}

func newRegistryCapacity(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "capacity",
		Short: "Show how full the registry is",
		Long: `Count the rows in one node's copy of the registry and compare them with the
tested capacity. In a large registry, recent commands and internal rows are
estimates. While the index is being built, this reads every row.`,
		Example: "  partctl registry capacity",
		Args:    exactly(),
		RunE:    shows(e, (*admin.Client).RegistryCapacity, printCapacity),
	}
}

func printCapacity(w io.Writer, r admin.RegistryCapacity) {
	used, unit := r.Rows.Parts, "parts"
	if versions := r.Rows.Objects + r.Rows.Versions; versions > used { // copies and delete markers have no parts of their own
		used, unit = versions, "objects and versions"
	}
	t := newTable(w)
	t.AppendRow(row("node", r.Node.Name))
	t.AppendRow(row("used", fmt.Sprintf("%.1f%%: %d %s of %d", r.PercentFull, used, unit, r.MaxParts)))
	t.AppendRow(row("rows on disk", size(r.RowsBytes)))
	t.AppendRow(row("log on disk", fmt.Sprintf("%s for %d entries", size(r.LogBytes), r.LogEntries)))
	t.AppendRow(row("snapshots", fmt.Sprintf("%d (%s, mostly shared with the rows on disk)", r.Snapshots, size(r.SnapshotBytes))))
	t.AppendRow(row("memory", size(r.MemoryBytes)))
	t.AppendRow(row("applied", fmt.Sprintf("log entry %d", r.AppliedIndex)))
	t.Render()
	fmt.Fprintln(w)
	printRows(w, r.Rows)
	if r.Estimated {
		fmt.Fprintln(w, "Recent commands and internal rows are estimates.")
	}
}

func printRows(w io.Writer, n metadata.RowCounts) {
	t := newTable(w, "ROWS", "COUNT")
	for _, kind := range []struct {
		name  string
		count int
	}{
		{"buckets", n.Buckets}, {"settings", n.Settings}, {"users", n.Users}, {"access keys", n.Keys},
		{"policies, user groups, providers", n.Access},
		{"incomplete uploads", n.Uploads}, {"parts", n.Parts}, {"objects", n.Objects},
		{"noncurrent versions, delete markers", n.Versions}, {"change feed entries", n.Feed},
		{"garbage", n.Garbage}, {"members", n.Members}, {"drives", n.Stores}, {"groups", n.Groups},
		{"recent commands", n.Memory}, {"internal", n.Internal},
	} {
		t.AppendRow(row(kind.name, kind.count))
	}
	t.Render()
}

func newRegistryBackup(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up the registry to a file",
		Long: `Write a consistent snapshot of the registry to a new file while the cluster keeps
running. You can use any node. The backup is verified, and FILE
appears only when it is complete and synced to disk. The backup contains only
metadata, not object data. To back up the objects too, use
"partctl backup create".

The command fails if the drive of FILE is not mounted. If the cluster is newer
than this partctl, only the checksums of the backup are verified.

If FILE is -, the backup goes to standard output and the summary to standard
error. The output is a valid backup only if the exit status is 0.`,
		Example: `  partctl registry backup registry.backup
  partctl registry backup - > registry.backup`,
		Args: exactly("FILE"),
		RunE: e.runs(e.registryBackup),
	}
}

func (e *env) registryBackup(ctx context.Context, c *admin.Client, args []string) error {
	path, verify, show := args[0], e.verify, e.printBackup
	if clusterIsNewer(ctx, c) {
		verify = func(r io.Reader) (metadata.BackupReport, error) {
			return metadata.BackupReport{}, metadata.CheckBackup(r)
		}
		show = e.printNewerBackup
	}
	if path == "-" {
		out := &counted{to: e.raw}
		report, err := receiveBackup(ctx, c, out, verify)
		if err != nil {
			return err
		}
		e.out = terminal.NewWriter(e.err)
		return show(path, out.bytes, report)
	}
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%w: %s already exists; choose another file name", errUsage, path)
	}
	to, err := checkBackupFile(ctx, c, path)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".partial-*")
	if err != nil {
		return err
	}
	out := &counted{to: to.Limit(f)}
	report, err := saveBackup(ctx, c, f, out, verify)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Link(f.Name(), path) // unlike a rename, it replaces nothing
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	if err := os.Remove(f.Name()); err != nil {
		return err
	}
	if err := (vfs.OS{}).SyncDir(filepath.Dir(path)); err != nil {
		return err
	}
	return show(path, out.bytes, report)
}

// askTimeout limits the questions that a backup can do without.
const askTimeout = 10 * time.Second

// clusterIsNewer reports whether the registry has rows that this release cannot read.
func clusterIsNewer(ctx context.Context, c *admin.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	u, err := c.Upgrade(ctx)
	return err == nil && u.Version > metadata.Known
}

func (e *env) printNewerBackup(name string, bytes int64, _ metadata.BackupReport) error {
	b := struct {
		File          string `json:"file"`
		Bytes         int64  `json:"bytes"`
		ChecksumsOnly bool   `json:"checksums_only"`
	}{name, bytes, true}
	return e.print(b, func(w io.Writer) {
		fmt.Fprintf(w, "Wrote %s (%s).\nWarning: only its checksums were verified, because the cluster is newer than this partctl. Upgrade partctl to verify or restore it.\n", name, size(bytes))
	})
}

type backupVerifier func(io.Reader) (metadata.BackupReport, error)

// checkBackupFile refuses a file whose drive is not mounted. The backup matters most when the cluster is
// unwell, so it goes on without the node's directories if the node does not tell them.
func checkBackupFile(ctx context.Context, c *admin.Client, path string) (nodebackup.Destination, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	status, _ := c.Status(ctx)
	list, _ := c.Nodes(ctx)
	if !filepath.IsAbs(status.DataDir) { // it is relative to the node's working directory
		status.DataDir = ""
	}
	var drives []string
	for _, n := range list.Nodes {
		for _, s := range n.Stores {
			drives = append(drives, s.Dir)
		}
	}
	return nodebackup.CheckDestination(filepath.Dir(path), status.DataDir, drives)
}

// counted counts what is written.
type counted struct {
	to    io.Writer
	bytes int64
}

func (c *counted) Write(p []byte) (int, error) {
	n, err := c.to.Write(p)
	c.bytes += int64(n)
	return n, err
}

// saveBackup writes a backup through out to an empty file and then verifies the file. Unlike a stream,
// a file needs no temporary copy of versioned keys, and has its bad rows named.
func saveBackup(ctx context.Context, c *admin.Client, f *os.File, out io.Writer, verify backupVerifier) (report metadata.BackupReport, err error) {
	if err := c.RegistryBackup(ctx, out); err != nil {
		return report, err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return report, err
	}
	defer context.AfterFunc(ctx, func() { _ = f.Close() })() // so that Ctrl-C ends the verification
	return verify(f)
}

// receiveBackup verifies what it writes.
func receiveBackup(ctx context.Context, c *admin.Client, to io.Writer, verify backupVerifier) (report metadata.BackupReport, err error) {
	r, w := io.Pipe()
	verified := make(chan struct{})
	go func() {
		defer close(verified)
		report, err = verify(r)
		r.CloseWithError(err) // nil: nothing comes after the end
	}()
	received := c.RegistryBackup(ctx, io.MultiWriter(to, w))
	w.CloseWithError(received)
	<-verified
	if received != nil {
		return report, received
	}
	return report, err
}

func newRegistryVerify(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify a registry backup",
		Long: `Check every checksum and row of a backup, and the references between rows. No
running node is needed. The exit status is 1 if the file is damaged or is not a
backup, and 3 if its rows are inconsistent. Wrong counters and index rows are
listed but are not an error, because a restore recomputes them.`,
		Example: "  partctl registry verify registry.backup",
		Args:    exactly("FILE"),
		RunE:    e.offline(e.registryVerify),
	}
}

func (e *env) registryVerify(_ context.Context, args []string) (err error) {
	f, err := os.Open(args[0])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	report, err := e.verify(f)
	if err != nil {
		return err
	}
	return e.printBackupFile(args[0], report)
}

func (e *env) verify(backup io.Reader) (metadata.BackupReport, error) {
	progress := e.newProgress("verify")
	defer progress.end()
	return metadata.VerifyBackup(backup, progress.rows)
}

// backupReport is what backup and verify print.
type backupReport struct {
	File         string              `json:"file"`
	Bytes        int64               `json:"bytes"`
	Cluster      layout.ClusterID    `json:"cluster_id"`
	Created      time.Time           `json:"created"`
	Index        uint64              `json:"log_index"`
	RegistryTime layout.RegistryTime `json:"registry_time_ms"`
	Rows         metadata.RowCounts  `json:"rows"`
	Problems     []string            `json:"problems"`
	LockBuckets  []string            `json:"lock_buckets,omitempty"`

	IndexProblems   []string `json:"index_problems,omitempty"`
	DerivedProblems []string `json:"derived_problems,omitempty"`
}

const recomputedHeading = "These counters or lookup rows are wrong in the backup. A restore recomputes them:"

func printProblems(w io.Writer, heading string, problems []string) {
	if len(problems) > 0 {
		fmt.Fprintf(w, "\n%s\n  %s\n", heading, strings.Join(problems, "\n  "))
	}
}

func (e *env) printBackupFile(path string, r metadata.BackupReport) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return e.printBackup(path, info.Size(), r)
}

func (e *env) printBackup(name string, bytes int64, r metadata.BackupReport) error {
	b := backupReport{name, bytes, r.Cluster, r.Created, r.Index, r.Time, r.Rows, append([]string{}, r.Problems...), r.LockBuckets, r.IndexProblems, r.DerivedProblems}
	err := e.print(b, func(w io.Writer) {
		t := newTable(w)
		t.AppendRow(row("file", b.File))
		t.AppendRow(row("size", size(b.Bytes)))
		t.AppendRow(row("cluster", b.Cluster))
		t.AppendRow(row("created", timestamp(b.Created)))
		t.AppendRow(row("includes", fmt.Sprintf("log entry %d, registry time %s", b.Index, time.Duration(b.RegistryTime)*time.Millisecond)))
		if len(b.LockBuckets) > 0 {
			t.AppendRow(row("lock buckets", strings.Join(b.LockBuckets, " ")))
		}
		t.Render()
		fmt.Fprintln(w)
		printRows(w, b.Rows)
		printProblems(w, "The rows are inconsistent:", b.Problems)
		printProblems(w, recomputedHeading, b.DerivedProblems)
		printProblems(w, "The index is wrong. A restore rebuilds it; on a running cluster, run partctl registry reindex:", b.IndexProblems)
	})
	if err == nil && len(b.Problems) > 0 {
		return errDegraded
	}
	return err
}

func newRegistryReindex(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "reindex",
		Short: "Rebuild the registry's index",
		Long: `Delete the index that background tasks use, and build it again from the objects
and parts in the registry. Run this if "partctl health" reports a failed registry
audit. Wrong reference counts that the audit found are then corrected too. No
object is changed, and clients are served as usual.

The command returns at once, and "partctl status" shows the progress. Until the
index is complete, garbage collection and healing scan the registry, which is
slower. Running the command again restarts the build. The build pauses while the
registry's drives are full.`,
		Example: "  partctl registry reindex",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			if err := c.Reindex(ctx); err != nil {
				return err
			}
			return e.printDone("reindex", `Rebuilding the index in the background. "partctl status" shows the progress.`)
		}),
	}
}
