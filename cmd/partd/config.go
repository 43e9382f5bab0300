package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/datadir"
)

func newConfig(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Check or change the settings, or print the root access key",
		Example: `  partd config set zone eu1
  partd config check
  partd config keys --data-dir data`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newConfigCheck(environ), newConfigKeys(environ), newConfigSet(environ), newConfigUnset(environ))
	return cmd
}

func newConfigCheck(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "check",
		Aliases: []string{"show"},
		Short:   "Check the settings and show where each value came from",
		Long: `Print the settings that "partd serve" would use with the same flags, environment
variables and file. Secrets are hidden. Every error is reported, and the exit
status is 1 if there is any. Valid values that look like mistakes get a warning.

Values that are set for the cluster replace the defaults shown here; see
"partctl config list".`,
		Example: "  partd config check\n  partd config check --config partstore.yaml",
		Args:    noArgs,
	}
	addSettingFlags(cmd.Flags())
	return withServiceSettings(cmd, environ, func(cmd *cobra.Command, environ []string) error {
		values, err := resolve(cmd.Flags(), environ)
		if errors.As(err, new(unreadableFile)) {
			return err
		}
		printSettings(cmd.OutOrStdout(), withKept(values))
		cfg, invalid := build(values)
		suspicious, _ := cfg.review() // build reports the errors
		warnings, unstartable := checkStartup(cfg.node)
		for _, warning := range append(suspicious, warnings...) {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", terminal.Line(warning))
		}
		if err := errors.Join(err, invalid, unstartable); err != nil {
			return fmt.Errorf("the configuration is invalid:\n%w", err)
		}
		return nil
	})
}

// withKept returns values with what the data directory keeps, in place of what is not set.
func withKept(values []value) []value {
	var s datadir.Secrets
	if i := slices.IndexFunc(values, func(v value) bool { return v.key == "data_dir" && v.text != "" }); i >= 0 {
		s, _ = datadir.LoadSecrets(values[i].text) // what is wrong with it, build reports
	}
	kept := map[string]string{
		"access_key_id": s.AccessKeyID, "secret_access_key": s.SecretAccessKey, "cluster_secret": s.ClusterSecret,
		"sealing_keys": s.SealingKeys, "seeds": strings.Join(s.Seeds, ","), "advertise": s.Host,
	}
	values = slices.Clone(values)
	for i, v := range values {
		if text := kept[v.key]; v.text == "" && text != "" {
			values[i].text, values[i].origin = text, datadir.SecretsFile
		}
	}
	return values
}

func printSettings(w io.Writer, values []value) {
	t := table.NewWriter()
	t.SetOutputMirror(w)
	t.SetStyle(table.StyleLight)
	t.Style().Options = table.OptionsNoBordersAndSeparators
	t.AppendHeader(table.Row{"setting", "value", "from"})
	for _, v := range values {
		t.AppendRow(table.Row{v.key, terminal.Line(v.shown()), terminal.Line(v.from())})
	}
	t.Render()
}

// shown is the value as it may be printed.
func (v value) shown() string {
	switch {
	case v.text == "":
		return "-"
	case v.secret, strings.Contains(v.text, "PRIVATE KEY-----"), v.misplacesVaultSecret(): // given in place of its path
		return "(hidden)"
	default:
		return v.text
	}
}

func (v value) from() string {
	if v.cluster && v.origin == clustersettings.SourceDefault {
		return "default, unless set for the cluster"
	}
	if v.text == "" {
		return "-"
	}
	return v.origin
}
