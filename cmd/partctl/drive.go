package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func newDrive(e *env) *cobra.Command {
	cmd := group("drive", "List, add, replace and remove drives", newDriveList(e), newDriveAdd(e), newDriveRemove(e),
		newDriveStateCommand(e, "drain", "draining", "Move all data off a drive while it stays online",
			`Move a drive's data to other drives. The drive keeps serving until the move is
complete. "partctl drive list" shows the progress, and "partctl drive in" cancels
the drain.`+safetyCheckHelp),
		newDriveStateCommand(e, "out", "out", "Mark a drive out and rebuild its data on other drives",
			`Treat a drive as lost and rebuild its chunks on other drives. If the drive comes
back, "partctl drive in" returns it to service.`+safetyCheckHelp),
		newDriveReplace(e),
		newDriveIn(e),
		newDriveDiscard(e))
	return cmd
}

// nodesOf lists the nodes that are there, or all there ever were.
func nodesOf(c *admin.Client, all bool) func(context.Context) (admin.NodeList, error) {
	if all {
		return c.AllNodes
	}
	return c.Nodes
}

// listedDrive is a store and its node.
type listedDrive struct {
	admin.Store
	Node admin.NodeRef `json:"node"`

	owner admin.Node
}

func drivesOf(ctx context.Context, nodes func(context.Context) (admin.NodeList, error)) ([]listedDrive, error) {
	list, err := nodes(ctx)
	drives := []listedDrive{}
	for _, n := range slices.Concat(list.Nodes, list.Former) {
		for _, s := range n.Stores {
			drives = append(drives, listedDrive{Store: s, Node: n.Ref(), owner: n})
		}
	}
	return drives, err
}

// stateOf is the state of a store for people.
func stateOf(s admin.Store) string {
	if s.State == admin.StoreUp && s.Full {
		return "full"
	}
	return string(s.State)
}

// safetyCheckHelp is the help text shared by the commands that take a drive out of use.
const safetyCheckHelp = `

If there is too little redundancy or free space, nothing is changed and the exit
status is 4. --override allow-data-loss skips this check. On a terminal, a
destructive change shows its plan and asks first, unless you add --yes.`

const overrideDriveChecks = "`name` of an override: allow-data-loss skips the checks of redundancy and free space"

// newDriveStateCommand returns a command that sets the state of a drive.
func newDriveStateCommand(e *env, verb, state, short, long string) *cobra.Command {
	d := admin.StoreDecision{Duty: state}
	override, yes := "", false
	cmd := &cobra.Command{
		Use:     verb + " DRIVE",
		Short:   short,
		Long:    long + driveNameHelp,
		Example: "  partctl drive " + verb + " node3:/mnt/drive2",
		Args:    exactly("DRIVE"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			var err error
			if d.NoRoom, err = allowsDataLoss(override); err != nil {
				return err
			}
			drives, err := drivesOf(ctx, c.AllNodes)
			if err != nil {
				return err
			}
			find := findDriveToRemove
			if state == "draining" && !d.NoRoom {
				find = findDrive
			}
			s, err := find(drives, args[0])
			if err != nil {
				return err
			}
			if err := e.askAboutDrive(ctx, c, d, s, yes); err != nil {
				return err
			}
			return e.decideDrive(ctx, c, d, s)
		}),
	}
	cmd.Flags().BoolVar(&d.DryRun, "dry-run", false, "show the plan without changing anything")
	cmd.Flags().StringVar(&d.Reason, "reason", "by an operator", "`text` to record as the reason")
	cmd.Flags().StringVar(&override, "override", "", overrideDriveChecks)
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	return cmd
}

// driveChanges describe each drive state before and after it is set. The argument names the drive.
var driveChanges = map[string]struct{ will, did string }{
	"draining": {"This moves all data off %s.", `Started to drain %s. "partctl drive list" shows the progress.`},
	"out":      {"This marks %s out, and rebuilds its data on other drives.", `Marked %s out. To undo this, run "partctl drive in".`},
	"dead": {"This marks %s dead, and rebuilds its data on other drives if it can. The drive never returns automatically.",
		`Marked %s dead. "partctl wait --for clean" waits for any rebuild.`},
}

