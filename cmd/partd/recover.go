package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/datadir"
)

func newRecover(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Make a data directory again whose drive is lost",
		Long: `Recover is for a node that was alone with the registry, when the drive of its data
directory is lost. While it ran, another of its drives had a mirror of that
directory, in one of store_dirs. Of that, recover makes the directory again, on the
empty drive that is mounted in its place: the node is who it was, with its registry,
keys and secrets. What the lost drive had of objects is made anew once the node runs. If
the directory is there, and its registry was found damaged, that alone is made again.

It takes the settings of "partd serve", and the node must not run. Without --confirm it
only shows what it would do. Stopped half-way, the same command begins anew.`,
		Args: noArgs,
	}
	addSettingFlags(cmd.Flags())
	confirmed := cmd.Flags().String("confirm", "", "do it; the `ID` of the cluster, as the command shows it")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := readSettings(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		return recoverDir(cmd, cfg.node.DataDir, cfg.node.StoreDirs, *confirmed)
	}
	return cmd
}

func recoverDir(cmd *cobra.Command, dir string, stores []string, confirmed string) error {
	if at := datadir.Unmounted(dir); at != "" {
		return fmt.Errorf("%s is a mount point by /etc/fstab; mount a drive first", at)
	}
	m, err := datadir.FindMirror(stores)
	if errors.Is(err, datadir.ErrNoMirror) && datadir.HasCluster(dir) {
		return fmt.Errorf("%w; to recover a damaged registry without a mirror, run: partctl registry recover --data-dir %s", err, terminal.Word(dir))
	}
	if err != nil {
		return err
	}
	w, cluster := cmd.OutOrStdout(), m.Cluster.String()
	showMirror(w, m)
	switch confirmed {
	case "":
		fmt.Fprintf(w, `
Would make it again in %s. What was acknowledged after the mirror was written would be lost: was that
when the drive failed? Nothing was done; --confirm %s does it.
`, terminal.Word(dir), cluster)
		return nil
	case cluster:
	default:
		return fmt.Errorf("%w: --confirm names cluster %q; it is %s", errUsage, confirmed, cluster)
	}
	done, err := m.Recover(cmd.Context(), dir)
	if err != nil {
		return err
	}
	fmt.Fprint(w, "\nDone. The node frees no chunks until you check your objects and run \"partctl registry release\".\nStart the node as before.")
	if done.Lost.IsZero() {
		fmt.Fprintln(w)
		return nil
	}
	fmt.Fprintf(w, ` Its chunks on the lost drive are made anew after out_grace, or at once after
  partctl store replace %s --override no-margin
`, done.Lost)
	return nil
}

func showMirror(w io.Writer, m datadir.Mirror) {
	written := m.Written.Round(time.Second)
	fmt.Fprintf(w, "data directory of node %s, cluster %s\nmirror in %s, written %s, %s ago\n",
		m.Identity.Name, m.Cluster, m.Dir, written.Format(time.RFC3339), time.Since(written).Round(time.Second))
}
