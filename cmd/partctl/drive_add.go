package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

const allowUnmountedHelp = "accept a directory that looks like a mount point without its drive"

func newDriveAdd(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add [NODE:]PATH",
		Short: "Add a drive to a running node",
		Long: `Add an empty directory as a new drive. PATH is its absolute path on the node,
and the node's user must own it. As root on the node's machine, the command sees
to that if an empty file system is mounted there. The node remembers the drive, so
store_dirs needs no change. Data is then rebalanced onto it.

If PATH holds a missing drive of the node, that drive is used again.

Under systemd, the node checks that the drive will work after a reboot, and
prints the lines that its unit or /etc/fstab lacks. It refuses a directory that
the unit's sandbox does not allow.

Without NODE or --node, the command applies to the only node of the cluster, or
to the node on this machine. If it is interrupted, run it again.`,
		Example: `  partctl drive add /mnt/drive2
  partctl drive add node3:/mnt/drive2 --dry-run`,
		Args: exactly("[NODE:]PATH"),
	}
	var q admin.DriveAddition
	node := cmd.Flags().String("node", "", "`name` or ID of the node that has the drive")
	cmd.Flags().BoolVar(&q.DryRun, "dry-run", false, "check the directory without changing anything")
	cmd.Flags().BoolVar(&q.AllowUnmounted, "allow-unmounted", false, allowUnmountedHelp)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if cmd.Flags().Changed("node") && *node == "" {
			return fmt.Errorf("%w: --node is empty", errUsage)
		}
		named, dir := splitNewDrive(args[0])
		if named != "" && *node != "" && named != *node {
			return fmt.Errorf("%w: the drive is on node %q, but --node is %q; give only one of them", errUsage, named, *node)
		}
		q.Path = dir
		if q.Node, err = e.nodeForDrive(ctx, c, cmp.Or(named, *node)); err != nil {
			return err
		}
		if d := findNewDisk(ctx, c, q.Node, dir); d != nil {
			if q.DryRun {
				return e.previewGiving(d, admin.AddedDrive{Node: d.node, Dir: d.Dir})
			}
			if err := e.give(d); err != nil {
				return err
			}
		}
		added, err := admin.AddDrive.Call(ctx, c, q)
		if err != nil {
			return err
		}
		e.warn(added.Warnings)
		return e.print(added, func(w io.Writer) {
			if fmt.Fprintln(w, describeAdded(added)); !added.Done {
				fmt.Fprintln(w, "Nothing was done.")
			}
		})
	})
	return cmd
}

// nodeForDrive does not guess: nodes often have the same paths, and a remote address may be a load balancer.
func (e *env) nodeForDrive(ctx context.Context, c *admin.Client, name string) (layout.NodeID, error) {
	if name != "" {
		node, err := findNodeOf(ctx, c, name)
		return node.ID, err
	}
	s, err := c.Status(ctx)
	if err != nil {
		return layout.NodeID{}, err
	}
	address := cmp.Or(e.address, e.getenv(addressEnv))
	if s.Nodes.Total > 1 && address != "" && (strings.Contains(address, ",") || !isHere(address)) {
		return layout.NodeID{}, fmt.Errorf(`%w: the cluster has %d nodes; name the one that has the drive with NODE:PATH or --node (see "partctl node list")`, errUsage, s.Nodes.Total)
	}
	return s.Node.ID, nil
}

func describeAdded(d admin.AddedDrive) string {
	name := driveName(d.Node.Name, d.Dir, d.ID)
	drive := fmt.Sprintf("%s (%s, ID %s)", name, size(d.CapacityBytes), d.ID)
	switch {
	case d.Existing && d.Done:
		return fmt.Sprintf("Drive %s is in use.", drive)
	case d.Existing:
		return fmt.Sprintf("Would use drive %s.", drive)
	case d.Done:
		return fmt.Sprintf("Added drive %s.", drive)
	}
	return fmt.Sprintf("Would add a drive at %s (%s).", name, size(d.CapacityBytes))
}

