package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

func newBackupExtract(e *env) *cobra.Command {
	var q backupQuery
	cmd := &cobra.Command{
		Use:   "extract DIR BUCKET [KEY] --to TARGET",
		Short: "Copy objects out of a backup, without a node",
		Long: `Copy a bucket, a folder or one object from a backup into the directory TARGET.
Each object becomes the file TARGET/KEY. A KEY that ends with / selects a folder.
With "--to -", one object goes to standard output. This works while a backup runs.

The data is verified, and decrypted unless it uses SSE-C or a key in Vault or
OpenBao. No file is overwritten, and none is written outside TARGET. If the
command is interrupted, repeat it: it skips the files that are already correct.

The command names each object that it must skip, and continues. The exit status
is then 3. If TARGET is full or fails, the command stops with status 1. With
"--to -", every failure has status 1, and you must discard the output.`,
		Example: `  partctl backup extract /mnt/backup/partstore photos 2024/ --to recovered
  partctl backup extract /mnt/backup/partstore photos 2024/cat.jpg --backup 3 --to -`,
	}
	q.declare(cmd, 2)
	to := cmd.Flags().String("to", "", "write into this `directory`, or to standard output for - (required)")
	cmd.Flags().StringVar((*string)(&q.Version), "version-id", "", "extract the version of KEY with this `ID` instead of the current one")
	refuseRepeats(cmd, "to", "version-id")
	cmd.RunE = e.offline(func(ctx context.Context, args []string) error {
		if err := cmp.Or(q.parse(cmd, args), refuseEmpty(cmd, "version-id")); err != nil {
			return err
		}
		switch single := *to == "-" || q.Version != ""; {
		case *to == "":
			return fmt.Errorf(`%w: add --to with a directory, or "--to -" for standard output`, errUsage)
		case single && q.Key == "":
			return fmt.Errorf(`%w: --version-id and "--to -" need the KEY of one object`, errUsage)
		case !single:
			q.expandFolder()
		}
		err := e.backupExtract(ctx, &q, *to)
		if err != nil && ctx.Err() != nil {
			return errors.New("the extraction was interrupted; run the command again")
		}
		return err
	})
	return cmd
}

func (e *env) backupExtract(ctx context.Context, q *backupQuery, to string) error {
	closedPipe := make(chan os.Signal, 1)
	signal.Notify(closedPipe, syscall.SIGPIPE) // or "| head" would end the process before it removes its pin
	defer signal.Stop(closedPipe)
	c, err := q.open(ctx)
	if err != nil {
		return err
	}
	unsettled := e.warnIfUnsettled(c, q.Bucket)
	if to != "-" {
		return degradedIf(unsettled && q.Key == "", e.extractFiles(ctx, c, q, to))
	}
	out := e.raw
	if isTerminal(out) {
		out = e.out // the object may contain control characters
	}
	_, err = c.Extract(ctx, nodebackup.ExtractOptions{Selection: q.Selection, Stream: out, Progress: func(nodebackup.Status) {}})
	return err
}

// extractedBackup is the result of "backup extract", after the list of skipped objects.
type extractedBackup struct {
	Backup int    `json:"backup"`
	Bucket string `json:"bucket"`
	Dir    string `json:"dir"`
	nodebackup.Extracted
}

func (e *env) extractFiles(ctx context.Context, c *nodebackup.Contents, q *backupQuery, dir string) error {
	progress := e.newStages()
	list := jsonList{out: e.out, field: "skipped"}
	reasons := map[nodebackup.SkipReason]bool{}
	skipped := func(o nodebackup.SkippedObject) error {
		if e.output == formJSON {
			return list.add(o)
		}
		if progress.terminal {
			progress.end()
		}
		reasons[o.Reason] = true
		_, err := fmt.Fprintf(e.out, "Not written: %s: %s.\n", terminal.Word(o.Key), strings.ReplaceAll(o.Message, "\n", "; "))
		return err
	}
	r, err := c.Extract(ctx, nodebackup.ExtractOptions{Selection: q.Selection, Dir: dir, Skipped: skipped, Progress: progress.show})
	if progress.end(); err != nil {
		return err
	}
	if e.output == formJSON {
		return degradedIf(r.Skipped > 0, list.end(extractedBackup{c.Backup.Number, q.Bucket, dir, r}))
	}
	fmt.Fprintf(e.out, "Extracted and verified %s (%s) from %s, into %s.\n",
		words.Count(r.Written, "object"), size(r.Bytes), backupTitle(c), terminal.Word(dir))
	if r.Unchanged > 0 {
		fmt.Fprintf(e.out, "%s already had the right content.\n", words.Count(r.Unchanged, "file"))
	}
	if r.Skipped > 0 {
		fmt.Fprintf(e.out, "The result is INCOMPLETE: it lacks %s.\n", words.Count(r.Skipped, "object"))
		writeExtractAdvice(e.out, reasons, r.DamageRecorded)
	}
	return degradedIf(r.Skipped > 0, nil)
}

func writeExtractAdvice(w io.Writer, reasons map[nodebackup.SkipReason]bool, recorded bool) {
	if reasons[nodebackup.SkipExists] {
		fmt.Fprintln(w, "If a path is taken, extract that key or folder into another directory.")
	}
	if reasons[nodebackup.SkipName] {
		fmt.Fprintln(w, `If a key cannot be a file name, extract only that key with "--to - >FILE".`)
	}
	if reasons[nodebackup.SkipEncrypted] {
		fmt.Fprintln(w, "To read an object whose key is kept elsewhere, restore the backup on a spare machine, and download the object there.")
	}
	if reasons[nodebackup.SkipAtSource] {
		fmt.Fprintln(w, "Get the objects that were not migrated from their source, or from a later backup.")
	}
	if reasons[nodebackup.SkipDamaged] {
		fmt.Fprintln(w, "Check the backup drive and try again. For damaged data, try another backup or backup directory.")
		if recorded {
			fmt.Fprintln(w, `The next backup copies again what the cluster still has. To look for more damage, run "partctl backup verify DIR".`)
		} else {
			fmt.Fprintln(w, `Run "partctl backup verify DIR" to record the damage. The next backup then copies again what the cluster still has.`)
		}
	}
}
