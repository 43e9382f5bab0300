package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

func newScrub(e *env) *cobra.Command {
	return group("scrub", "Verify the data on drives and show scrub progress", newScrubStatus(e), newScrubRun(e))
}

func newScrubStatus(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "status",
		Short: "Show scrub progress and damaged chunks for each drive",
		Long: `Show when each drive's current scrub started and how many chunks it has read.
"(run)" marks a scrub that was started with "partctl scrub run".

LAST FULL SCRUB is the start of the last completed scrub: all data older than
that has been verified. DAMAGED counts the damaged chunks found by all scrubs.
PERIOD is scrub_period, whose default depends on the size of the drive.`,
		Example: "  partctl scrub status",
		Args:    exactly(),
		RunE:    e.runs(func(ctx context.Context, c *admin.Client, _ []string) error { return e.scrubStatus(ctx, c) }),
	})
}

// driveScrub is one store's line.
type driveScrub struct {
	Node  admin.NodeRef  `json:"node"`
	Drive layout.DriveID `json:"store"`
	Scrub *admin.Scrub   `json:"scrub"`
}

func (e *env) scrubStatus(ctx context.Context, c *admin.Client) error {
	list, err := drivesOf(ctx, c.Nodes)
	if err != nil {
		return err
	}
	drives := make([]driveScrub, len(list))
	for i, s := range list {
		drives[i] = driveScrub{s.Node, s.ID, s.Scrub}
	}
	return e.print(drives, func(w io.Writer) {
		t := newTable(w, "NODE", "DRIVE", optional("STARTED"), "CHUNKS READ", "LAST FULL SCRUB", "DAMAGED", optional("PERIOD"))
		for _, s := range list {
			if s.Scrub == nil {
				t.AppendRow(row(s.Node.Name, s.cell(w), "?", "?", "?", "?", "?"))
				continue
			}
			read := fmt.Sprintf("%d of %d", s.Scrub.Read, max(s.Scrub.Read, s.Scrub.Total))
			if s.Scrub.Hurried {
				read += " (run)"
			}
			t.AppendRow(row(s.Node.Name, s.cell(w), orNever(s.Scrub.Began), read, orNever(s.Scrub.Verified), s.Scrub.Damaged,
				units.Roughly(s.Scrub.PeriodSeconds)))
		}
		t.Render()
	})
}

func orNever(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return timestamp(t)
}

func newScrubRun(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "run [DRIVE...]",
		Short: "Start a scrub of all drives or the given drives now",
		Long: `Start reading and verifying all data on the given drives, or on every drive that
is not marked dead. Damaged chunks are healed automatically. This scrub ignores
scrub_period and slows down only for clients. It continues after a restart.
"partctl scrub status" shows the progress.

If a drive is unreachable, the others still start and the exit status is 4.` + driveNameHelp,
		Example: `  partctl scrub run
  partctl scrub run node3:/mnt/drive2`,
		Args: atLeast(0, "[DRIVE...]"),
		RunE: e.runs(e.scrubRun),
	}
}

// begunScrub is a store's answer.
type begunScrub struct {
	Node    admin.NodeRef  `json:"node"`
	Drive   layout.DriveID `json:"store"`
	Problem string         `json:"problem,omitempty"` // why it does not read

	drive listedDrive
}

func (e *env) scrubRun(ctx context.Context, c *admin.Client, names []string) error {
	drives, err := drivesOf(ctx, nodesOf(c, len(names) > 0))
	if err != nil {
		return err
	}
	var ids []layout.DriveID
	for _, name := range names {
		s, err := findDrive(drives, name)
		if err != nil {
			return err
		}
		ids = append(ids, s.ID)
	}
	begun, failed := []begunScrub{}, 0
	for _, s := range drives {
		if len(ids) > 0 && !slices.Contains(ids, s.ID) || len(ids) == 0 && s.Duty == "dead" {
			continue
		}
		b := begunScrub{Node: s.Node, Drive: s.ID, drive: s}
		if err := c.RunScrub(ctx, s.ID); err != nil {
			b.Problem = err.Error()
			failed++
		}
		begun = append(begun, b)
	}
	err = e.print(begun, func(w io.Writer) {
		t := newTable(w, "NODE", "DRIVE", "SCRUB")
		for _, b := range begun {
			t.AppendRow(row(b.Node.Name, b.drive.cell(w), cmp.Or(b.Problem, "started")))
		}
		t.Render()
	})
	if err == nil && failed > 0 {
		return fmt.Errorf("%w: the scrub did not start on %d of %d drives", admin.ErrUnavailable, failed, len(begun))
	}
	return err
}
