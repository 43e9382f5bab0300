package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/cmd/partd/internal/mc"
	"github.com/partstore/partstore/node/minio/miniocompat"
)

func newMC(environ []string) *cobra.Command {
	return &cobra.Command{
		Use:   "mc COMMAND",
		Short: "Run a set-up command of MinIO's client mc",
		Long: `Run a command of MinIO's client mc, as set-up scripts do. The commands are alias,
ready, mb, rb, ls, stat, cp, mirror, rm, anonymous, version, ilm rule add,
event add and admin. "partd mc help" shows their flags. See docs/reference/mc.md.`,
		Example: `  partd mc ready local
  partd mc alias set store http://localhost:9000 KEY SECRET
  partd mc mb --ignore-existing store/uploads`,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && (args[0] == "--help" || args[0] == "-h") {
				return cmd.Help()
			}
			_, native, err := nativeSettings(environ)
			if err != nil {
				return err
			}
			cfg := mc.Config{
				Environ: environ, Stdin: cmd.InOrStdin(), Stdout: cmd.OutOrStdout(), Stderr: cmd.ErrOrStderr(),
				AdminURL: miniocompat.ThisContainer().AdminURL,
			}
			if listen := native["admin_listen"]; listen != "" {
				url, err := localURL(listen)
				if err != nil {
					return fmt.Errorf("admin_listen: %w", err)
				}
				cfg.AdminURL = func() string { return url }
			}
			return mc.Run(cmd.Context(), args, cfg)
		},
	}
}
