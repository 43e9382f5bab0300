package main

import (
	"fmt"

	"github.com/spf13/cobra"
)

func newDoctor(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Examine this machine before a node starts on it",
		Long: `Doctor tries what "partd serve" with the same flags, environment and file would depend
on: drives, limits, names, ports and the certificate. Run it as the node's user. It
leaves nothing behind, and exits 1 if a check fails.

"partctl doctor" examines nodes that are running.`,
		Args: noArgs,
	}
	addSettingFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := configure(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		checks, failed := cfg.node.Examine(cmd.Context()), 0
		for _, c := range checks {
			fmt.Fprintf(cmd.OutOrStdout(), "%s  %-11s  %s\n", c.Verdict(), c.Check, c.Found)
			if !c.OK {
				failed++
			}
			if !c.Passed() {
				fmt.Fprintf(cmd.OutOrStdout(), "%17s  %s\n", "cure:", c.Cure)
			}
		}
		if failed > 0 {
			return fmt.Errorf("%d of %d checks failed", failed, len(checks))
		}
		return nil
	}
	return cmd
}
