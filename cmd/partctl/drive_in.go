package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// driveReturn is one run of "drive in".
type driveReturn struct {
	*env
	decision admin.StoreDecision
	timeout  time.Duration
	mustEnd  bool // --wait was given, so the verification has to end in time
}

func newDriveIn(e *env) *cobra.Command {
	r := driveReturn{env: e, decision: admin.StoreDecision{Duty: "in"}}
	cmd := &cobra.Command{
		Use:   "in DRIVE",
		Short: "Return a drive to service or cancel its drain",
		Long: `Return a drive that is marked out or fenced to service, or cancel its drain.

A fenced drive is first read in full, reopened and healed, which can take a day.
That continues in the background when the command ends; run it again to see the
progress. A drive that still fails stays fenced, and the exit status is 1. It is
3 if chunks could not be healed, or if you give --wait and that time runs out.`,
		Example: `  partctl drive in DRIVE_ID
  partctl drive in node3:/mnt/drive1 --wait 48h`,
		Args: exactly("DRIVE"),
	}
	cmd.Flags().BoolVar(&r.decision.DryRun, "dry-run", false, "show the plan without changing anything")
	cmd.Flags().StringVar(&r.decision.Reason, "reason", "by an operator", "`text` to record as the reason")
	cmd.Flags().DurationVar(&r.timeout, "wait", 30*time.Second, "how long to wait for a fenced drive; 0 does not wait")
	override := cmd.Flags().String("override", "", overrideDriveChecks)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if r.decision.NoRoom, err = allowsDataLoss(*override); err != nil {
			return err
		}
		if r.timeout < 0 {
			return fmt.Errorf("%w: --wait must not be negative", errUsage)
		}
		r.mustEnd = cmd.Flags().Changed("wait") && r.timeout > 0
		s, err := currentDrive(ctx, c, args[0])
		if err != nil {
			return err
		}
		return r.run(ctx, c, s)
	})
	return cmd
}

func currentDrive(ctx context.Context, c *admin.Client, name string) (listedDrive, error) {
	drives, err := drivesOf(ctx, c.AllNodes)
	if err != nil {
		return listedDrive{}, err
	}
	return findDrive(drives, name)
}

func (r driveReturn) run(ctx context.Context, c *admin.Client, s listedDrive) error {
	plan, err := decideDriveOf(ctx, c, r.decision, s.Store)
	if err != nil {
		return err
	}
	if plan.Unfences && !r.decision.DryRun {
		return r.follow(ctx, c, s)
	}
	return r.print(plan, func(w io.Writer) {
		switch {
		case plan.Unfences:
			fmt.Fprintf(w, "Would verify and heal %s, and then lift its fence.\nNothing was done.\n", s.label())
		case !plan.Done:
			fmt.Fprintf(w, "%s\nNothing was done.\n", describeReturn(plan))
		case s.State == admin.StoreDown:
			fmt.Fprintf(w, "The state of %s is in, but the drive is down. It serves again once its node can open it; see \"partctl drive list\".\n", s.label())
		case s.Duty == "in":
			fmt.Fprintf(w, "Nothing to do: %s is already in service.\n", s.label())
		default:
			fmt.Fprintln(w, describeReturn(plan))
			fmt.Fprintf(w, "Returned %s to service.\n", s.label())
		}
	})
}

// describeReturn says what a returning drive holds. The rest of its plan describes a departure, and does not apply.
func describeReturn(plan admin.StorePlan) string {
	if plan.Slots == 0 { // it may still have all its data
		return "The drive takes back any slots that are still moving away, if they fit."
	}
	return fmt.Sprintf("The drive keeps %d slots, %s. It takes back any slots that are still moving away, if they fit.",
		plan.Slots, size(plan.Bytes))
}

// unfenceResult is the answer to "drive in" for a fenced drive.
type unfenceResult struct {
	admin.StorePlan
	Unfence admin.Unfence `json:"unfence"`
}

// follow waits for the node to lift the fence, and prints how far it got.
func (r driveReturn) follow(ctx context.Context, c *admin.Client, s listedDrive) error {
	result, err := r.await(ctx, c, s)
	if err != nil {
		return err
	}
	u := result.Unfence
	err = r.print(result, func(w io.Writer) {
		if u.Running() {
			fmt.Fprintf(w, "Not in service yet: %s is still fenced (%s).\n", s.label(), u.Progress())
			fmt.Fprintln(w, `Its node continues in the background, and returns it to service if it passes. "partctl health" shows the progress.`)
			return
		}
		fmt.Fprintf(w, "Verified %s, and lifted the fence. Damaged chunks: %d.\n", size(u.VerifiedBytes), u.DamagedChunks)
		if u.UnhealedChunks > 0 {
			fmt.Fprintf(w, "Chunks that could not be healed: %d. See \"partctl health\".\n", u.UnhealedChunks)
		}
		if result.Done {
			fmt.Fprintf(w, "Returned %s to service.\n", s.label())
		} else {
			fmt.Fprintf(w, "Not in service yet: %s. See \"partctl drive list\".\n", s.label())
		}
	})
	if u.UnhealedChunks > 0 || r.mustEnd && !result.Done {
		return errors.Join(err, errDegraded)
	}
	return err
}

func (r driveReturn) await(ctx context.Context, c *admin.Client, s listedDrive) (unfenceResult, error) {
	result := unfenceResult{admin.StorePlan{Unfences: true}, admin.Unfence{Step: admin.UnfenceVerifying}}
	polling, stop := context.WithTimeout(ctx, r.timeout)
	defer stop()
	var shown string
	var silent error
	for range polls(polling, waitPoll) {
		now, err := currentDrive(ctx, c, s.ID.String())
		if err != nil && !errors.Is(err, admin.ErrUnavailable) && !errors.Is(err, admin.ErrNotReady) {
			return result, err
		}
		if now.Dir == "" { // only the drive's own node knows the directory
			silent = fmt.Errorf("%w: the verification of %s has begun, but its progress is unknown; run the command again", admin.ErrUnavailable, s.label())
			continue
		}
		silent, result.Unfence = nil, now.Unfence
		switch {
		case now.Unfence.Step == admin.UnfenceFailed:
			return result, fmt.Errorf("%s still fails, and stays fenced: %s; check the kernel log, and replace the drive", s.label(), terminal.Line(now.Unfence.Failure))
		case now.Unfence.Step == "":
			return result, fmt.Errorf("the return of %s was interrupted by a restart, a change of its state or a new failure; see \"partctl health\"", s.label())
		case now.Unfence.Step == admin.UnfenceDone && now.State == admin.StoreUp && now.Duty == "in":
			result.Done = true
			return result, nil
		case now.Unfence.Running() && r.output != formJSON && now.Unfence.Progress() != shown:
			shown = now.Unfence.Progress()
			fmt.Fprintln(r.err, "Fenced drive:", shown)
		}
	}
	return result, cmp.Or(ctx.Err(), silent)
}
