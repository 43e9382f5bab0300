package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

func newBackup(e *env) *cobra.Command {
	cmd := group("backup", "Back up and restore a cluster with all its data",
		newBackupCreate(e), newBackupSchedule(e), newBackupList(e), newBackupVerify(e), newBackupRestore(e), newBackupRepair(e),
		newBackupLs(e), newBackupExtract(e), newBackupUnpin(e))
	cmd.Long = `Back up and restore a cluster or a single node with its objects, users, secrets
and settings; see docs/guides/back-up-and-restore.md.`
	return cmd
}

func newBackupCreate(e *env) *cobra.Command {
	var o nodebackup.CreateOptions
	var created nodebackup.Created
	cmd := &cobra.Command{
		Use:   "create DIR",
		Short: "Back up a running cluster or single node into a directory",
		Long: `Back up a cluster while it keeps serving clients. The backup has every object
as of one instant, with versions, locks, users, secrets and settings. Keep DIR
private, because its secrets decrypt all data that does not use SSE-C or a key in
Vault or OpenBao.

Run it against any one node. A backup of several nodes has each part once, without
parity, and works with as many nodes offline as reads do. A backup of a single
node keeps that node's parity.

Repeat the command with the same DIR to copy only what is new. Each run reads the
whole backup to verify it, or a share of it with --every, and copies damaged data
again. If it is interrupted, earlier backups stay usable, and the next run
continues the copy. The cluster frees no space while the copy makes progress.

The command fails before it copies if the drive of DIR is not mounted or is too
small for a first backup, or if the backup would fill a file system of the node.
It refuses a new DIR on a mount without file modes, where other accounts could
read the secrets, or with a write cache, such as "rclone mount".

The exit status is 3 if the backup was written but lacks something, such as an
object that the cluster cannot read. An offline node is only a warning. It is also
3 if DIR already has backups on a mount with a write cache.`,
		Example: `  partctl backup create /mnt/backup/partstore
  partctl backup create /mnt/backup/partstore --keep 30 --quick`,
		Args: exactly("DIR"),
	}
	cmd.Flags().IntVar(&o.Keep, "keep", 0, fmt.Sprintf("keep this `number` of backups in DIR from now on, and delete older ones (default: as before, at first %d)", nodebackup.DefaultKeep))
	cmd.Flags().BoolVar(&o.Quick, "quick", false, "verify only the data that this run copies")
	cmd.Flags().DurationVar(&o.StallTimeout, "stall-timeout", nodebackup.DefaultStallTimeout, "fail after this long without progress")
	cmd.Flags().BoolVar(&o.SkipSpaceCheck, "skip-space-check", false, "try a first backup that is larger than the free space of DIR")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		progress := e.newStages()
		o.Progress = progress.show
		b, err := nodebackup.Create(ctx, c, args[0], o)
		created = b
		if progress.end(); err != nil && ctx.Err() != nil {
			return errors.New("the backup was interrupted; earlier backups are intact, and the next run continues the copy")
		} else if err != nil {
			return err
		}
		return degradedIf(!b.Complete() || b.Cached || b.Damage.MissingChunks > 0, e.print(b, func(w io.Writer) { writeCreated(w, b) }))
	})
	return e.unattended(cmd, &o, &created)
}

const backupIncomplete = "Backup %d is INCOMPLETE. Everything else in it can be restored.\n"

const backupCached = "Backup %d CANNOT BE CHECKED, because it may exist only in the cache of its mount.\n"

