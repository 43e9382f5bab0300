package main

import (
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/test/testcli"
)

var update = flag.Bool("update", false, "rewrite the generated references")

func commandTree() *cobra.Command { return newRoot(stdio{out: io.Discard, err: io.Discard}, nil) }

func TestEveryCommandHasASummaryAndAnExample(t *testing.T) {
	if err := testcli.CheckHelp(commandTree); err != nil {
		t.Error(err)
	}
}

func TestHelpShowsEnvironmentVariables(t *testing.T) {
	_, help, _ := partd(t, nil, "serve", "--help")
	for _, s := range settings {
		if !strings.Contains(help, envName(s.key)+")") {
			t.Errorf("the help does not show %s", envName(s.key))
		}
	}
}

func TestCommandReferenceIsCurrent(t *testing.T) {
	root := commandTree()
	for _, cmd := range slices.Clone(root.Commands()) {
		if cmd.Hidden {
			root.RemoveCommand(cmd)
		}
	}
	hideSettings(root)
	if err := testcli.CheckPage("../../docs/reference/partd.md", testcli.Reference(root), *update); err != nil {
		t.Error(err)
	}
}

// hideSettings hides the flags that the configuration reference describes.
func hideSettings(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		hideSettings(sub)
	}
	if cmd.Flags().Lookup(configFlag) == nil {
		return
	}
	for _, s := range settings {
		for _, name := range s.names() {
			if f := cmd.Flags().Lookup(flagName(name)); f != nil {
				f.Hidden = true
			}
		}
	}
}

// topics are the headings of the configuration reference, by the first setting of each.
var topics = map[string]string{
	"data_dir": "Node and drives", "qingstor_listen": "Ports and TLS", "advertise": "Cluster", "access_key_id": "Keys and tokens",
	"base_domains": "Domains, CORS and proxies", "buckets": "Buckets and uploads", "registry_timeout": "Registry",
	"backup_dir": "Registry backups", "gc_grace": "Background work", "payload_memory": "Requests", "access_log": "Logging",
}

func TestSettingsReferenceIsCurrent(t *testing.T) {
	var b strings.Builder
	for _, s := range settings {
		if topic := topics[s.key]; topic != "" {
			fmt.Fprintf(&b, "## %s\n\n", topic)
		}
		help, byDefault, _ := strings.Cut(testcli.Cell(s.help), "; default: ")
		if text := s.Get(&defaults); text != "" && byDefault == "" {
			byDefault = "`" + text + "`"
		}
		fmt.Fprintf(&b, "### %s\n\n%s%s.\n\n- Value: %s\n", s.key, strings.ToUpper(help[:1]), help[1:], s.kind)
		if valid, usual := s.within.Valid(), s.within.Usual(); valid != "" {
			fmt.Fprintf(&b, "- Range: %s\n", strings.TrimSuffix(valid+"; usually "+usual, "; usually "))
		}
		if byDefault != "" {
			fmt.Fprintf(&b, "- Default: %s\n", byDefault)
		}
		if s.cluster {
			b.WriteString("- Scope: [cluster](#cluster-and-machine-settings)\n")
		}
		fmt.Fprintf(&b, "- Environment variable: `%s`\n", envName(s.key))
		spellings := func(key string) string { return fmt.Sprintf("`%s`, `%s` or `--%s`", key, envName(key), flagName(key)) }
		if s.secret {
			fmt.Fprintf(&b, "- From a file: %s\n", spellings(s.key+fileSuffix))
		} else {
			fmt.Fprintf(&b, "- Flag: `--%s`\n", flagName(s.key))
		}
		if s.alias != "" {
			fmt.Fprintf(&b, "- Alias: %s\n", spellings(s.alias))
		}
		b.WriteString("\n")
	}
	if err := testcli.CheckPage("../../docs/reference/configuration.md", strings.TrimSuffix(b.String(), "\n"), *update); err != nil {
		t.Error(err)
	}
}
