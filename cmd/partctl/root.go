package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/cliflag"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/node/admin"
)

const (
	addressEnv     = "PARTSTORE_ADMIN"
	tokenEnv       = "PARTSTORE_ADMIN_TOKEN"
	tokenFileEnv   = tokenEnv + "_FILE" // a container of a node has it
	defaultAddress = "http://127.0.0.1:7073"
)

const rootHelp = `Partctl asks one node of a Partstore cluster how things are, and has it do
things. It talks to the node's operator API.

Exit status:
  0  done
  1  error
  2  usage
  3  done, and the cluster or the object is degraded, or it was not reached in time
  4  unavailable or refused: no leader, node not reachable, wrong token, or margin
     or room would not hold`

// env is what every command works with.
type env struct {
	out, err  io.Writer
	raw       io.Writer // out, for bytes that are no text
	getenv    func(string) string
	address   string
	tokenFile string
	caFile    string
	output    string
	watching  bool // prints the same again and again
}

// run executes one command line and returns its exit status.
func run(ctx context.Context, args []string, out, stderr io.Writer, getenv func(string) string) int {
	e := &env{out: terminal.NewWriter(out), raw: out, err: stderr, getenv: getenv, output: formTable}
	root := newRoot(e)
	cliflag.Extend(root, getenv("HOME"))
	root.SetArgs(args)
	err := root.ExecuteContext(admin.WithAccount(ctx, cmp.Or(getenv("SUDO_USER"), getenv("USER"))))
	if err != nil && !errors.Is(err, errDegraded) {
		e.printError(withTrustHint(err))
	}
	return exitStatus(err)
}

func newRoot(e *env) *cobra.Command {
	root := &cobra.Command{
		Use:           "partctl",
		Short:         "Operate a Partstore cluster",
		Long:          rootHelp,
		Args:          command,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		Version:       version.Line("partctl"),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetOut(e.out)
	root.SetErr(e.err)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return fmt.Errorf("%w: %w", errUsage, err) })
	flags := root.PersistentFlags()
	flags.StringVar(&e.address, "admin", "", "`URL` of a node's operator API, or several with commas: the first that answers is asked; also "+addressEnv+" (default "+defaultAddress+")")
	flags.StringVar(&e.tokenFile, "token-file", "", "`path` of a file that holds the bearer token; also "+tokenFileEnv+", or "+tokenEnv+" with the token itself")
	flags.StringVar(&e.caFile, "ca-file", "", "`path` of a PEM file with the authorities to trust for https, in place of the system's; also "+caEnv)
	flags.StringVarP(&e.output, "output", "o", formTable, "`form` of the output: table, or json")
	root.AddCommand(
		newStatus(e),
		newHealth(e),
		newOverview(e),
		newWait(e),
		newEvents(e),
		newTrace(e),
		newTop(e),
		newDoctor(e),
		newSupport(e),
		newDurability(e),
		newUpgrade(e),
		newSim(e),
		newCluster(e),
		newNode(e),
		newStore(e),
		newMember(e),
		newRegistry(e),
		newRaft(e),
		newUser(e),
		newKey(e),
		newBucket(e),
		newDomain(e),
		newGC(e),
		newRepair(e),
		newScheme(e),
		newScrub(e),
		newLifecycle(e),
		newUpload(e),
		newObject(e),
		newVersion(e),
	)
	root.SetVersionTemplate("{{.Version}}\n")
	return root
}

// group is a command that only holds others.
func group(name, short string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  command,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(commands...)
	return cmd
}

// command refuses what is none of a group's commands; those are looked up before.
func command(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%w: %s has no command %q; see %q", errUsage, cmd.CommandPath(), args[0], cmd.CommandPath()+" --help")
	}
	return nil
}

// exactly accepts one argument for each name, and none empty.
func exactly(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != len(names) || slices.Contains(args, "") {
			want := "no arguments"
			if len(names) > 0 {
				want = strings.Join(names, " ")
			}
			return fmt.Errorf("%w: %s wants %s, got %q", errUsage, cmd.CommandPath(), want, args)
		}
		return nil
	}
}

// atLeast accepts so many arguments or more, and none empty.
func atLeast(n int, want string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < n || slices.Contains(args, "") {
			return fmt.Errorf("%w: %s wants %s, got %q", errUsage, cmd.CommandPath(), want, args)
		}
		return nil
	}
}

// oneOrTwo accepts the second argument or not, and none empty.
func oneOrTwo(first, second string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			return exactly(first)(cmd, args)
		}
		return exactly(first, second)(cmd, args)
	}
}

func (e *env) checkOutput() error {
	if e.output != formTable && e.output != formJSON {
		return fmt.Errorf("%w: output %q is neither table nor json", errUsage, e.output)
	}
	return nil
}

// runs wraps a command's function: it gets a client, and a bad --output is
// refused before anything is asked.
func (e *env) runs(f func(ctx context.Context, c *admin.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := e.checkOutput(); err != nil {
			return err
		}
		client, err := e.client(cmd.Context())
		if err != nil {
			return err
		}
		return f(cmd.Context(), client, args)
	}
}

// shows is what a command does that asks for one thing and prints the answer.
func shows[T any](e *env, ask func(*admin.Client, context.Context) (T, error), table func(io.Writer, T)) func(*cobra.Command, []string) error {
	return e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		answer, err := ask(c, ctx)
		if err != nil {
			return err
		}
		return e.print(answer, func(w io.Writer) { table(w, answer) })
	})
}

// offline wraps the function of a command that works on files.
func (e *env) offline(f func(ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := e.checkOutput(); err != nil {
			return err
		}
		return f(cmd.Context(), args)
	}
}
