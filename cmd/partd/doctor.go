package main

import (
	"fmt"

	"github.com/spf13/cobra"
)

func newDoctor(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check this machine before you start a node on it",
		Long: `Check the drives, limits, DNS names, ports and TLS certificate that "partd serve"
would use with the same flags, environment variables and configuration file. Run
it as the user that runs partd. It leaves no files behind. The exit status is 1
if a check fails.

If a systemd service runs the node, also check that its unit and /etc/fstab let
every drive work after a reboot.

To check nodes that are running, use "partctl doctor".`,
		Example: `  partd doctor
  partd doctor --data-dir data`,
		Args: noArgs,
	}
	addSettingFlags(cmd.Flags())
	return asPackagedService(cmd, environ, func(string) bool { return false }, func(cmd *cobra.Command, environ []string) error {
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
				fmt.Fprintf(cmd.OutOrStdout(), "%17s  %s\n", "fix:", c.Cure)
			}
		}
		if failed > 0 {
			return fmt.Errorf("%d of %d checks failed", failed, len(checks))
		}
		return nil
	})
}
