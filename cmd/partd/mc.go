package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/miniocompat"
)

func newMC(environ []string) *cobra.Command {
	return &cobra.Command{
		Use:                "mc ready ALIAS",
		Short:              "Wait until the node is ready, as MinIO's mc does",
		Example:            "  partd mc ready local",
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && (args[0] == "--help" || args[0] == "-h") {
				return cmd.Help()
			}
			_, native, err := nativeSettings(environ)
			if err != nil {
				return err
			}
			adminURL := miniocompat.ThisContainer().AdminURL
			if listen := native["admin_listen"]; listen != "" {
				url, err := localURL(listen)
				if err != nil {
					return fmt.Errorf("admin_listen: %w", err)
				}
				adminURL = func() string { return url }
			}
			return miniocompat.RunMC(cmd.Context(), args, environ, adminURL, cmd.OutOrStdout())
		},
	}
}