func writeCreated(w io.Writer, b nodebackup.Created) {
	writeBackupSummary(w, b.Summary)
	fmt.Fprintf(w, "Copied %s.\n", size(b.Copied))
	if b.Repaired > 0 {
		unit := "chunk"
		if b.OfCluster() {
			unit = "part"
		}
		fmt.Fprintf(w, "Warning: this run replaced %s in the backup directory. Check its drive.\n", words.Count(b.Repaired, "damaged "+unit))
	}
	for _, n := range b.Deleted {
		fmt.Fprintf(w, "Deleted the old backup %d.\n", n)
	}
	writeBackupWarnings(w, b.Warnings)
	writePins(w, b.Pins)
	writeDamage(w, b.Damage, `The node cannot read them; run "partctl health".`)
	switch {
	case !b.Complete():
		fmt.Fprintf(w, backupIncomplete, b.Number)
	case b.Cached:
		fmt.Fprintf(w, backupCached, b.Number)
	case b.Damage.MissingChunks > 0:
		fmt.Fprintf(w, "Backup %d has every object, but not all of their redundancy.\n", b.Number)
	case b.Read == nodebackup.ReadShare:
		fmt.Fprintf(w, "Backup %d is complete. The new data was verified, and the rest is verified in turn over 30 days.\n", b.Number)
	case b.Read == nodebackup.ReadNew:
		fmt.Fprintf(w, "Backup %d is complete. Only the new data was verified.\n", b.Number)
	default:
		fmt.Fprintf(w, "Backup %d is complete and verified.\n", b.Number)
	}
}

func writeBackupSummary(w io.Writer, s nodebackup.Summary) {
	t := newTable(w)
	t.AppendRow(row("backup", s.Number))
	if s.OfCluster() {
		t.AppendRow(row("cluster", fmt.Sprintf("%d nodes, read through %s", s.Nodes, s.NodeName)))
	} else {
		t.AppendRow(row("node", s.NodeName))
	}
	t.AppendRow(row("as of", timestamp(s.Created)))
	t.AppendRow(row("buckets", s.Buckets))
	t.AppendRow(row("objects", fmt.Sprintf("%d, and %d old versions and delete markers", s.Objects, s.Versions)))
	stored := admin.Stored{Bytes: s.Stored.Bytes, NoncurrentBytes: s.Stored.NoncurrentBytes, UploadBytes: s.Stored.UploadBytes}
	if stored.Total() > 0 {
		t.AppendRow(row("in buckets", storedSummary(stored)))
	}
	parity := "with any parity"
	if s.OfCluster() {
		parity = "without parity"
	}
	t.AppendRow(row("size", fmt.Sprintf("%s in the backup, %s; shared data counts once", size(s.Bytes), parity)))
	t.Render()
	writeBackupWarnings(w, s.Omissions)
	if s.OfLaterVersion() {
		fmt.Fprintf(w, "Warning: the backup has cluster version %d, so only a newer partctl can restore it.\n", s.ClusterVersion)
	}
}

func writeBackupWarnings(w io.Writer, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintf(w, "Warning: %s.\n", warning)
	}
}

func writeDamage(w io.Writer, d nodebackup.Damage, advice string) {
	if d.ReadError != "" {
		fmt.Fprintf(w, "Warning: a read of the backup drive failed: %s. The data may be intact; check that drive and try again.\n", d.ReadError)
	}
	if d.MissingChunks+d.LostParts == 0 {
		return
	}
	missing := fmt.Sprintf("%d chunks are", d.MissingChunks)
	switch d.MissingChunks {
	case 0:
		missing = "some parts are"
	case 1:
		missing = "1 chunk is"
	}
	fmt.Fprintln(w, strings.TrimSpace(fmt.Sprintf("Warning: %s missing or damaged. %s", missing, advice)))
	if d.LostParts == 0 {
		fmt.Fprintln(w, "No data is lost, because a restore rebuilds them from the other chunks.")
		return
	}
	fmt.Fprintf(w, "%s cannot be read. Apart from any incomplete uploads, this affects %s:\n",
		words.Count(d.LostParts, "part"), words.Count(d.LostVersions, "version"))
	for _, v := range d.Lost {
		fmt.Fprintf(w, "  %s  %s\n", terminal.Word(v.Bucket+"/"+v.Key), terminal.Word(v.Version))
	}
	if more := d.LostVersions - len(d.Lost); more > 0 {
		fmt.Fprintf(w, "  %s\n", words.More(more))
	}
}

func newBackupList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "list DIR",
		Short: "List the backups in a directory",
		Long: `List the backups in DIR, oldest first, and check their metadata. A backup is
DAMAGED, and the exit status is 1, if it cannot be restored. This does not read
object data, but shows what "partctl backup create" and "verify" have found: all
data of a backup has been read since LAST VERIFIED, and DATA DAMAGED means that
some of its objects are lost. It also lists the pins of unfinished restores.`,
		Example: "  partctl backup list /mnt/backup/partstore",
		Args:    exactly("DIR"),
		RunE:    e.offline(e.backupList),
	}
}

