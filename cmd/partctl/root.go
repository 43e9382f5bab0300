package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/cliflag"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

const (
	addressEnv     = "PARTSTORE_ADMIN"
	tokenEnv       = "PARTSTORE_ADMIN_TOKEN"
	tokenFileEnv   = tokenEnv + "_FILE" // a container of a node has it
	defaultAddress = "http://127.0.0.1:7073"
)

const rootHelp = `Operate a Partstore cluster through the admin API of any of its nodes.

On a node, run partctl as root or as the account that runs partd: it finds the
admin token automatically. From another machine, set --admin and --token-file.

Exit status:
  0  success
  1  error
  2  invalid command line
  3  the cluster, an object or a backup is degraded, a wait timed out, "bucket
     verify" did not find both sides equal, or "policy explain" found a request
     denied
  4  unavailable or refused: no leader, unreachable node, wrong token, or too
     little redundancy or free space`

const rootExamples = `  partctl status
  partctl bucket create photos --versioning
  partctl key create --bucket photos
  partctl backup create /mnt/backup/node1
  partctl node invite
  partctl --admin https://node1.example.com:7073 --token-file admin-token health`

// env is what every command works with.
type env struct {
	in        io.Reader
	out, err  io.Writer
	raw       io.Writer // out, for bytes that are no text
	getenv    func(string) string
	address   string
	tokenFile string
	caFile    string
	pinFile   string
	output    string
	wide      bool // tables ignore the width of a terminal
	watching  bool // prints the same again and again
}

// run executes one command line and returns its exit status.
func run(ctx context.Context, args []string, out, stderr io.Writer, getenv func(string) string) int {
	return runWithInput(ctx, args, os.Stdin, out, stderr, getenv)
}

func runWithInput(ctx context.Context, args []string, in io.Reader, out, stderr io.Writer, getenv func(string) string) int {
	checked := &checkedWriter{to: out}
	e := &env{in: in, out: terminal.NewWriter(checked), raw: out, err: stderr, getenv: getenv, output: formTable}
	root := newRoot(e)
	_, err := cliflag.Execute(admin.WithAccount(ctx, cmp.Or(getenv("SUDO_USER"), getenv("USER"))), root, args, getenv("HOME"))
	if err == nil && checked.err != nil {
		err = fmt.Errorf("the command has finished, but its output is incomplete: %w", checked.err)
	}
	if errors.Is(err, errUsage) {
		err = cliflag.Names(root).Hide(err, args)
	}
	if err != nil && !errors.Is(err, errDegraded) {
		e.printError(e.withAddressHint(withTrustHint(err)))
	}
	return exitStatus(err)
}

func newRoot(e *env) *cobra.Command {
	root := &cobra.Command{
		Use:           "partctl",
		Short:         "Operate a Partstore cluster",
		Long:          rootHelp,
		Example:       rootExamples,
		Args:          command,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		Version:       version.Line("partctl"),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetIn(e.in)
	root.SetOut(e.out)
	root.SetErr(e.err)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 {
			return command(cmd, words) // the flag belongs to a command that does not exist
		}
		return fmt.Errorf("%w: %w; see %q", errUsage, cliflag.WithoutSecret(cmd, err), cmd.CommandPath()+" --help")
	})
	flags := root.PersistentFlags()
	flags.StringVar(&e.address, "admin", "", "`URL` of a node's admin API, or a comma-separated list to try in order (env: "+addressEnv+") (default "+defaultAddress+")")
	flags.StringVar(&e.tokenFile, "token-file", "", "`path` of a file with the admin token (env: "+tokenFileEnv+", or the token itself in "+tokenEnv+")")
	flags.StringVar(&e.caFile, "ca-file", "", "`path` of a PEM file with the CA certificates to trust instead of the system's (env: "+caEnv+")")
	flags.StringVar(&e.pinFile, "pinned-cert", "", "`path` of a PEM file with the only certificate to accept, under any host name (env: "+pinEnv+")")
	flags.StringVarP(&e.output, "output", "o", formTable, "output `format`: table or json")
	flags.BoolVar(&e.wide, "wide", false, "show all columns of tables; without it, they fit 100 columns on a terminal")
	section(root, everyday, newStatus(e), newHealth(e),
		newBucket(e), newObject(e), newKey(e), newUser(e), newBackup(e), newNode(e), newDrive(e), newConfig(e), newUpgrade(e))
	section(root, "Notify, replicate and migrate", newTarget(e), newFeed(e), newMigrate(e))
	section(root, "Control access", newPolicy(e), newUserGroup(e), newProvider(e), newRole(e), newKMS(e))
	section(root, "Manage buckets", newLifecycle(e), newQuota(e), newApply(e), newDomain(e), newUpload(e))
	section(root, "Monitor", newOverview(e), newSpace(e), newEvents(e), newWait(e))
	section(root, "Troubleshoot", newDoctor(e), newTop(e), newTrace(e), newSupport(e))
	section(root, "Protect data and free space", newScheme(e), newRepair(e), newScrub(e), newGC(e))
	section(root, "Manage the registry (metadata)", newRegistry(e), newMember(e), newCluster(e))
	section(root, "Plan a cluster", newDurability(e), newSim(e))
	root.AddCommand(newVersion(e))
	root.SetVersionTemplate("{{.Version}}\n")
	shortenHelp(root)
	return root
}

// section adds commands to root and lists them under a heading in its help.
func section(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
}

// group is a command that only holds others. Its help shows the first example of each.
func group(name, short string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:   name,
		Short: short,
		Args:  command,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	var examples []string
	for _, sub := range commands {
		first, _, _ := strings.Cut(sub.Example, "\n")
		examples = append(examples, first)
	}
	cmd.Example = strings.Join(examples, "\n")
	cmd.AddCommand(commands...)
	return cmd
}

// command refuses what is none of a group's commands; those are looked up before.
func command(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		known, advice := cliflag.Names(cmd.Root()), suggest(cmd, args)+cliflag.OtherProgram(cmd, args[0])
		if advice != "" {
			known = append(known, args[0])
		}
		return fmt.Errorf("%w: %s has no command %s; see %q%s",
			errUsage, cmd.CommandPath(), known.Quote(args[0]), cmd.CommandPath()+" --help", advice)
	}
	return nil
}

// wrongArguments does not repeat the arguments, because other tools take a secret as an extra one.
func wrongArguments(cmd *cobra.Command, want string, got []string) error {
	given := "none"
	if slices.Contains(got, "") {
		given = "an empty argument"
	} else if len(got) > 0 {
		given = words.Count(len(got), "argument")
	}
	return fmt.Errorf("%w: expected %s, but got %s; see %q", errUsage, want, given, cmd.CommandPath()+" --help")
}

// exactly accepts one argument for each name, and none empty.
func exactly(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != len(names) || slices.Contains(args, "") {
			want := "no arguments"
			if len(names) > 0 {
				want = strings.Join(names, " ")
			}
			return wrongArguments(cmd, want, args)
		}
		return nil
	}
}

// atLeast accepts so many arguments or more, and none empty.
func atLeast(n int, want string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < n || slices.Contains(args, "") {
			return wrongArguments(cmd, want, args)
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
		return fmt.Errorf("%w: invalid --output %q; use table or json", errUsage, e.output)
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

func newVersion(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version of partctl",
		Long:    `Print the version of partctl. "partctl node list" shows the version of each node.`,
		Example: "  partctl version",
		Args:    exactly(),
		RunE: e.offline(func(context.Context, []string) error {
			return e.print(map[string]string{"version": version.String()}, func(w io.Writer) { fmt.Fprintln(w, version.Line("partctl")) })
		}),
	}
}
