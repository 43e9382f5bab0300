package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/datadir"
)

func newConfigKeys(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "Print the root access key and its secret",
		Long: `Print the root access key and its secret as environment variables for S3 clients.
Use the same settings as for "partd serve". The node can be running or stopped.
Without a data directory or a key in the settings, the command uses the data
directory of the node that is running on this machine.

To set the variables in sh, bash or zsh, pass the output of --export to eval.
--export-all also sets AWS_DEFAULT_REGION and AWS_ENDPOINT_URL. The endpoint comes
from the settings, not from the running node: it is s3_url, or else the address of
s3_listen on this machine. Old versions of the AWS CLI ignore it, and send their
requests to AWS; see docs/guides/clients.md#aws-cli. The region comes from the
running node, or from the settings if the node cannot be asked.`,
		Example: `  partd config keys
  eval "$(partd config keys --export)"
  eval "$(partd config keys --export-all --data-dir data)"
  eval "$(docker exec partstore partd config keys --export)"`,
		Args: noArgs,
	}
	export := cmd.Flags().Bool("export", false, "print export commands for a shell's eval")
	exportAll := cmd.Flags().Bool("export-all", false, "like --export, and also export the S3 endpoint and the region")
	addSettingFlags(cmd.Flags())
	return withServiceSettings(cmd, environ, func(cmd *cobra.Command, environ []string) error {
		c, err := readSettings(cmd.Flags(), environ)
		if err != nil {
			return err
		}
		if c.node.DataDir+c.node.AccessKeyID+c.node.SecretAccessKey == "" {
			c.node.DataDir = runningDataDir(cmd.Context(), c.node.AdminListen)
		}
		keys, err := c.rootKeyOfAnyMode(environ)
		if err != nil {
			return c.explainMinIOKey(err, environ)
		}
		text := fmt.Sprintf("AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", shellValue(keys.AccessKeyID), shellValue(keys.SecretAccessKey))
		toTerminal := terminal.IsTerminal(os.Stdout)
		if *export || *exportAll {
			text = exportKeys(keys, toTerminal)
		}
		if *exportAll {
			endpoint, err := s3Endpoint(c.node)
			if err != nil {
				return err
			}
			text += exportLine("AWS_DEFAULT_REGION", c.region(cmd.Context()), toTerminal)
			text += exportLine("AWS_ENDPOINT_URL", endpoint, toTerminal)
			text += "unset AWS_SESSION_TOKEN AWS_ENDPOINT_URL_S3\n" // those of another store would override the key and the endpoint
		}
		_, err = io.WriteString(cmd.OutOrStdout(), text)
		return err
	})
}

// region returns the cluster's region, unless the settings override it or the node cannot be asked. Requests can be signed
// for any region, so the fallback works too.
func (c serveConfig) region(ctx context.Context) string {
	const key = "s3_region"
	if source := c.node.SettingSources[key]; source != "" && source != clustersettings.SourceDefault {
		return c.node.S3Region
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	client, err := c.adminClient()
	if err != nil {
		return c.node.S3Region
	}
	list, err := admin.ListSettings.Call(ctx, client, key)
	if err != nil || len(list.Settings) != 1 {
		return c.node.S3Region
	}
	return list.Settings[0].Value
}

// adminClient returns a client of the node, with the configured admin token, or else the one that the node has generated.
func (c serveConfig) adminClient() (*admin.Client, error) {
	base, err := localURL(c.node.AdminListen)
	token := c.node.AdminToken
	if err == nil && token == "" {
		token, err = textfile.Read(filepath.Join(c.node.DataDir, datadir.TokenName))
	}
	if err != nil {
		return nil, err
	}
	return admin.NewClient(base, token)
}

// exportKeys returns the commands that set the variables of an access key in a POSIX shell.
func exportKeys(keys datadir.Secrets, toTerminal bool) string {
	id := exportLine("AWS_ACCESS_KEY_ID", keys.AccessKeyID, toTerminal)
	return id + exportLine("AWS_SECRET_ACCESS_KEY", keys.SecretAccessKey, toTerminal)
}

// exportLine returns exportCommand with the end of its line. A terminal, such as that of
// "docker exec -t", adds a carriage return to each line. A comment keeps it out of the value.
func exportLine(name, value string, toTerminal bool) string {
	if toTerminal {
		return exportCommand(name, value) + " #\n"
	}
	return exportCommand(name, value) + "\n"
}

// exportCommand returns one line without control characters that exports a variable.
func exportCommand(name, value string) string {
	if utf8.ValidString(value) && !strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return "export " + name + "='" + strings.ReplaceAll(value, "'", `'\''`) + "'"
	}
	// dash has no $'...'. The final x keeps $(...) from removing newlines at the end.
	var octal strings.Builder
	for _, c := range []byte(value) {
		fmt.Fprintf(&octal, `\%03o`, c)
	}
	return fmt.Sprintf(`%[1]s=$(printf '%[2]sx'); export %[1]s="${%[1]s%%x}"`, name, &octal)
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
// scripts that pass the output to export without eval would keep the quotes as part of the value.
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
