package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

func newVerify(e env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify --ledger FILE", Short: "Verify every write in a ledger through every endpoint",
		Long: `Read everything in a ledger through every endpoint, and compare it with what was
written. Nothing is changed unless you add --complete. Each run is checked in the
store that it wrote to, unless you give --endpoint. The exit status is 1 if any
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
	return onLedger(cmd, e, open, func(ctx context.Context, j ledgerJob) (ledgerResult, error) {
		verify := load.Verify
		if *complete {
			verify = load.VerifyCompleting
		}
		v, err := verify(ctx, j.Config, j.book, j.progress.counting("verifying"))
		if err != nil {
			return ledgerResult{}, err
		}
		if j.output.form == summaryForm {
			return ledgerResult{v, summarizeVerification(v), v.Err()}, nil
		}
		return ledgerResult{v, render(v.Table()) + lines("  ", v.FindingDetails) + fmt.Sprintln(v.Verdict()), v.Err()}, nil
	})
}

func newClean(e env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "clean --ledger FILE", Short: "Delete only the objects and uploads that a ledger lists",
		Example: "  partload clean --ledger run.ledger",
	}
	return onLedger(cmd, e, ledger.Append, func(ctx context.Context, j ledgerJob) (ledgerResult, error) {
		n, left, err := load.Clean(ctx, j.Config, j.book, j.progress.counting("deleting"))
		result := ledgerResult{value: map[string]int{"deleted": n}, text: fmt.Sprintf("deleted %d objects and uploads\n", n)}
		if said := left.String(); said != "" {
			result.text, result.failure = result.text+said+"\n", errors.New(said)
		}
		return result, err
	})
}

// ledgerJob is a ledger and the store that it tells of.
type ledgerJob struct {
	load.Config
	book     *ledger.File
	output   outputForm
	progress *progress
}

// ledgerResult is the output of a job that ran to its end, as a value for JSON and as text, and the failure that it found.
type ledgerResult struct {
	value   any
	text    string
	failure error
}

type ledgerWork func(context.Context, ledgerJob) (ledgerResult, error)

// onLedger completes a command that works on a ledger.
func onLedger(cmd *cobra.Command, e env, open func(string) (*ledger.File, error), do ledgerWork) *cobra.Command {
	j, f := ledgerJob{Config: load.Defaults(), progress: newProgress(e.stderr)}, cmd.Flags()
	path := f.String("ledger", "", "ledger `file` from one or more runs")
	declareTarget(f, &j.Config)
	j.output.declareWithSummary(f, e, "table", "json")
	cmd.Args = arguments(0)
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if *path == "" {
			return fmt.Errorf("%w: --ledger is required", errUsage)
		}
		if _, err := os.Stat(*path); err != nil {
			return err
		}
		if _, err := e.credential(&j.Config); err != nil {
			return usage(err)
		}
		if j.book, err = open(*path); err != nil {
			return err
		}
		if err := j.aim(f); err != nil {
			return errors.Join(err, j.book.Close())
		}
		result, err := do(cmd.Context(), j)
		j.progress.clear()
		if err != nil {
			err = errors.Join(err, j.wrongAPI(cmd.Context()))
		}
		if err := errors.Join(err, j.book.Close()); err != nil {
			return errors.Join(err, result.failure)
		}
		if err := write(e.out, j.output.form, result.value, result.text); err != nil {
			return errors.Join(err, result.failure)
		}
		return e.explained(result.failure, j.output.form)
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
	if j.Redirected = f.Changed("endpoint"); !j.Redirected {
		j.Endpoints = last.Endpoints
	}
	if !f.Changed("virtual-host") {
		j.VirtualHost = last.VirtualHost && !j.Redirected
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

// wrongAPI explains a failure if the endpoints serve another API than the ledger's.
func (j *ledgerJob) wrongAPI(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, detectTimeout)
	defer cancel()
	served, err := store.DetectDialect(ctx, j.Endpoints, j.Bucket, j.Prefix)
	if served == "" || served == j.Dialect {
		return err
	}
	return fmt.Errorf("the ledger's last run used the %s API, but --endpoint serves the %s API; "+
		"by default, S3 is on port 9000 and QingStor on 7070", j.Dialect, served)
}
