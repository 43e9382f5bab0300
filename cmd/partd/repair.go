package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/datadir"
)

func newRepair(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "repair",
		Short: "Restore a damaged or missing node.json, secrets.json or store identity file",
		Long: `Restore node.json and secrets.json from the copies that the node keeps in its data
directory, and the identity file of each of its stores from the store's segments.
Intact files are not changed, and no data is lost.

Stop the node first. The command takes the settings of "partd serve".`,
		Example: "  partd repair --data-dir /var/lib/partstore/data",
		Args:    noArgs,
	}
	addSettingFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		values, err := resolve(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		cfg, err := assemble(values)
		if err != nil {
			return err
		}
		if cfg.node.DataDir == "" {
			return fmt.Errorf("%w: repair needs --data-dir", errUsage)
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
	}
	return cmd
}
