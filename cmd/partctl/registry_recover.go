package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

func newRegistryRecover(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover a damaged registry or a lost quorum (stop the node first)",
		Long: `Rebuild the registry from one node's data directory. Use this when most voters
are permanently lost, when "partctl health" reports registry_damaged and suggests
this command, or on a file copy of a single node that was taken while it ran.

The command uses the newest intact data among the log, rows, snapshots, archive,
mirror and backups. Without --confirm, it only shows what it found and what would
be lost. With several nodes, run it on each, then confirm on the node whose last
entry has the highest term and, among those, the highest index. A request that
got no response may or may not have taken effect.

The result is a restored cluster with a new ID. Run "registry adopt" on every
other node. No chunk is freed until you run "registry release". The old copy is
kept unchanged. If the command is interrupted, run it again.

The command is refused while the other nodes have a quorum, or would have one
with this node. It lists unreachable nodes: make sure that they are stopped.`,
		Example: "  partctl registry recover --data-dir /var/lib/partstore/data",
		Args:    exactly(),
	}
	t := newTakeover(e, cmd)
	t.asks(cmd)
	cmd.Flags().StringVar(&t.backupDir, "backup-dir", "",
		"also use the registry backups in this `directory`, the node's backup_dir (env: "+backupDirEnv+")")
	cmd.RunE = e.offline(func(ctx context.Context, _ []string) error { return t.recover(ctx) })
	return cmd
}

// recoverResult is a takeoverResult with what is known of the copy; of a
// recovery that was finished later that is nothing.
type recoverResult struct {
	takeoverResult
	Copy *copyReport `json:"copy"`
}

type copyReport struct {
	Committed    uint64              `json:"committed_index"` // known to be
	Last         uint64              `json:"last_index"`
	LastTerm     uint64              `json:"last_term"`
	RegistryTime layout.RegistryTime `json:"registry_time_ms"`
	Written      time.Time           `json:"written"`
	Members      int                 `json:"members"`
	Voters       int                 `json:"voters"`
	Source       string              `json:"source"`       // of the rows
	Damage       []string            `json:"damage"`       // what could not be read
	Stored       uint64              `json:"stored_index"` // entries after last_index up to here are lost
	Complete     bool                `json:"complete"`     // provably nothing that the node stored is lost

	DerivedProblems []string `json:"derived_problems,omitempty"`
}

func (t *takeover) recover(ctx context.Context) (err error) {
	d, err := t.open()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	r := recoverResult{takeoverResult: t.result(d, d.Identity().Cluster, nil)}
	done, err := d.FinishRecover()
	if err == nil && done == nil {
		done, err = t.recoverNow(ctx, d, &r)
	}
	if err != nil {
		return err
	}
	if done != nil {
		r.did(done)
	}
	return t.env.print(r, func(w io.Writer) { r.write(w) })
}

// recoverNow recovers the copy in d, if there is no quorum and the operator
// confirmed it.
func (t *takeover) recoverNow(ctx context.Context, d *datadir.Directory, r *recoverResult) (done *datadir.RestoredCluster, err error) {
	secret, err := t.secret()
	if err != nil {
		return nil, err
	}
	backupDir := cmp.Or(t.backupDir, t.env.getenv(backupDirEnv))
	if _, err := os.Stat(t.backupDir); t.backupDir != "" && err != nil {
		fmt.Fprintln(terminal.NewWriter(t.env.err), "partctl: continuing without --backup-dir:", err)
	}
	s, err := d.Salvage(ctx, secret, backupDir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	silent, err := d.AskOthers(ctx, s)
	if err != nil {
		return nil, err
	}
	cluster := d.Identity().Cluster
	r.takeoverResult, r.Copy = t.result(d, cluster, silent), newCopyReport(s.Report())
	if ok, err := t.confirm(cluster); err != nil || !ok {
		return nil, err
	}
	progress := t.env.newProgress("recover")
	defer progress.end()
	return d.Recover(s, progress.rows)
}

func newCopyReport(s metadata.SurvivorReport) *copyReport {
	c := &copyReport{Committed: s.Committed, Last: s.Last, LastTerm: s.LastTerm, RegistryTime: s.Time, Written: s.Written, Members: len(s.Members)}
	c.Source, c.Damage, c.Stored, c.Complete = s.Source, append([]string{}, s.Damage...), s.Stored, s.Complete
	c.DerivedProblems = s.DerivedProblems
	c.Voters = metadata.FactsOf(s.Members).Quorum().Size()
	return c
}

func (r *recoverResult) write(w io.Writer) {
	c := r.Copy
	if c == nil {
		r.takeoverResult.write(w)
		r.writeNext(w)
		writePending(w, pendingAfterRecovery())
		return
	}
	rows := []table.Row{
		row("copy", fmt.Sprintf("%d members, %d of them voters", c.Members, c.Voters)),
		row("rows from", c.Source),
		row("last entry", fmt.Sprintf("%d of term %d; known to be committed: up to %d", c.Last, c.LastTerm, c.Committed)),
		row("registry time", time.Duration(c.RegistryTime)*time.Millisecond),
	}
	if !c.Written.IsZero() {
		rows = append(rows, row("written", fmt.Sprintf("%s, %s ago", timestamp(c.Written), time.Since(c.Written).Round(time.Second))))
	}
	r.takeoverResult.write(w, rows...)
	for i, damage := range c.Damage {
		if i == 0 {
			fmt.Fprintln(w, "\nUnreadable:")
		}
		fmt.Fprintln(w, "  "+damage)
	}
	printProblems(w, "These counters or lookup rows are wrong in the copy. A recovery recomputes them:", c.DerivedProblems)
	fmt.Fprintf(w, "\n%s\n", c.loss())
	if r.Done {
		r.writeNext(w)
		writePending(w, pendingAfterRecovery())
		return
	}
	fmt.Fprintf(w, "Nothing was done. To proceed, add --confirm %s\n", r.Predecessor)
}

// loss says what a recovery of the copy loses.
func (c *copyReport) loss() string {
	var text string
	switch {
	case c.Stored > c.Last:
		text = fmt.Sprintf("Lost: log entries %d to %d, and any later ones. Objects written in them will be missing, and objects deleted in them will be listed again.", c.Last+1, c.Stored)
	case !c.Complete:
		text = fmt.Sprintf("No entry is known to be lost, but the end of the log cannot be verified. Anything acknowledged after entry %d will be lost.", c.Last)
	default:
		text = fmt.Sprintf("This copy's log is complete up to entry %d. Anything acknowledged after that will be lost.", c.Last)
	}
	if c.Members > 1 {
		text += "\nAnother node may have a later entry. Compare the copies before you confirm."
	}
	return text
}