// listedBackup is a line of "backup list".
type listedBackup struct {
	nodebackup.Summary
	nodebackup.Verification
	Pins    []nodebackup.Pin `json:"pins,omitempty"`
	Damaged bool             `json:"damaged,omitempty"` // it cannot be restored
	// CopyBytes is the space that a copy of the whole directory needs.
	CopyBytes int64 `json:"directory_copy_bytes"`
}

func (e *env) backupList(ctx context.Context, args []string) error {
	d, err := nodebackup.Open(args[0])
	if err != nil {
		return err
	}
	numbers, unreadable := d.Numbers()
	backups, copies := []listedBackup{}, []string{}
	for _, n := range numbers {
		m, err := d.Manifest(n)
		if err == nil {
			err = d.CheckRegistry(ctx, m)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if left, failed := d.Numbers(); failed == nil && !slices.Contains(left, n) {
			continue // a running backup has deleted it
		}
		if unreadable = errors.Join(unreadable, err); m != nil {
			backups = append(backups, listedBackup{Summary: m.Summary, Damaged: err != nil})
		} else if errors.Is(err, nodebackup.ErrDamaged) {
			backups = append(backups, listedBackup{Summary: nodebackup.Summary{Number: n}, Damaged: true})
		}
		if err == nil {
			copies = append(copies, d.DamagedCopies(ctx, m)...)
		}
	}
	pins, err := d.Pins()
	addFindings(d, backups, pins)
	copyBytes := d.CopyBytes()
	for i := range backups {
		backups[i].CopyBytes = copyBytes
	}
	return errors.Join(unreadable, err, e.print(backups, func(w io.Writer) {
		t := newTable(w, "BACKUP", "AS OF", optional("NODE"), "OBJECTS", "SIZE", optional("COPIED"), "LOST PARTS", "LAST VERIFIED", "STATE")
		for _, b := range backups {
			if b.Created.IsZero() { // its description is unreadable
				t.AppendRow(row(b.Number, "-", "-", "-", "-", "-", "-", "-", "DAMAGED"))
				continue
			}
			state := "complete"
			if b.Damaged {
				state = "DAMAGED"
			} else if b.spoiled() {
				state = "DATA DAMAGED"
			} else if !b.Complete() {
				state = "INCOMPLETE"
			}
			of := b.NodeName
			if b.OfCluster() {
				of = fmt.Sprintf("%d nodes", b.Nodes)
			}
			lost := max(b.LostParts, b.Known.LostParts)
			t.AppendRow(row(b.Number, timestamp(b.Created), of, b.Objects, size(b.Bytes), size(b.Copied), lost, optionalTime(b.Verified), state))
		}
		t.Render()
		if len(backups) > 0 {
			fmt.Fprintf(w, "A copy of this directory needs %s.\n", size(copyBytes))
			fmt.Fprintln(w, `Only the metadata was checked. To check the object data now, run "partctl backup verify".`)
		}
		slices.Sort(copies)
		writeDamagedCopies(w, slices.Compact(copies))
		writeKnownDamage(w, args[0], backups)
		writePins(w, pins)
	}))
}

func writeDamagedCopies(w io.Writer, paths []string) {
	for _, path := range paths {
		fmt.Fprintf(w, "Warning: %s is damaged, but its copy is intact. Check that drive. \"partctl backup create\" repairs the file.\n", path)
	}
}

// onBackup makes cmd run on one backup of the directory in its argument, which is locked meanwhile.
func (e *env) onBackup(cmd *cobra.Command, run func(context.Context, *nodebackup.Dir, *nodebackup.Manifest) error) *cobra.Command {
	number := new(int)
	declareBackupNumber(cmd, number)
	cmd.Args = exactly("DIR")
	cmd.RunE = e.offline(func(ctx context.Context, args []string) (err error) {
		d, err := nodebackup.Open(args[0])
		if err != nil {
			return err
		}
		if err := d.Lock(); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, d.Close()) }()
		m, err := d.Manifest(*number)
		if err == nil {
			err = run(ctx, d, m)
		}
		if errors.Is(err, metadata.ErrDamaged) || errors.Is(err, nodebackup.ErrDamaged) {
			err = fmt.Errorf("%w; choose another backup with --backup", err)
		}
		return err
	})
	return cmd
}

