package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func newDriveList(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List drives with their state, free space and serial number",
		Long: `List every drive. Other commands accept the name under DRIVE.

  STATUS    whether the drive works now: up, full, slow, hung, down or fenced
  STATE     in, draining, out or dead; REASON says why
  SERIAL    with MODEL, the disk on which the node last opened the drive
  SLOTS     slots that are assigned to the drive
  ARRIVING  assigned slots whose chunks are still being copied or rebuilt
  LEAVING   reassigned slots whose new drive may still need this one

With --wide or in a pipe, all columns are shown, DRIVE is the ID, and slow and
hung appear under I/O.`,
		Example: `  partctl drive list
  partctl drive list --all --wide`,
		Args: exactly(),
	}
	all := cmd.Flags().Bool("all", false, "also list drives that were replaced or removed")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		drives, err := drivesOf(ctx, nodesOf(c, *all))
		if err != nil {
			return err
		}
		return e.print(drives, func(w io.Writer) {
			if isNarrow(w) {
				printDrivesByName(w, drives)
			} else {
				printDrivesByID(w, drives)
			}
		})
	})
	return e.watched(cmd)
}

// printDrivesByID prints the table that scripts read. Add new columns at the end.
func printDrivesByID(w io.Writer, drives []listedDrive) {
	t := newTable(w, "DRIVE", "NODE", "STATUS", "STATE", "SLOTS", "ARRIVING", "LEAVING", "REASON", "PATH", "FREE", "CAPACITY", "I/O", "SERIAL", "MODEL")
	for _, s := range drives {
		t.AppendRow(row(s.ID, s.Node.Name, stateOf(s.Store), s.Duty, s.Slots, s.Arriving, s.Leaving, or(s.reason()),
			terminal.Word(or(s.Dir)), s.free(), size(s.CapacityBytes), or(s.pace()), terminal.Word(or(s.Serial)), terminal.Line(or(s.Model))))
	}
	t.Render()
}

// printDrivesByName prints a short table, and below it the details of the drives that are not in normal service.
func printDrivesByName(w io.Writer, drives []listedDrive) {
	slices.SortStableFunc(drives, func(a, b listedDrive) int {
		return cmp.Or(cmp.Compare(a.Node.Name, b.Node.Name), cmp.Compare(len(a.Dir), len(b.Dir)), cmp.Compare(a.Dir, b.Dir))
	})
	t := newTable(w, "DRIVE", "STATUS", "STATE", "FREE", "SERIAL", optional("MODEL"), optional("CAPACITY"), optional("SLOTS"))
	for _, s := range drives {
		t.AppendRow(row(s.nameAmong(drives), cmp.Or(s.pace(), stateOf(s.Store)), s.Duty, s.free(),
			terminal.Word(or(s.Serial)), terminal.Line(or(s.Model)), size(s.CapacityBytes), s.Slots))
	}
	t.Render()
	for _, s := range drives {
		if details := s.details(); len(details) > 0 {
			fmt.Fprintf(w, "\n%s\n", wrapCell(s.label()+":\n  "+strings.Join(details, "\n  "), tableWidth))
		}
	}
}

func (s listedDrive) details() (lines []string) {
	if s.Fault != "" {
		lines = append(lines, terminal.Line(s.Fault))
	}
	if s.Duty != "in" || s.State == admin.StoreFenced && s.Unfence.Step != "" {
		lines = append(lines, s.Duty+": "+or(s.reason()))
	}
	if left := s.Slots + s.Leaving; s.Duty != "in" && left > 0 {
		lines = append(lines, words.Count(left, "slot")+" left to move")
	}
	return lines
}

func (s listedDrive) reason() string {
	switch {
	case s.Unfence.Running():
		return s.Unfence.Progress()
	case s.Unfence.Failure != "" && s.State == admin.StoreFenced && !s.Retiring:
		return terminal.Line(s.Unfence.Failure)
	}
	return terminal.Line(s.Reason)
}

// free is unknown for a missing drive, whose node may report the space of its mount point.
func (s listedDrive) free() string {
	if s.State == admin.StoreDown || s.MissingSeconds > 0 {
		return size(-1)
	}
	return size(s.FreeBytes)
}

// pace returns "hung", "slow" or "".
func (s listedDrive) pace() string {
	switch {
	case s.Hung:
		return "hung"
	case s.SlowLatencySeconds > 0 && s.State == admin.StoreUp:
		return "slow"
	}
	return ""
}
