package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func newDriveRemove(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remove DRIVE",
		Short: "Move a drive's data to the other drives, and retire it",
		Long: `Move the data off a working drive, or rebuild the data of a failed one. Its node
then marks the drive dead, erases its secrets from it, closes it so that you can
unmount it, and no longer expects it. The removal continues if you press Ctrl-C or
restart a node. Until it has finished, "partctl drive in" cancels it.

Exit status 3 means that it was still running after --wait. Run the command again
to keep waiting.` + safetyCheckHelp + driveNameHelp,
		Example: `  partctl drive remove node3:/mnt/drive2 --wait 12h
  partctl drive remove node3:/mnt/drive2 --dry-run`,
		Args: exactly("DRIVE"),
	}
	var q admin.DriveRemoval
	cmd.Flags().BoolVar(&q.DryRun, "dry-run", false, "show the plan without changing anything")
	cmd.Flags().StringVar(&q.Reason, "reason", "", "`text` to record as the reason")
	override := cmd.Flags().String("override", "", overrideDriveChecks)
	yes := cmd.Flags().Bool("yes", false, yesSkipsQuestion)
	wait := cmd.Flags().Duration("wait", 0, "how long to wait until the drive can be unmounted (default: do not wait)")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if q.NoRoom, err = allowsDataLoss(*override); err != nil {
			return err
		}
		if *wait < 0 {
			return fmt.Errorf("%w: invalid --wait %s; use a duration such as 12h", errUsage, *wait)
		}
		drives, err := drivesOf(ctx, c.AllNodes)
		if err != nil {
			return err
		}
		s, err := findDriveToRemove(drives, args[0])
		if err != nil {
			return err
		}
		q.Store = s.ID
		e.warnIfLastDrive(s, drives)
		if err := e.removeDrive(ctx, c, q, s, *yes); err != nil || q.DryRun || *wait == 0 || s.removed() {
			return err
		}
		return e.awaitRemoval(ctx, c, s, *wait)
	})
	return cmd
}

func (e *env) warnIfLastDrive(s listedDrive, drives []listedDrive) {
	if !slices.ContainsFunc(drives, func(other listedDrive) bool {
		return other.Node.ID == s.Node.ID && other.ID != s.ID && other.Duty == "in"
	}) {
		e.warn([]string{fmt.Sprintf(`node %s has no other drive in service, and cannot start without a drive; add one, or remove the node afterwards with "partctl node decommission"`,
			terminal.Word(s.Node.Name))})
	}
}

// removals describe a removal before and after it begins, by the drive's new state. The argument names the drive.
var removals = map[string]struct{ will, did string }{
	"draining": {"This moves all data off %s, and then retires it.", "Removing %s.\nKeep it mounted until its data has moved."},
	"out":      {"This rebuilds the data of %s on other drives, and then retires it.", "Removing %s.\nKeep the disk until its data is rebuilt."},
	"dead":     driveChanges["dead"],
}

func (e *env) removeDrive(ctx context.Context, c *admin.Client, q admin.DriveRemoval, s listedDrive, yes bool) error {
	if !q.DryRun && s.Duty != "dead" && e.willAsk(yes) {
		if err := e.askAboutRemoval(ctx, c, q, s); err != nil {
			return err
		}
	}
	r, err := admin.RemoveDrive.Call(ctx, c, q)
	if err != nil {
		return err
	}
	err = e.print(r, func(w io.Writer) {
		if s.removed() {
			printRemoved(w, s)
		} else {
			printRemoval(w, s, r)
		}
	})
	return cmp.Or(err, refused(admin.StoreDecision{DryRun: q.DryRun, NoRoom: q.NoRoom}, r.StorePlan))
}

func (e *env) askAboutRemoval(ctx context.Context, c *admin.Client, q admin.DriveRemoval, s listedDrive) error {
	q.DryRun = true
	r, err := admin.RemoveDrive.Call(ctx, c, q)
	if err != nil {
		return err
	}
	if r.Problem != "" && !q.NoRoom {
		return fmt.Errorf("%w: %s", admin.ErrMargin, r.Problem)
	}
	return e.askFirst(ctx, false, fmt.Sprintf(removals[r.Duty].will, s.label())+"\n"+describePlan(r.StorePlan))
}

func printRemoval(w io.Writer, s listedDrive, r admin.RemovedDrive) {
	if !r.Done {
		fmt.Fprintf(w, removals[r.Duty].will+"\n", s.label())
		showPlan(w, r.StorePlan)
		return
	}
	showPlan(w, r.StorePlan)
	fmt.Fprintf(w, removals[r.Duty].did+"\n", s.label())
	if r.Duty != "dead" {
		fmt.Fprintf(w, "\"partctl status\" shows the progress. To cancel, run: partctl drive in %s\n", s.name())
	}
	fmt.Fprintf(w, "When it has finished, %s.\n", s.cleanup())
}

func printRemoved(w io.Writer, s listedDrive) {
	fmt.Fprintf(w, "Removed %s.\nNow %s.\n", s.label(), s.cleanup())
	if s.SecretsLeft {
		fmt.Fprintln(w, "Warning: the node could not erase its secrets from the drive. Wipe or destroy the disk before you pass it on.")
	}
}

// cleanup says what is left for the operator to do after a removal.
func (s listedDrive) cleanup() string {
	switch s.Setting {
	case admin.DriveInDataDir:
		return "keep the data directory mounted, set chunks_in_data_dir to false on that node, and restart it"
	case admin.DriveInStoreDirs:
		return "unmount it, and delete it from /etc/fstab and from that node's store_dirs; you need no restart"
	}
	return "unmount it, and delete it from /etc/fstab"
}

// removed reports whether the drive is dead, empty and closed. A node keeps the drive in its data directory open.
func (s listedDrive) removed() bool {
	closed := s.State == admin.StoreDown && !s.Closing
	return s.Duty == "dead" && s.Retired() && (closed || s.Setting == admin.DriveInDataDir)
}

func (s listedDrive) removalProgress() string {
	if left := s.Slots + s.Leaving; left > 0 {
		return words.Count(left, "slot") + " left"
	}
	return fmt.Sprintf("it is empty; waiting for node %s to retire it, which it does only while it runs", terminal.Word(s.Node.Name))
}

// awaitRemoval shows the progress of a removal until it ends or wait has passed.
func (e *env) awaitRemoval(ctx context.Context, c *admin.Client, s listedDrive, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	p := e.newProgress("remove " + s.name())
	defer p.end()
	before := s.Version
	for range polls(ctx, waitPoll) {
		drives, err := drivesOf(ctx, c.AllNodes)
		if errors.Is(err, admin.ErrUnauthorized) {
			return err
		}
		found := drivesNamed(drives, s.ID.String())
		if len(found) == 0 { // the node may be restarting
			continue
		}
		switch s = found[0]; {
		case s.removed():
			if p.end(); e.output != formJSON {
				printRemoved(e.out, s)
			}
			return nil
		case s.Version > before && s.Duty != "dead" && !s.Retiring:
			return fmt.Errorf("another command canceled the removal of %s; its state is now %q", s.label(), s.Duty)
		case p.due():
			p.say("%s", cmp.Or(currentWork(ctx, c), s.removalProgress()))
		}
	}
	if p.end(); e.output != formJSON {
		fmt.Fprintf(e.err, "The removal of %s continues: %s. Run the command again to keep waiting.\n", s.name(), s.removalProgress())
	}
	return errDegraded
}
