package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

func newRecover(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Rebuild a lost data directory from its mirror on another drive",
		Long: `Rebuild the data directory of a single node after its drive has failed. The node
keeps a mirror of that directory on one of its other drives. If that drive was
added with "partctl drive add" and is not found, name it with --store-dirs.

Stop the node, mount an empty drive in place of the failed one, and run this
command with the same settings as "partd serve". The node gets back its identity,
registry, keys and secrets, and rebuilds the lost chunks after it starts. If the
data directory exists and the node has reported its registry as damaged, only the
registry is rebuilt.

Without --confirm, the command only shows what it would do. If it is interrupted,
run it again.`,
		Example: `  partd recover
  partd recover --confirm CLUSTER_ID`,
		Args: noArgs,
	}
	addSettingFlags(cmd.Flags())
	confirmed := cmd.Flags().String("confirm", "", "proceed; the value is the cluster `ID` that the command prints without this flag")
	fills := func(key string) bool { return key == "data_dir" && *confirmed != "" }
	return asPackagedService(cmd, environ, fills, func(cmd *cobra.Command, environ []string) error {
		cfg, err := readSettings(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		return recoverDir(cmd, cfg.node, *confirmed)
	})
}

func recoverDir(cmd *cobra.Command, cfg node.Config, confirmed string) error {
	dir, stores := cfg.DataDir, datadir.DriveDirs(cfg.DataDir, cfg.StoreDirs)
	if at := datadir.Unmounted(dir); at != "" {
		return fmt.Errorf("%s is listed in /etc/fstab but is not mounted; mount a drive first", at)
	}
	m, err := datadir.FindMirror(stores)
	if errors.Is(err, datadir.ErrNoMirror) && datadir.HasCluster(dir) {
		return fmt.Errorf("%w; to recover a damaged registry without a mirror, run: partctl registry recover --data-dir %s", err, terminal.Word(dir))
	}
	if advice := datadir.BackupCopyAdvice(dir, stores); errors.Is(err, datadir.ErrNoMirror) && advice != "" {
		return fmt.Errorf("%w.\n%s", err, advice)
	}
	if errors.Is(err, datadir.ErrNoMirror) && len(datadir.FindUsedDrives(dir, stores)) > 0 {
		return fmt.Errorf("%w. A node of a larger cluster needs no mirror: start it, or run \"partd join\", and it rejoins with its drives", err)
	}
	if err != nil {
		return err
	}
	w, cluster := cmd.OutOrStdout(), m.Cluster.String()
	showMirror(w, m)
	for _, store := range stores {
		if _, _, err := chunkstore.Identify(vfs.OS{}, store); err != nil {
			fmt.Fprintf(w, "Warning: no drive was found in %s. If it still exists, mount it before you recover: it may have a newer mirror.\n", terminal.Word(store))
		}
	}
	if _, err := m.Secrets(); err != nil && !datadir.HasCluster(dir) {
		return err
	}
	switch confirmed {
	case "":
		fmt.Fprintf(w, `
Would rebuild the data directory in %s. Changes made after the mirror was written would be lost,
so check that its time matches the drive failure.
Nothing was done. To proceed, add --confirm %s
`, terminal.Word(dir), cluster)
		return nil
	case cluster:
	default:
		return fmt.Errorf("%w: --confirm %q does not match the cluster ID, which is %s", errUsage, confirmed, cluster)
	}
	done, err := m.Recover(cmd.Context(), dir)
	if err != nil {
		return err
	}
	warnOfLostSecrets(w, cfg)
	fmt.Fprint(w, "\nDone. The node frees no chunks until you check your objects and run \"partctl registry release\".\nStart the node as before.")
	if done.Lost.IsZero() {
		fmt.Fprintln(w)
		return nil
	}
	fmt.Fprintf(w, ` The chunks of the lost drive are rebuilt after out_grace. To start immediately, run:
  partctl drive replace %s
`, done.Lost)
	return nil
}

// warnOfLostSecrets says what the recovered node needs if neither its drives nor its settings had the secrets.
func warnOfLostSecrets(w io.Writer, cfg node.Config) {
	path := filepath.Join(cfg.DataDir, datadir.SecretsFile)
	configured := cfg.AccessKeyID != "" && cfg.SecretAccessKey != "" && cfg.ClusterSecret != ""
	if _, err := os.Stat(path); configured || !errors.Is(err, os.ErrNotExist) {
		return
	}
	fmt.Fprintf(w, `
Warning: the drives have no copy of secrets.json, so the node cannot start yet. Put your own copy at %s,
or set access_key_id, secret_access_key, cluster_secret and sealing_keys to their previous values.
`, terminal.Word(path))
}

func showMirror(w io.Writer, m datadir.Mirror) {
	written := m.Written.Round(time.Second)
	fmt.Fprintf(w, "data directory of node %s, cluster %s\nmirror in %s, written %s, %s ago\n",
		m.Identity.Name, m.Cluster, m.Dir, written.Format(time.RFC3339), time.Since(written).Round(time.Second))
}