// newDriveReplace marks a drive dead, or with --with, puts a new one in its place.
func newDriveReplace(e *env) *cobra.Command {
	cmd := newDriveStateCommand(e, "replace", "dead", "Replace a drive with a new one, or mark it dead",
		`With --with, add PATH as a new drive of the same node, and retire DRIVE. If DRIVE
can still be read, it stays in use until its data has moved, and is then marked
dead and closed. Otherwise it is marked dead at once, and its data is rebuilt.
PATH may be the old drive's mount point, once the new drive is mounted there.
If the command is interrupted, run it again.

Without --with, only mark the drive dead. Its chunks are rebuilt on other drives,
and its node closes it, so that you can unmount it. A dead drive never returns
automatically. If you still have it, run "partctl drive in", and then "partctl
drive add" if it stays down.`+safetyCheckHelp)
	cmd.Example = "  partctl drive replace node3:/mnt/drive2 --with /mnt/drive3\n" + cmd.Example
	var q admin.DriveReplacement
	flags, markDead := cmd.Flags(), cmd.RunE
	flags.StringVar(&q.Path, "with", "", "absolute path of the new drive on the old drive's node, as `[NODE:]PATH`")
	flags.BoolVar(&q.AllowUnmounted, "allow-unmounted", false, "with --with: "+allowUnmountedHelp)
	replace := e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		value := func(name string) string { return flags.Lookup(name).Value.String() }
		if q.NoRoom, err = allowsDataLoss(value("override")); err != nil {
			return err
		}
		if q.DryRun = value("dry-run") == "true"; flags.Changed("reason") {
			q.Reason = value("reason")
		}
		return e.replaceDrive(ctx, c, q, args[0], value("yes") == "true")
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case q.Path != "":
			return replace(cmd, args)
		case flags.Changed("with") || q.AllowUnmounted:
			return fmt.Errorf("%w: give the path of the new drive with --with", errUsage)
		}
		return markDead(cmd, args)
	}
	return cmd
}

func (e *env) replaceDrive(ctx context.Context, c *admin.Client, q admin.DriveReplacement, name string, yes bool) error {
	drives, err := drivesOf(ctx, c.AllNodes)
	if err != nil {
		return err
	}
	node, dir := splitNewDrive(q.Path)
	old, err := findOldDrive(drives, name, dir)
	if err != nil {
		return err
	}
	if _, sameNode := old.pathIn(q.Path); node != "" && !sameNode {
		return fmt.Errorf(`%w: the new drive must be on node %s too; to use another node, run "partctl drive add" and "partctl drive remove"`, errUsage, terminal.Word(old.Node.Name))
	}
	q.Path = dir
	if d := findNewDisk(ctx, c, old.Node.ID, dir); d != nil {
		if q.DryRun {
			return e.previewGiving(d, admin.ReplacedDrive{New: admin.AddedDrive{Node: d.node, Dir: d.Dir}})
		}
		if err := e.askFirst(ctx, yes, "This first gives "+d.Describe(d.user)+", so that the node can check it."); err != nil {
			return err
		}
		if err := e.give(d); err != nil {
			return err
		}
	}
	repeated := old.Duty == "dead" && slices.ContainsFunc(drives, func(s listedDrive) bool { return s.Replaces == old.ID && s.isAt(dir) })
	if q.Store = old.ID; !q.DryRun && !repeated && e.willAsk(yes) {
		if err := e.askAboutReplacement(ctx, c, q, old); err != nil {
			return err
		}
	}
	r, err := admin.ReplaceDrive.Call(ctx, c, q)
	if err != nil {
		return err
	}
	e.warn(r.New.Warnings)
	err = e.print(r, func(w io.Writer) {
		fmt.Fprintln(w, describeAdded(r.New))
		if repeated && r.New.Existing {
			fmt.Fprintf(w, "It has already replaced drive %s. Nothing was changed.\n", old.ID)
			return
		}
		switch showPlan(w, r.StorePlan); {
		case !r.Done:
		case r.Duty == "dead":
			fmt.Fprintf(w, driveChanges["dead"].did+"\n", "the old "+old.label())
		case old.Setting == admin.DriveInDataDir:
			fmt.Fprintf(w, "Moving the data off %s. The registry stays on that disk.\nWhen the cluster is clean, %s.\n", old.label(), old.cleanup())
		default:
			fmt.Fprintf(w, "Moving the data off %s. Keep it mounted until \"partctl drive list\" no longer shows it.\n", old.label())
		}
	})
	return cmp.Or(err, refused(admin.StoreDecision{DryRun: q.DryRun, NoRoom: q.NoRoom}, r.StorePlan))
}

func (e *env) askAboutReplacement(ctx context.Context, c *admin.Client, q admin.DriveReplacement, old listedDrive) error {
	q.DryRun = true
	r, err := admin.ReplaceDrive.Call(ctx, c, q)
	if err != nil {
		return err
	}
	if r.Problem != "" && !q.NoRoom {
		return fmt.Errorf("%w: %s", admin.ErrMargin, r.Problem)
	}
	e.warn(r.New.Warnings)
	will := fmt.Sprintf("This moves all data off %s, and then marks it dead.", old.label())
	if r.Duty == "dead" {
		will = fmt.Sprintf(driveChanges["dead"].will, "the old "+old.label())
	}
	return e.askFirst(ctx, false, fmt.Sprintf("%s\n%s\n%s", describeAdded(r.New), will, describePlan(r.StorePlan)))
}
