package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/agent"
	"github.com/partstore/partstore/cmd/partload/load/mix"
	"github.com/partstore/partstore/internal/cliflag"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/version"
)

const rootHelp = `Put load on a Partstore cluster or any S3-compatible store, and verify every byte
that it returns.

The access key comes from the flags, or else from the first complete pair of:
  PARTSTORE_ACCESS_KEY_ID and PARTSTORE_SECRET_ACCESS_KEY
  AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, with AWS_SESSION_TOKEN
  PARTSTORE_ACCESS_KEY_ID and PARTSTORE_SECRET_ACCESS_KEY_FILE

AWS_REGION and AWS_DEFAULT_REGION apply if the key or the endpoint comes from AWS
variables. Without --api, partload detects the API of the endpoints; on the nodes
of --start and --allow-faults, it uses the QingStor API.

Workloads:
  mixed           initiate, upload, overwrite, list, complete, read, abort and
                  delete multipart uploads, and check for incorrect responses
  put             upload parts, then abort the uploads
  upload          complete uploads of --parts parts, --parallel at a time, then
                  delete the objects
  get             download whole objects that are created first
  range           download random ranges of --range-size from such objects
  initiate-abort  start multipart uploads and abort them immediately
  list-parts      list all parts of one upload with --parts parts
  backup, registry, logs, lake, crowd, or a FILE
                  run a mix of operations on shared keys; "partload mix logs"
                  prints one. Combine mixes with weights: backup:1,logs:20

Exit status and verdict:
  0  OK, or WARNING if operations failed, none succeeded, the store stalled or data
     is left in it (see --strict)
  1  FAILED: the run failed, or found lost data or incorrect responses
  2  invalid command line
  3  MISSED: the run did not fail, but --slo was missed`

var (
	errUsage  = errors.New("usage")
	errMissed = errors.New("objectives missed")
)

// run executes one command line and returns its exit status.
func run(ctx context.Context, args []string, out, stderr io.Writer, getenv func(string) string) int {
	cmd := newRoot(env{terminal.NewWriter(out), stderr, getenv, isTerminal(out)})
	_, err := cliflag.Execute(ctx, cmd, args, getenv("HOME"))
	if errors.Is(err, errUsage) {
		err = cliflag.Names(cmd).Hide(err, args)
	}
	if _, explained := errors.AsType[explainedError](err); err != nil && !explained {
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
	terminal    bool // out is a terminal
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
			var quoted []string
			for _, arg := range args {
				quoted = append(quoted, cliflag.Names(cmd.Root()).Quote(arg))
			}
			var advice string
			if len(args) > 0 {
				advice = cliflag.OtherProgram(cmd, args[0])
			}
			return fmt.Errorf("%w: %s; got the arguments %s%s", errUsage, cmd.UseLine(), quoted, advice)
		}
		return nil
	}
}

func newRoot(e env) *cobra.Command {
	o := &options{Config: load.Defaults()}
	cmd := &cobra.Command{
		Use:   "partload --endpoint URL [flags]",
		Short: "Load-test an object store and verify its responses",
		Long:  rootHelp,
		Example: `  partload --endpoint http://127.0.0.1:9000
  partload --endpoint URL --workload upload --rate 2/s --slo 'put_part.p99<500ms'
  partload --endpoint URL --workload upload --ledger run.ledger
  partload verify --ledger run.ledger
  partload --start 6 --faults plan.yaml --workload upload --verify --report run.html`,
		Version:       version.Line("partload"),
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.complete(cmd.Context(), cmd.Flags(), e); err != nil {
				return usage(err)
			}
			return o.run(cmd.Context(), e)
		},
	}
	o.declare(cmd.Flags(), e)
	cmd.SetOut(e.out)
	cmd.SetErr(e.stderr)
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return usage(cliflag.WithoutSecret(cmd, err)) })
	cmd.AddCommand(newVerify(e), newClean(e), newCmp(e), newReport(e), newMix(e), newAgent(e), newVersion())
	cmd.SetVersionTemplate("{{.Version}}\n")
	return cmd
}

func newMix(e env) *cobra.Command {
	return &cobra.Command{
		Use: "mix NAME", Short: "Print a built-in mix as a template for a workload file", Args: arguments(1),
		RunE: func(_ *cobra.Command, args []string) error {
			file, err := mix.Named(args[0])
			if err != nil {
				return fmt.Errorf("%w: unknown mix %q; use backup, registry, logs, lake or crowd", errUsage, args[0])
			}
			_, err = e.out.Write(file)
			return err
		},
		Example: "  partload mix logs > workload.yaml",
	}
}

func newAgent(e env) *cobra.Command {
	return &cobra.Command{
		Use: "agent", Short: "Run part of the load for another partload (see --agent)", Args: arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if isTerminal(os.Stdin) {
				return fmt.Errorf("%w: do not run the agent directly; start it with --agent 'ssh HOST partload agent'", errUsage)
			}
			return agent.Serve(cmd.Context(), os.Stdin, e.out)
		},
		Example: "  partload --endpoint URL --agent 'ssh HOST partload agent'",
	}
}

// isTerminal reports whether w is a terminal somebody watches.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && terminal.IsTerminal(f)
}
