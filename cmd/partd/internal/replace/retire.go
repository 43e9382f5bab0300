package replace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// retire is the second stage. started says that the first one has changed something.
func (c *Command) retire(ctx context.Context, d disk, started bool) error {
	var f clusterFacts
	observe := func() (err error) {
		f, err = c.observe(ctx, d)
		return err
	}
	if err := c.await(ctx, observe); err != nil {
		return err
	}
	if dirs := f.toAdd(); d.data && len(dirs) > 0 && !c.DryRun {
		if err := c.addAgain(ctx, f.self.ID, dirs); err != nil {
			return err
		}
		if err := c.await(ctx, observe); err != nil {
			return err
		}
	}
	p, err := planRetirement(f)
	if err != nil {
		return err
	}
	d.owned = c.User.canWrite(d.dir)
	if p.action != "" {
		c.showRetirement(d, f, p)
		if err := c.execute(ctx, d, p); err != nil {
			return explainRefusal(err, f, p)
		}
	}
	if !c.DryRun && p.action == markDead && len(f.candidates().where(p.old.isLostSibling)) > 0 && p.old.node.ID != f.self.ID {
		return c.retire(ctx, d, true) // a predecessor has lost all its drives
	}
	switch {
	case p.action == "" && !started:
		c.say("Node %s already uses %s, and no drive is waiting to be replaced by it. Nothing was changed.",
			terminal.Word(f.self.Name), terminal.Word(d.mount))
	case c.DryRun:
		c.say("Nothing was done.")
		return nil
	default:
		if err := c.await(ctx, observe); err != nil {
			return err
		}
		c.say("Node %s now uses %s. To wait for its data, run: partctl wait --for clean --timeout 12h",
			terminal.Word(f.self.Name), terminal.Word(d.mount))
	}
	c.showRemainder(f)
	return c.removeNote(d)
}

// addAgain adds the new disks of a node that has lost all its drives, so that each old drive has a successor.
func (c *Command) addAgain(ctx context.Context, node layout.NodeID, dirs []string) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		var added admin.ReplacedDrive
		err := c.await(ctx, func() (err error) {
			added.New, err = admin.AddDrive.Call(ctx, client, admin.DriveAddition{Node: node, Path: dir})
			return err
		})
		if err != nil {
			return fmt.Errorf("add %s as a drive: %w\nFix that, and repeat this command", terminal.Word(dir), err)
		}
		c.showWarnings(added)
	}
	return nil
}

func (c *Command) showRetirement(d disk, f clusterFacts, p retirePlan) {
	c.say("To replace %s, this command will:", p.old)
	if !d.owned {
		c.say("  - %s", c.describeHandOver(d))
	}
	if p.action != markDead {
		c.say("  - add %s as a drive", terminal.Word(d.dir))
	}
	switch {
	case p.action == addDrive:
	case p.old.down() || f.atPath(p.old):
		c.say("  - mark the old drive dead, so that it never returns automatically, and rebuild its data")
	default:
		c.say("  - move the data off the old drive, and then mark it dead")
	}
	if p.confirm && p.old.node.ID != f.self.ID {
		c.say("The old drive belongs to node %s, which is offline and has this node's name. Check that it was on this machine.", p.old.node.ID)
	}
}

func (c *Command) execute(ctx context.Context, d disk, p retirePlan) error {
	if c.DryRun && !d.owned { // the node cannot examine the new disk yet
		if !p.old.lost() {
			return nil
		}
		p.action = markDead
	}
	if p.confirm && !c.DryRun {
		if err := c.confirm(ctx); err != nil {
			return err
		}
	}
	if !d.owned && !c.DryRun {
		if err := d.handOver(c.User, nil); err != nil {
			return err
		}
	}
	return c.await(ctx, func() error {
		switch preview, err := c.request(ctx, d, p, true); {
		case err != nil:
			return err
		case preview.Unchecked: // as after every start
			return fmt.Errorf("%w: %s", admin.ErrNotReady, preview.Problem)
		case preview.Problem != "":
			return fmt.Errorf("%w: %s", admin.ErrMargin, preview.Problem)
		case c.DryRun:
			c.showWarnings(preview)
			return nil
		}
		done, err := c.request(ctx, d, p, false)
		c.showWarnings(done)
		return err
	})
}

