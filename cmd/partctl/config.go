package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newConfig(e *env) *cobra.Command {
	cmd := group("config", "Show and change the settings of the cluster",
		newConfigList(e), newConfigGet(e), newConfigSet(e), newConfigUnset(e))
	cmd.Long = `Show and change the settings that apply to all nodes. A change needs no restart.
A node's own flag, variable or settings file overrides the cluster value.

Paths, listeners, memory and secrets belong to each machine. Change those with
"partd config set" on the machine.`
	return cmd
}

func newConfigList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the cluster settings and their sources",
		Long: `List every cluster setting with its value, the source of that value, the nodes
that have their own, and what the setting does.`,
		Example: "  partctl config list",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			list, err := admin.ListSettings.Call(ctx, c, "")
			if err != nil {
				return err
			}
			return e.print(list, func(w io.Writer) {
				printSettingList(w, list)
				e.warn(settingListWarnings(list))
			})
		}),
	}
}

func newConfigGet(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "get KEY",
		Short: "Print the value of a cluster setting",
		Long: `Print the value of one cluster setting. Nodes that use another value are named on
standard error.`,
		Example: "  partctl config get gc_grace",
		Args:    exactly("KEY"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			list, err := admin.ListSettings.Call(ctx, c, settingKey(args[0]))
			if err != nil {
				return err
			}
			if len(list.Settings) != 1 {
				return fmt.Errorf("%w: setting %.100q", admin.ErrNotFound, args[0])
			}
			s := list.Settings[0]
			e.warn(append(settingListWarnings(list), otherValues(s)...))
			return e.print(s, func(w io.Writer) { fmt.Fprintln(w, terminal.Line(s.Value)) })
		}),
	}
}

const configChangeHelp = `

The change applies on all nodes within seconds, and on an offline node when it
returns. The command names the nodes that override it.

If the change makes the cluster delete something, the command shows what would go,
and asks first. In a script, it fails unless you add --yes. On a terminal, it also
asks before an extreme value.`

func newConfigSet(e *env) *cobra.Command {
	return e.changesSettings(parseSettingValues, &cobra.Command{
		Use:   "set KEY VALUE | KEY=VALUE...",
		Short: "Change settings on all nodes",
		Long: `Set one or more cluster settings. If a value is invalid or out of range, nothing
changes. Separate the items of a list with commas; they replace the whole list.` + configChangeHelp,
		Example: `  partctl config set default_encryption true
  partctl config set gc_grace=30m base_domains=a.example.com,b.example.com
  partctl config set max_upload_age 7d --dry-run`,
		Args: func(_ *cobra.Command, args []string) error {
			_, err := parseSettingValues(args)
			return err
		},
	})
}

func newConfigUnset(e *env) *cobra.Command {
	return e.changesSettings(parseSettingKeys, &cobra.Command{
		Use:     "unset KEY...",
		Short:   "Return cluster settings to their defaults",
		Long:    "Remove the cluster value of one or more settings, so that their defaults apply." + configChangeHelp,
		Example: "  partctl config unset gc_grace",
		Args:    atLeast(1, "KEY..."),
	})
}

func (e *env) changesSettings(parse func([]string) (admin.SettingsChange, error), cmd *cobra.Command) *cobra.Command {
	yes := cmd.Flags().Bool("yes", false, "confirm a change that deletes something, or an extreme value")
	dryRun := cmd.Flags().Bool("dry-run", false, "check the change and show its effects, but change nothing")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		change, err := parse(args)
		if err != nil {
			return err
		}
		change.DryRun, change.Confirm = *dryRun, *yes
		if !*dryRun && e.willAsk(*yes) {
			if change.Confirm, err = e.confirmSettings(ctx, c, change); err != nil {
				return err
			}
		}
		changed, err := admin.ChangeSettings.Call(ctx, c, change)
		if err != nil {
			return err
		}
		return e.print(changed, func(w io.Writer) { printSettingsChanged(w, changed) })
	})
	return cmd
}

// confirmSettings asks about the warnings of a change, and about what it would delete. It reports whether deletions were confirmed.
func (e *env) confirmSettings(ctx context.Context, c *admin.Client, change admin.SettingsChange) (bool, error) {
	change.DryRun = true
	preview, err := admin.ChangeSettings.Call(ctx, c, change)
	concerns := slices.Concat(preview.Warnings, preview.Deletes)
	if err != nil || len(concerns) == 0 {
		return false, err
	}
	approved, err := e.approved(ctx, false, strings.Join(concerns, "\n"))
	return approved && len(preview.Deletes) > 0, err
}

// settingKey also accepts the spelling of a flag or a variable.
func settingKey(name string) string {
	return strings.TrimPrefix(strings.ToLower(strings.ReplaceAll(name, "-", "_")), "partstore_")
}

func parseSettingKeys(args []string) (change admin.SettingsChange, _ error) {
	for _, name := range args {
		change.Unset = append(change.Unset, settingKey(name))
	}
	return change, nil
}

// errSettingValues does not repeat the arguments, which may include a secret that was meant for "partd config set".
var errSettingValues = fmt.Errorf(`%w: expected KEY VALUE, or KEY=VALUE for each setting, with commas between the items of a list; `+
	`see "partctl config set --help"`, errUsage)

func parseSettingValues(args []string) (admin.SettingsChange, error) {
	change := admin.SettingsChange{Set: map[string]string{}}
	if len(args) == 0 {
		return change, errSettingValues
	}
	if len(args) == 2 && !strings.Contains(args[0], "=") {
		args = []string{args[0] + "=" + args[1]}
	}
	for _, arg := range args {
		name, value, found := strings.Cut(arg, "=")
		if !found || name == "" {
			return change, errSettingValues
		}
		key := settingKey(name)
		if _, repeated := change.Set[key]; repeated {
			return change, fmt.Errorf("%w: %.100q is given twice", errUsage, key)
		}
		change.Set[key] = value
	}
	return change, refuseInvalidText(args...)
}
