package main

import (
	"encoding/json"
	"errors"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/host/systemd"
)

// newServicePaths returns the command from which "partctl backup restore" learns where the service runs.
func newServicePaths(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     systemd.PathsCommand,
		Short:   "Print the directories and the admin address of the service",
		Long:    "Print the directories and the admin address of the service as JSON.",
		Example: "  partd " + systemd.PathsCommand,
		Hidden:  true,
		Args:    noArgs,
	}
	addSettingFlags(cmd.Flags())
	return withServiceSettings(cmd, environ, func(cmd *cobra.Command, environ []string) error {
		c, err := readSettings(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		if c.node.DataDir == "" {
			return errors.New("data_dir is not set; run: partd config set data_dir /var/lib/partstore/data")
		}
		paths := systemd.Paths{DataDir: fullPath(c.node.DataDir)}
		for _, dir := range c.node.StoreDirs {
			paths.StoreDirs = append(paths.StoreDirs, fullPath(dir))
		}
		if paths.AdminURL, err = localURL(c.node.WithDefaults().AdminListen); err != nil {
			return err
		}
		return json.NewEncoder(cmd.OutOrStdout()).Encode(paths)
	})
}