// request sends the plan to the node, which makes the safety checks.
func (c *Command) request(ctx context.Context, d disk, p retirePlan, dryRun bool) (r admin.ReplacedDrive, err error) {
	client, err := c.client()
	if err != nil {
		return r, err
	}
	switch p.action {
	case replaceDrive:
		return admin.ReplaceDrive.Call(ctx, client, admin.DriveReplacement{Store: p.old.ID, Path: d.dir, DryRun: dryRun})
	case addDrive:
		r.New, err = admin.AddDrive.Call(ctx, client, admin.DriveAddition{Node: p.old.node.ID, Path: d.dir, DryRun: dryRun})
		return r, err
	}
	f, err := c.observe(ctx, d) // the controller may have marked the drive out, which changes its version
	if err != nil {
		return r, err
	}
	now := f.candidates().where(func(old drive) bool { return old.ID == p.old.ID && old.down() })
	if len(now) == 0 {
		return r, fmt.Errorf("the state of %s has changed, so it was not marked dead; repeat this command", p.old)
	}
	decision := admin.StoreDecision{Store: p.old.ID, Duty: "dead", Reason: "its disk was replaced", Version: now[0].Version, DryRun: dryRun}
	if !f.holds.IsZero() {
		decision.Successor, decision.Reason = f.holds, ""
	}
	r.StorePlan, err = client.DecideStore(ctx, decision)
	return r, err
}

func (c *Command) showWarnings(r admin.ReplacedDrive) {
	for _, warning := range r.New.Warnings {
		c.say("Warning: %s", terminal.Line(warning))
	}
	if r.Done && r.Waiting > 0 {
		c.say(`Warning: no drive can take %d of the old drive's slots yet; see "partctl health".`, r.Waiting)
	}
}

func explainRefusal(err error, f clusterFacts, p retirePlan) error {
	if !errors.Is(err, admin.ErrMargin) || !p.old.down() && !f.atPath(p.old) {
		return err
	}
	giveUp := []string{"partctl", "drive", "replace", p.old.ID.String(), "--override", "allow-data-loss"}
	if p.action == replaceDrive {
		giveUp = append(giveUp, "--with", f.dir)
	}
	return fmt.Errorf("%w\nThe old drive was not marked dead. Bring back every other drive and node, and repeat this command.\n"+
		"Only if that is impossible, PERMANENTLY GIVE UP the data that has no other copy:\n  %s", err, terminal.Command(giveUp))
}

// showRemainder prints the steps that are left to the operator.
func (c *Command) showRemainder(f clusterFacts) {
	for _, old := range f.candidates().where(func(d drive) bool { return d.ID == f.replaces && !f.atPath(d) }) {
		switch {
		case old.Setting == admin.DriveInDataDir:
			c.say("The registry stays on the disk of the data directory. To replace that too, swap it, and run this command for it.")
		case !old.dead():
			c.say(`Keep %s mounted until "partctl drive list" no longer shows it. Then unmount it, and remove it from /etc/fstab.`, old)
		}
		if slices.Contains(c.Node.StoreDirs, old.Dir) {
			c.say("When the cluster is clean, remove %s from store_dirs.", terminal.Word(old.Dir))
		}
	}
	if f.self.RestoreHold {
		c.say("The node frees no space until you release its hold. That permanently deletes data that the registry does not reference,\n" +
			"so check your objects first. Then run: partctl registry release")
	}
}

func (c *Command) removeNote(d disk) error {
	if !d.data || c.DryRun {
		return nil
	}
	if err := os.Remove(filepath.Join(d.dir, datadir.ReplacementFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
