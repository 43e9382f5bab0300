package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

func newRepair(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "repair",
		Short: "Restore a damaged node.json, secrets.json or drive identity file",
		Long: `Restore a damaged or missing node.json or secrets.json from the copies in the data
directory, and each drive's identity file from the drive's segments. Intact files
are not changed, and no data is lost.

If the "store" directory inside the data directory is lost permanently,
--new-drive creates an empty one. The node then rebuilds its chunks from the
other drives. If chunks_in_data_dir is false and all drives are lost, it creates
the drive in the first directory of store_dirs.

Stop the node first. Run the command as root or as the account that runs partd,
with the same settings as "partd serve".`,
		Example: "  partd repair\n  partd repair --data-dir /var/lib/partstore/data",
		Args:    noArgs,
	}
	addSettingFlags(cmd.Flags())
	newDrive := cmd.Flags().Bool("new-drive", false, "replace the lost \"store\" directory in the data directory, or the node's last drive, with an empty one")
	fills := func(key string) bool { return key == "store_dirs" && *newDrive }
	return asPackagedService(cmd, environ, fills, func(cmd *cobra.Command, environ []string) error {
		cfg, err := readSettings(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		if cfg.node.DataDir == "" {
			return fmt.Errorf("%w: repair needs --data-dir", errUsage)
		}
		if err := becomeOwner(cfg.node.DataDir); err != nil {
			return err
		}
		if *newDrive {
			return replaceStore(cmd.OutOrStdout(), cfg.node)
		}
		restored, err := datadir.Repair(cfg.node.DataDir, cfg.node.StoreDirs)
		for _, file := range restored {
			fmt.Fprintf(cmd.OutOrStdout(), "Restored %s.\n", file)
		}
		switch {
		case err != nil:
			return err
		case len(restored) == 0:
			fmt.Fprintln(cmd.OutOrStdout(), "Nothing to repair.")
		default:
			fmt.Fprintln(cmd.OutOrStdout(), "Start the node as before.")
		}
		return nil
	})
}

func replaceStore(w io.Writer, cfg node.Config) error {
	lost, err := datadir.ReplaceDrive(cfg.DataDir, cfg.StoreDirs)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, `Created an empty drive. Start the node, then mark the lost drive dead:
  partctl drive replace %s
If that exits with status 4, some data may exist only on the lost drive. See "partctl health --if-lost".
`, lost)
	return err
}
