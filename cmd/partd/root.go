package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/cliflag"
	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/node/admin"
)

// Exit statuses.
const (
	exitDone   = 0
	exitError  = 1
	exitUsage  = 2
	exitUnsafe = 4 // as in partctl
)

// errUsage reports a command line that cannot be understood.
var errUsage = errors.New("usage")

// childExitError is the exit status of a program that has already printed its error.
type childExitError int

func (e childExitError) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// stdio is where a command reads and writes.
type stdio struct {
	in       io.Reader
	out, err io.Writer
}

// run executes one command line and returns its exit status. The first SIGTERM
// or SIGINT ends ctx; the second ends the process at once.
func run(ctx context.Context, args []string, std stdio, environ []string) int {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	defer context.AfterFunc(ctx, stop)() // back to the default action

	root := newRoot(std, environ)
	cmd, err := cliflag.Execute(ctx, root, args, homeOf(environ))
	if status, ok := errors.AsType[childExitError](err); ok {
		return int(status)
	}
	switch {
	case err == nil:
		return exitDone
	case errors.Is(err, errUsage):
		if !cmd.DisableFlagParsing { // otherwise only its own parser knows what to hide
			err = cliflag.Names(root).Hide(err, args)
		}
		fmt.Fprintln(terminal.NewWriter(std.err), "partd:", err)
		return exitUsage
	case errors.Is(err, admin.ErrMargin):
		fmt.Fprintln(terminal.NewWriter(std.err), "partd:", err)
		return exitUnsafe
	default:
		fmt.Fprintln(terminal.NewWriter(std.err), "partd:", err)
		return exitError
	}
}

func newRoot(std stdio, environ []string) *cobra.Command {
	root := &cobra.Command{
		Use:   "partd",
		Short: "Run a Partstore node",
		Long: `Run a node of a Partstore cluster, or check and repair its files.

Exit status: 0 success, 1 error, 2 invalid command line, 4 refused as unsafe.`,
		Example:       "  partd serve --data-dir data",
		Args:          noArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		Version:       version.Line("partd"),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetIn(std.in)
	root.SetOut(terminal.NewWriter(std.out))
	root.SetErr(std.err)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 {
			return noArgs(cmd, words) // the flag belongs to a command that does not exist
		}
		return fmt.Errorf("%w: %w; see %q", errUsage, cliflag.WithoutSecret(cmd, err), cmd.CommandPath()+" --help")
	})
	root.AddCommand(
		newServe(environ),
		newServer(environ),
		newMC(environ),
		newJoin(environ),
		newReplaceDrive(environ),
		newRecover(environ),
		newRepair(environ),
		newConfig(environ),
		newDoctor(environ),
		newDev(),
		withPackagedFile(newHealthcheck(environ), environ),
		newInspect(),
		newVersion(),
		newComposeSecrets(environ),
		newComposeBackup(environ),
		newComposeLoad(environ),
		newServicePaths(environ),
	)
	root.SetVersionTemplate("{{.Version}}\n")
	return root
}

func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	known, advice := cliflag.Names(cmd.Root()), cliflag.OtherProgram(cmd, args[0])
	if !cmd.HasParent() && (args[0] == "start" || args[0] == "run") {
		known = append(known, args[0])
		advice = fmt.Sprintf("\nDid you mean %q? To start the installed service, run %q.", "partd serve", "systemctl start "+systemd.Unit)
	}
	return fmt.Errorf("%w: unexpected %s; see %q%s", errUsage, known.Quote(args[0]), cmd.CommandPath()+" --help", advice)
}
