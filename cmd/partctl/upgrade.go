package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newUpgrade(e *env) *cobra.Command {
	var hold, release, yes, ifOther bool
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Check a rolling upgrade, or keep a downgrade possible",
		Long: `Check or hold the cluster version during a rolling upgrade. A few seconds after
the last node is upgraded, the cluster automatically moves to the new version and
enables its features. Older releases then refuse to open its data directories.

To keep a downgrade possible, run "partctl upgrade --hold" before you upgrade
any node. No node then raises its minimum version until you run "partctl upgrade
--release". A hold cannot lower a version that has already risen.

Until then, each node keeps a registry backup from the start of the hold, among
its automatic backups. Its name begins with "before-upgrade-".`,
		Example: `  partctl upgrade status
  partctl upgrade --hold
  partctl upgrade --release`,
		Args: command,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case hold && release:
				return fmt.Errorf("%w: --hold and --release cannot be used together", errUsage)
			case !hold && (ifOther || cmd.Flags().Changed("if-formed")):
				return fmt.Errorf("%w: --if-formed and --if-other-release need --hold", errUsage)
			case hold:
				return e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
					return e.holdUpgrade(ctx, c, ifOther)
				})(cmd, args)
			case release:
				const will = "This ends the hold. Once all nodes run the new release, you can no longer downgrade."
				if err := e.askFirst(cmd.Context(), yes, will); err != nil {
					return err
				}
				return e.runs(e.releaseUpgrade)(cmd, args)
			}
			return cmd.Help()
		},
	}
	cmd.Flags().BoolVar(&hold, "hold", false, "keep the cluster version, so that nodes can be downgraded")
	cmd.Flags().BoolVar(&release, "release", false, "end the hold and let the cluster version advance")
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	cmd.Flags().BoolVar(&ifOther, "if-other-release", false, "with --hold, do nothing if all nodes run the release of this partctl")
	cmd.AddCommand(newUpgradeStatus(e))
	return e.ifFormed(cmd)
}

func (e *env) releaseUpgrade(ctx context.Context, c *admin.Client, _ []string) error {
	if err := c.HoldUpgrade(ctx, false); err != nil {
		return err
	}
	return e.printDone("upgrade", "The cluster moves to the next version once all nodes support it.")
}

func (e *env) holdUpgrade(ctx context.Context, c *admin.Client, ifOtherRelease bool) error {
	if ifOtherRelease {
		u, err := c.Upgrade(ctx)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(u.Members, func(m admin.UpgradeMember) bool { return m.Program != "" && m.Program != version.String() }) {
			return e.printDone("upgrade", "All nodes that respond run this release, so nothing was done (--if-other-release).")
		}
	}
	if err := c.HoldUpgrade(ctx, true); err != nil {
		return err
	}
	u, err := c.Upgrade(ctx)
	if err != nil {
		return fmt.Errorf(`the hold is set, but its version is unknown; run "partctl upgrade status": %w`, err)
	}
	result := heldVersion{done{"upgrade", true}, u.Version, lateHoldWarning(u)}
	return e.print(result, func(w io.Writer) {
		if result.Warning != "" {
			fmt.Fprintln(w, result.Warning)
		}
		fmt.Fprintln(w, `The cluster keeps its version until you run "partctl upgrade --release".`)
	})
}

// heldVersion is the result of "upgrade --hold".
type heldVersion struct {
	done
	Version metadata.Version `json:"version"`
	Warning string           `json:"warning,omitempty"`
}

// lateHoldWarning returns "" if a node or this program supports a newer version, which the hold keeps back.
// Otherwise the hold is late for the last upgrade, but in time for the next, so it is no error.
func lateHoldWarning(u admin.Upgrade) string {
	if u.Version < max(u.Newest, metadata.Known) {
		return ""
	}
	return fmt.Sprintf("The cluster already has version %d, the newest that its nodes support.\n"+
		"It is too late to downgrade to a release without version %[1]d. This hold protects only the next upgrade.", u.Version)
}

func newUpgradeStatus(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "status",
		Short: "Show the cluster version and each node's release",
		Long: `Show the cluster version and what the next version is waiting for.

SUPPORTS is the newest cluster version that the node's release supports. MINIMUM
is the version that a release must support to run on that node, which limits
downgrades. HOLD shows whether "partctl upgrade --hold" is in effect.`,
		Example: "  partctl upgrade status",
		Args:    exactly(),
		RunE:    shows(e, (*admin.Client).Upgrade, printUpgrade),
	})
}

func printUpgrade(w io.Writer, u admin.Upgrade) {
	switch {
	case u.Newest == u.Version:
		fmt.Fprintf(w, "The cluster has version %d, the newest that its nodes support.\n", u.Version)
	case u.Waits == "":
		fmt.Fprintf(w, "The cluster has version %d and is about to move to version %d.\n", u.Version, u.Newest)
	default:
		fmt.Fprintf(w, "The cluster has version %d. Version %d is waiting: %s.\n", u.Version, u.Newest, u.Waits)
	}
	if u.Held() && u.Waits == "" {
		fmt.Fprintln(w, "The version is on hold. To end the hold, run \"partctl upgrade --release\".")
	}
	t := newTable(w, "NODE", "RELEASE", "SUPPORTS", "MINIMUM", "HOLD")
	for _, m := range u.Members {
		hold := yesNo(m.Holds)
		if m.Knows == 0 { // the node did not respond
			hold = "?"
		}
		t.AppendRow(row(m.Name, or(m.Program), versionOr(m.Knows), versionOr(m.Pledged), hold))
	}
	t.Render()
}

func versionOr(v metadata.Version) string {
	if v == 0 {
		return "?"
	}
	return fmt.Sprint(v)
}
