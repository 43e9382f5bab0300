package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/cmd/partctl/internal/rolling"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

const clusterRestartHelp = `Restart all nodes, one at a time and the leader last. Each node enters
maintenance, finishes its requests, and executes the partd that is installed on
its machine, with the same arguments and environment. No data moves. The next
node follows when this one is back and healed.

The command first waits until all nodes are ready and no data is being healed or
moved, also with --dry-run. Then every node checks that the installed partd
accepts its settings. If that is another release, the command backs up the
registry and holds the cluster version, so that you can downgrade until you run
"partctl upgrade --release".

The command stops at the first problem, and continues when you run it again. The
exit status is 3 after --timeout, and 4 if a node cannot be stopped safely. One
or two nodes need --override allow-downtime.

A changed systemd unit, variable or container image needs a restart by systemd
or your orchestrator instead.`

func newClusterRestart(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restart",
		Short: "Restart or upgrade all nodes, one at a time",
		Long:  clusterRestartHelp,
		Example: `  partctl cluster restart
  partctl cluster restart --dry-run
  partctl cluster restart --override allow-downtime`,
		Args: exactly(),
	}
	cfg := rolling.Config{Connect: e.client}
	flags := cmd.Flags()
	flags.DurationVar(&cfg.Timeout, "timeout", 10*time.Minute, "maximum time to wait at the start, and for each node to be back and healed")
	flags.BoolVar(&cfg.DryRun, "dry-run", false, "make the checks and show the order, without changing anything")
	override := flags.String("override", "", "`name` of an override: allow-downtime restarts nodes although requests may fail")
	backupDir := flags.String("backup-dir", ".", "`directory` for the registry backup before an upgrade")
	yes := flags.Bool("yes", false, yesSkipsQuestion)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		switch cfg.AllowDowntime = *override != ""; {
		case cfg.AllowDowntime && *override != "allow-downtime":
			return fmt.Errorf("%w: unknown override %q; the only one is allow-downtime", errUsage, *override)
		case cfg.Timeout <= 0:
			return fmt.Errorf("%w: --timeout must be more than 0", errUsage)
		case cfg.AllowDowntime && !cfg.DryRun:
			if err := e.askFirst(ctx, *yes, "Requests may fail while a node restarts."); err != nil {
				return err
			}
		}
		cfg.Progress = terminal.NewWriter(e.err)
		cfg.BackUp = func(ctx context.Context) (string, error) { return e.backUpBeforeUpgrade(ctx, c, *backupDir) }
		result, err := rolling.Restart(ctx, c, cfg)
		if err == nil {
			err = e.print(result, func(w io.Writer) { printRestart(w, result, cfg.Timeout) })
		}
		if err == nil && len(result.WaitsFor) > 0 {
			return errDegraded
		}
		return err
	})
	return cmd
}

func (e *env) backUpBeforeUpgrade(ctx context.Context, c *admin.Client, dir string) (string, error) {
	file, err := filepath.Abs(filepath.Join(dir, "before-upgrade-"+time.Now().UTC().Format("20060102T150405.000000Z")+".backup"))
	if err != nil {
		return "", err
	}
	quiet := *e
	quiet.out, quiet.raw = terminal.NewWriter(io.Discard), io.Discard
	switch err := quiet.registryBackup(ctx, c, []string{file}); {
	case errors.Is(err, errDegraded):
		return "", fmt.Errorf("the registry is inconsistent; to list the problems, run: partctl registry verify %s", terminal.Word(file))
	case err != nil:
		return "", fmt.Errorf("cannot back up the registry: %w; --backup-dir chooses another directory", err)
	}
	return file, nil
}

func printRestart(w io.Writer, r rolling.Result, timeout time.Duration) {
	switch {
	case len(r.WaitsFor) > 0:
		fmt.Fprintf(w, "The restart stopped after waiting %s for: %s\n", timeout, strings.Join(r.WaitsFor, "; "))
		fmt.Fprintln(w, `Follow the advice of "partctl health", then run this command again to continue.`)
	case !r.Done:
		fmt.Fprintf(w, "Would restart: %s\nNothing was done (--dry-run).\n", or(strings.Join(r.Left, ", ")))
	case len(r.Releases) > 1:
		fmt.Fprintf(w, "The restart is complete, but the nodes run different releases: %s.\n", strings.Join(r.Releases, ", "))
		fmt.Fprintln(w, "Install the same one on all nodes, and run this command again.")
	default:
		fmt.Fprintf(w, "The restart is complete. All nodes run %s.\n", strings.Join(r.Releases, ""))
	}
	if r.Done && r.Held {
		fmt.Fprintln(w, "The cluster version is held. Test your applications, then finish the upgrade with:\n  partctl upgrade --release")
	}
}
