package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/cliflag"
	"github.com/partstore/partstore/internal/load"
	"github.com/partstore/partstore/internal/load/agent"
	"github.com/partstore/partstore/internal/load/mix"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/version"
)

const rootHelp = `Put load on a Partstore cluster, or on any store that speaks S3, through one or
more endpoints and verify every byte that comes back. The credential comes from
the flags or, better, from PARTSTORE_ACCESS_KEY_ID and
PARTSTORE_SECRET_ACCESS_KEY.

Workloads:
  mixed           whole life of uploads: initiate, put, overwrite, list, complete,
                  read whole and in ranges, abort, delete; probes for false answers
  put             part PUTs into uploads that are aborted afterwards
  upload          whole uploads of --parts parts, --parallel at a time; the objects are
                  deleted afterwards
  get             whole GETs of objects made beforehand
  range           GETs of ranges of --range-size, at random, of objects made beforehand
  initiate-abort  uploads that are opened and aborted at once
  list-parts      full listings of one upload of --parts parts made beforehand
  backup, registry, logs, lake, or a FILE
                  mixes of operations on shared keys; "partload mix logs" shows one.
                  Several run side by side: backup:1,logs:20

Examples:
  partload --endpoint URL --workload logs --rate 200/s --slo 'put.p99<80ms,lost==0'
  partload --endpoint URL --workload backup --ledger run.ledger
  partload verify --ledger run.ledger
  partload --start 6 --faults plan.yaml --workload registry --verify --report run.html

Exit status:
  0  done, nothing wrong
  1  findings (wrong bytes, lost parts, false answers), or the run failed
  2  usage
  3  nothing wrong, but --slo was missed`

var (
	errUsage  = errors.New("usage")
	errMissed = errors.New("objectives missed")
)

// run executes one command line and returns its exit status.
func run(ctx context.Context, args []string, out, stderr io.Writer, getenv func(string) string) int {
	cmd := newRoot(env{terminal.NewWriter(out), stderr, getenv})
	cliflag.Extend(cmd, getenv("HOME"))
	cmd.SetArgs(args)
	err := cmd.ExecuteContext(ctx)
	if err != nil {
		fmt.Fprintln(terminal.NewWriter(stderr), "partload:", err)
	}
	switch {
	case err == nil:
		return 0
	case errors.Is(err, errUsage):
		return 2
	case errors.Is(err, errMissed):
		return 3
	}
	return 1
}

// env is the surroundings of a command.
type env struct {
	out, stderr io.Writer
	getenv      func(string) string
}

func usage(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errUsage, err)
}

// arguments demands so many.
func arguments(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != n {
			return fmt.Errorf("%w: %s; got the arguments %q", errUsage, cmd.UseLine(), args)
		}
		return nil
	}
}

func newRoot(e env) *cobra.Command {
	o := &options{Config: load.Defaults()}
	cmd := &cobra.Command{
		Use:           "partload --endpoint URL [flags]",
		Short:         "Load and verify an object store",
		Long:          rootHelp,
		Version:       version.Line("partload"),
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.complete(cmd.Flags(), e); err != nil {
				return usage(err)
			}
			return o.run(cmd.Context(), e)
		},
	}
	o.declare(cmd.Flags())
	cmd.SetOut(e.out)
	cmd.SetErr(e.stderr)
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usage(err) })
	cmd.AddCommand(newVerify(e), newClean(e), newCmp(e), newReport(e), newMix(e), newAgent(e), newVersion())
	cmd.SetVersionTemplate("{{.Version}}\n")
	return cmd
}

func newMix(e env) *cobra.Command {
	return &cobra.Command{
		Use: "mix NAME", Short: "Print a built-in mix, to begin a workload file with", Args: arguments(1),
		RunE: func(_ *cobra.Command, args []string) error {
			file, err := mix.Named(args[0])
			if err != nil {
				return fmt.Errorf("%w: mix %q: want backup, registry, logs or lake", errUsage, args[0])
			}
			_, err = e.out.Write(file)
			return err
		},
	}
}

func newAgent(e env) *cobra.Command {
	return &cobra.Command{
		Use: "agent", Short: "Do a share of the run that starts this command by --agent", Args: arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if isTerminal(os.Stdin) {
				return fmt.Errorf("%w: another partload starts this, as in --agent 'ssh HOST partload agent'", errUsage)
			}
			return agent.Serve(cmd.Context(), os.Stdin, e.out)
		},
	}
}

// isTerminal reports whether w is a terminal somebody watches.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && f.Name() != os.DevNull
}
