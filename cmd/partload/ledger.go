package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/load"
	"github.com/partstore/partstore/internal/load/ledger"
)

func newVerify(e env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify --ledger FILE", Short: "Verify every write in a ledger through every endpoint",
		Long: `Read everything in a ledger through every endpoint, and compare it with what was
written. Nothing is changed unless you add --complete. The endpoints, API and
region default to those of the ledger's last run. The exit status is 1 if any
data is lost, wrong or unreadable.`,
		Example: "  partload verify --ledger run.ledger",
	}
	complete := cmd.Flags().Bool("complete", false, "also complete the incomplete uploads, so that their parts can be read")
	open := func(path string) (*ledger.File, error) {
		if *complete {
			return ledger.Append(path)
		}
		return ledger.Open(path)
	}
	return onLedger(cmd, e, open, func(ctx context.Context, j ledgerJob) error {
		verify := load.Verify
		if *complete {
			verify = load.VerifyCompleting
		}
		v, err := verify(ctx, j.Config, j.book, j.progress.counting("verifying"))
		j.progress.clear()
		if err != nil {
			return err
		}
		return errors.Join(write(e.out, j.output.form, v, render(v.Table())+lines("  ", v.FindingDetails)), v.Err())
	})
}

func newClean(e env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "clean --ledger FILE", Short: "Delete only the objects and uploads that a ledger lists",
		Example: "  partload clean --ledger run.ledger",
	}
	return onLedger(cmd, e, ledger.Append, func(ctx context.Context, j ledgerJob) error {
		n, err := load.Clean(ctx, j.Config, j.book, j.progress.counting("deleting"))
		j.progress.clear()
		if err != nil {
			return err
		}
		return write(e.out, j.output.form, map[string]int{"deleted": n}, fmt.Sprintf("deleted %d objects and uploads\n", n))
	})
}

// ledgerJob is a ledger and the store that it tells of.
type ledgerJob struct {
	load.Config
	book     *ledger.File
	output   outputForm
	progress *progress
}

// onLedger completes a command that works on a ledger.
func onLedger(cmd *cobra.Command, e env, open func(string) (*ledger.File, error), do func(context.Context, ledgerJob) error) *cobra.Command {
	j, f := ledgerJob{Config: load.Defaults(), progress: newProgress(e.stderr)}, cmd.Flags()
	path := f.String("ledger", "", "ledger `file` from one or more runs")
	declareTarget(f, &j.Config)
	j.output.declare(f, "table", "json")
	cmd.Args = arguments(0)
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if *path == "" {
			return fmt.Errorf("%w: --ledger is required", errUsage)
		}
		if _, err := os.Stat(*path); err != nil {
			return err
		}
		if j.book, err = open(*path); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, j.book.Close()) }()
		e.credential(&j.Config)
		if err := j.aim(f); err != nil {
			return err
		}
		return do(cmd.Context(), j)
	}
	return cmd
}

// aim takes from the last run what no flag has said.
func (j *ledgerJob) aim(f *pflag.FlagSet) error {
	heads, err := j.book.Heads()
	if err != nil || heads == nil {
		return err
	}
	last := heads[len(heads)-1]
	if !f.Changed("endpoint") {
		j.Endpoints = last.Endpoints
	}
	if !f.Changed("api") {
		j.Dialect = last.Dialect
	}
	if !f.Changed("region") {
		j.Region = last.Region
	}
	if j.Dialect != last.Dialect {
		return fmt.Errorf("%w: the ledger was written with --api %q; use the same API, because the APIs number parts differently", errUsage, last.Dialect)
	}
	return usage(errors.Join(j.CheckTarget(), j.CheckSession(), j.Check()))
}
