package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func printSettingList(w io.Writer, list admin.SettingList) {
	t := newTable(w, "SETTING", "VALUE", "SOURCE", "OVERRIDES", "MEANING")
	for _, s := range list.Settings {
		var overrides []string
		for _, own := range s.Overrides {
			overrides = append(overrides, terminal.Line(fmt.Sprintf("%s: %s (%s)", own.Node.Name, or(own.Value), own.Source)))
		}
		t.AppendRow(row(s.Key, terminal.Line(or(s.Value)), s.Source, or(strings.Join(overrides, "; ")), terminal.Line(s.Help)))
	}
	t.Render()
}

func settingListWarnings(list admin.SettingList) (warnings []string) {
	if list.Stale {
		warnings = append(warnings, "the registry is unavailable, so the cluster values may be out of date")
	}
	for _, n := range list.Silent {
		warnings = append(warnings, fmt.Sprintf("the values of %s are unknown: %s", n.Name, n.Why))
	}
	return warnings
}

func otherValues(s admin.Setting) (lines []string) {
	for _, own := range s.Overrides {
		if own.Value != s.Value {
			lines = append(lines, describeOverride(own))
		}
	}
	return lines
}

func describeOverride(own admin.NodeSetting) string {
	return terminal.Line(fmt.Sprintf("%s overrides it with %q (%s)", own.Node.Name, own.Value, own.Source))
}

func printSettingsChanged(w io.Writer, changed admin.SettingsChanged) {
	verb := "would be"
	if changed.Done {
		verb = "is"
	}
	for _, s := range changed.Settings {
		fmt.Fprintf(w, "%s %s %q (%s).\n", s.Key, verb, s.Value, s.Source)
		for _, own := range s.Overrides {
			fmt.Fprintf(w, "  %s.\n", describeOverride(own))
			for _, step := range own.Remove {
				fmt.Fprintf(w, "    To end that, %s\n", terminal.Line(step.Text))
				printAdvised(w, step.Commands)
			}
		}
	}
	for _, line := range changed.Deletes {
		fmt.Fprintln(w, terminal.Line(line))
	}
	for _, line := range changed.Warnings {
		fmt.Fprintln(w, "Warning:", terminal.Line(line))
	}
	if !changed.Done {
		fmt.Fprintln(w, "Nothing was changed.")
		return
	}
	for _, n := range changed.Silent {
		fmt.Fprintf(w, "%s has not confirmed the change: %s. It follows when it is back, unless it has its own value.\n",
			terminal.Line(n.Name), terminal.Line(n.Why))
	}
}

func printSharedSettings(w io.Writer, shared admin.SharedSettings) {
	if len(shared.Promoted) > 0 {
		fmt.Fprintln(w, "\nThese settings of this node are now cluster values, which new nodes use too:")
		for _, key := range slices.Sorted(maps.Keys(shared.Promoted)) {
			fmt.Fprintf(w, "  %s: %s\n", key, terminal.Line(shared.Promoted[key]))
		}
		fmt.Fprintln(w, "Remove them from this node's flags, variables or file, so that it follows later changes.")
	}
	if len(shared.Skipped) > 0 {
		fmt.Fprintln(w, "\nNew nodes will not get these settings of this node:")
		for _, key := range slices.Sorted(maps.Keys(shared.Skipped)) {
			fmt.Fprintf(w, "  %s: %s\n", key, terminal.Line(shared.Skipped[key]))
		}
	}
}