// askAboutDrive shows the plan of a destructive change on a terminal, and asks. A plan that would
// be refused is an error instead.
func (e *env) askAboutDrive(ctx context.Context, c *admin.Client, d admin.StoreDecision, s listedDrive, yes bool) error {
	if harmless := d.DryRun || d.Duty == "draining" && !d.NoRoom; harmless || !e.willAsk(yes) {
		return nil
	}
	d.DryRun = true
	plan, err := decideDriveOf(ctx, c, d, s.Store)
	if err != nil {
		return err
	}
	if plan.Problem != "" && !d.NoRoom {
		return fmt.Errorf("%w: %s", admin.ErrMargin, plan.Problem)
	}
	will := fmt.Sprintf(driveChanges[d.Duty].will, s.label())
	return e.askFirst(ctx, yes, fmt.Sprintf("%s\nThe drive is %s now.\n%s", will, stateOf(s.Store), describePlan(plan)))
}

// decideDrive decides about a store as it was looked at.
func (e *env) decideDrive(ctx context.Context, c *admin.Client, d admin.StoreDecision, s listedDrive) error {
	plan, err := decideDriveOf(ctx, c, d, s.Store)
	if err != nil {
		return err
	}
	err = e.print(plan, func(w io.Writer) {
		if showPlan(w, plan); plan.Done {
			fmt.Fprintf(w, driveChanges[d.Duty].did+"\n", s.label())
		}
	})
	if err != nil {
		return err
	}
	return refused(d, plan)
}

func decideDriveOf(ctx context.Context, c *admin.Client, d admin.StoreDecision, s admin.Store) (admin.StorePlan, error) {
	d.Store, d.Version = s.ID, s.Version
	return c.DecideStore(ctx, d)
}

func describePlan(plan admin.StorePlan) string { return describePlanFor("drive", plan) }

// describePlanFor describes the plan for one drive, which leaves alone ("drive") or with its whole "node".
func describePlanFor(leaving string, plan admin.StorePlan) string {
	text := fmt.Sprintf("To move: %d slots, %s", plan.Slots, size(plan.Bytes))
	// For a node, Waiting includes the slots of its other drives.
	if allWait := leaving == "drive" && plan.Slots > 0 && plan.Waiting >= plan.Slots; allWait {
		text += ".\nDestinations: none."
	} else {
		duration := time.Duration(plan.Seconds) * time.Second
		text += fmt.Sprintf(", at least %s.\nDestinations: %s with %s free.", duration, words.Count(plan.Targets, "node"), size(plan.Room))
	}
	text += fmt.Sprintf("\nFault tolerance if this %s failed now: %s.", leaving, driveTolerance(plan.Margin))
	text = strings.TrimSpace(text + "\n" + sharedHardwareNote(plan.SharedHardware))
	if plan.Problem != "" {
		text += "\nProblem: " + plan.Problem
	} else if plan.Waiting > 0 {
		text += fmt.Sprintf("\nWarning: no other drive can take %d of the slots. They cannot be rebuilt until you add a drive.", plan.Waiting)
	}
	if plan.Narrowed > 0 {
		groups := words.Count(plan.Narrowed, "placement group")
		text += fmt.Sprintf("\nWarning: after the move, %s will no longer tolerate a node failure.", groups)
		text += "\nTo restore that, add a drive to this drive's node, or add a node."
	}
	return text
}

func showPlan(w io.Writer, plan admin.StorePlan) {
	fmt.Fprintln(w, describePlan(plan))
	if !plan.Done {
		fmt.Fprintln(w, "Nothing was done.")
	}
}

// driveTolerance describes how many more drives can fail without data loss.
func driveTolerance(drives int) string {
	switch {
	case drives < 0:
		return "none, and some data is unreadable"
	case drives == 0:
		return "none"
	case drives == 1:
		return "1 drive"
	}
	return fmt.Sprintf("%d drives", drives)
}

// refused is the error of a plan that would not be done.
func refused(d admin.StoreDecision, plan admin.StorePlan) error {
	if d.DryRun && plan.Problem != "" && !d.NoRoom {
		return admin.ErrMargin
	}
	return nil
}
