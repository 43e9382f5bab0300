package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/datadir"
)

func newConfigKeys(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "Print the root access key and its secret",
		Long: `Print the root access key and its secret as environment variables for S3 clients.
Use the same settings as for "partd serve". The node can be running or stopped.
Without a data directory or a key in the settings, the command uses the data
directory of the node that is running on this machine.`,
		Example: `  export $(partd config keys)
  export $(partd config keys --data-dir data)
  docker exec partstore partd config keys`,
		Args: noArgs,
	}
	addSettingFlags(cmd.Flags())
	return withServiceSettings(cmd, environ, func(cmd *cobra.Command, environ []string) error {
		c, err := readSettings(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		if c.node.DataDir+c.node.AccessKeyID+c.node.SecretAccessKey == "" {
			c.node.DataDir = runningDataDir(cmd.Context(), c.node.AdminListen)
		}
		keys, err := c.rootKey()
		if err != nil {
			return c.explainMinIOKey(err, environ)
		}
		fmt.Fprintf(cmd.OutOrStdout(), "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", shellValue(keys.AccessKeyID), shellValue(keys.SecretAccessKey))
		return nil
	})
}

// runningDataDir returns the data directory of the node on this machine that has listen as its
// admin_listen, or "". The node keeps its admin token there.
func runningDataDir(ctx context.Context, listen string) string {
	client, err := localClient(listen)
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if at, err := client.TokenFile(ctx); err == nil && filepath.Base(at.File) == datadir.TokenName {
		return filepath.Dir(at.File)
	}
	return ""
}

// shellValue quotes the value of a shell variable, but not just for base64 padding:
// "export $(partd config keys)" would keep the quotes as part of the value.
func shellValue(value string) string {
	if unpadded := strings.TrimRight(value, "="); terminal.Word(unpadded) == unpadded {
		return value
	}
	return terminal.Word(value)
}

// rootKey returns the root access key from the settings, or else from the data directory.
func (c serveConfig) rootKey() (datadir.Secrets, error) {
	keys := datadir.Secrets{AccessKeyID: c.node.AccessKeyID, SecretAccessKey: c.node.SecretAccessKey}
	complete := func() bool { return keys.AccessKeyID != "" && keys.SecretAccessKey != "" }
	if complete() {
		return keys, nil
	}
	if c.node.DataDir == "" {
		return keys, errors.New("data directory is required: add --data-dir")
	}
	kept, err := datadir.LoadSecrets(c.node.DataDir)
	if keys = keys.Or(kept); err == nil && !complete() {
		err = fmt.Errorf("no root access key is set or stored in %s: start the node first, or use the same settings as for \"partd serve\"", c.node.DataDir)
	}
	return keys, err
}