func newBackupVerify(e *env) *cobra.Command {
	return e.onBackup(&cobra.Command{
		Use:   "verify DIR",
		Short: "Verify a backup without a node",
		Long: `Read a backup in full, and check its checksums and that it has the data of every
object. The exit status is 1 if it cannot be restored, and 3 if some of its data
or settings are missing or damaged, or if DIR is on a mount with a write cache. If
DIR is writable, the result is saved for "partctl backup list", and the next backup
copies damaged data again.`,
		Example: "  partctl backup verify /mnt/backup/partstore",
	}, e.backupVerify)
}

func (e *env) backupVerify(ctx context.Context, d *nodebackup.Dir, m *nodebackup.Manifest) error {
	progress := e.newStages()
	damage, warnings, err := d.VerifyAndRecord(ctx, m, progress.show)
	if progress.end(); err != nil {
		return err
	}
	cache := d.WriteCache()
	if cache != "" {
		warnings = append(warnings, cache+". Check it on a read-only mount with an empty cache, or download it first")
	}
	result := struct {
		Backup        nodebackup.Summary `json:"backup"`
		Damage        nodebackup.Damage  `json:"damage"`
		Files         []string           `json:"damaged_files,omitempty"` // each has an intact copy
		RowsUnchecked bool               `json:"metadata_rows_unchecked,omitempty"`
		Warnings      []string           `json:"warnings,omitempty"`
		Cached        bool               `json:"write_cache,omitempty"`
	}{m.Summary, damage, d.DamagedCopies(ctx, m), m.OfLaterVersion(), warnings, cache != ""}
	intact := damage.MissingChunks+damage.LostParts+len(m.Omissions)+len(result.Files) == 0 && damage.ReadError == ""
	err = e.print(result, func(w io.Writer) {
		writeBackupSummary(w, m.Summary)
		writeDamage(w, damage, `"partctl backup create" copies those again that the node still has.`)
		writeDamagedCopies(w, result.Files)
		writeBackupWarnings(w, warnings)
		if result.RowsUnchecked {
			fmt.Fprintln(w, "The data and all checksums were checked. Only a newer partctl can check that the metadata is consistent.")
		}
		switch {
		case intact && result.Cached:
			fmt.Fprintf(w, backupCached, m.Number)
		case intact:
			fmt.Fprintf(w, "Backup %d is intact.\n", m.Number)
		case damage.LostParts+len(m.Omissions) > 0:
			fmt.Fprintf(w, backupIncomplete, m.Number)
		}
	})
	return degradedIf(!intact || result.Cached, err)
}

// stages shows the progress of a backup on standard error. On a terminal it rewrites the line of
// the current stage, and in a log it adds a line now and then.
type stages struct {
	out      io.Writer
	terminal bool
	current  string
	last     time.Time
}

func (e *env) newStages() *stages {
	if e.output == formJSON {
		return &stages{out: io.Discard}
	}
	return &stages{out: e.err, terminal: isTerminal(e.err)}
}

func (s *stages) show(status nodebackup.Status) {
	every := 30 * time.Second
	if s.terminal {
		every = time.Second / 2
	}
	switch {
	case status.Stage != s.current:
		s.end()
	case time.Since(s.last) < every && status.Done != status.Total:
		return
	}
	s.current, s.last = status.Stage, time.Now()
	line := status.Stage
	if status.Total > 0 {
		done := min(status.Done, status.Total)
		line += fmt.Sprintf(": %d%% (%s of %s)", done*100/status.Total, size(done), size(status.Total))
	}
	if s.terminal {
		fmt.Fprintf(s.out, "\r%-70s", line)
	} else {
		fmt.Fprintln(s.out, line)
	}
}

func (s *stages) end() {
	if s.terminal && s.current != "" {
		fmt.Fprintln(s.out)
	}
	s.current = ""
}
