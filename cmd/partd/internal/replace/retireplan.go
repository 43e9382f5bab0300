package replace

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// clusterFacts is what the running node knows.
type clusterFacts struct {
	self        admin.Node
	nodes       []admin.Node
	earlier     []layout.NodeID // the members that joined before self, and those that were removed
	former      layout.NodeID   // the node that had this machine's old disk, if that is recorded
	formerDrive layout.DriveID  // the drive on that disk, if that is recorded
	readded     []string        // see datadir.Replacement.Added

	dir      string         // of the new drive
	data     bool           // the new disk has the data directory
	holds    layout.DriveID // the drive that is in dir already
	replaces layout.DriveID // the drive for which that one was added
	old      string         // --old
}

// action is what a retirePlan does. It is "" if nothing is left to do.
type action string

const (
	replaceDrive action = "replace" // add the new drive, and retire the old one
	addDrive     action = "add"     // the old drive is dead already
	markDead     action = "dead"    // the new drive exists already
)

// retirePlan says which drive gives way to the new one, and how.
type retirePlan struct {
	action  action
	old     drive
	confirm bool // the old drive is a guess
}

// drive is a drive with its node.
type drive struct {
	admin.Store
	node admin.NodeRef
}

func (d drive) dead() bool   { return d.Duty == "dead" }
func (d drive) down() bool   { return d.State == admin.StoreDown }
func (d drive) lost() bool   { return d.down() && !d.dead() }
func (d drive) failed() bool { return d.State != admin.StoreUp && !d.dead() && !d.Retiring }

func (d drive) isLostSibling(other drive) bool {
	return other.ID != d.ID && other.node.ID == d.node.ID && other.lost()
}

func (d drive) String() string {
	if d.Dir == "" {
		return fmt.Sprintf("drive %s of node %s", d.ID, terminal.Word(d.node.Name))
	}
	return fmt.Sprintf("drive %s (ID %s)", terminal.Word(d.node.Name+":"+d.Dir), d.ID)
}

func (d drive) hasName(name string) bool {
	for _, node := range []string{d.node.Name, d.node.ID.String()} {
		if dir, ok := strings.CutPrefix(name, node+":"); ok && filepath.Clean(dir) == d.Dir {
			return true
		}
	}
	return name == d.ID.String()
}

type drives []drive

func (all drives) where(keep func(drive) bool) drives {
	return slices.DeleteFunc(slices.Clone(all), func(d drive) bool { return !keep(d) })
}

func (all drives) inDoubt() error {
	var list strings.Builder
	for _, d := range all {
		fmt.Fprintf(&list, "\n  %s is %s", d, d.State)
	}
	return fmt.Errorf("cannot tell which drive the new disk replaces; name it with --old ID:%s", &list)
}

// planRetirement decides which drive the new disk replaces.
func planRetirement(f clusterFacts) (retirePlan, error) {
	if err := f.checkNewDrive(); err != nil {
		return retirePlan{}, err
	}
	switch {
	case f.old != "":
		return f.planNamed()
	case f.data:
		return f.planForDataDir()
	case f.holds.IsZero():
		return f.planForEmptyDisk()
	}
	if old := f.candidates().where(func(d drive) bool { return d.ID == f.replaces }); len(old) > 0 {
		return f.retire(old, !old[0].down()) // "partctl drive in" may have cancelled the replacement
	}
	return f.retire(f.candidates().where(f.atPath).where(drive.lost), false)
}

// checkNewDrive refuses a disk that is the old one, or another node's.
func (f clusterFacts) checkNewDrive() error {
	if f.holds.IsZero() {
		return nil
	}
	dir := terminal.Word(f.dir)
	at := slices.IndexFunc(f.self.Stores, func(s admin.Store) bool { return s.ID == f.holds })
	if at < 0 {
		return fmt.Errorf("%s holds drive %s, which this node does not use; mount an empty file system", dir, f.holds)
	}
	if s := f.self.Stores[at]; s.State != admin.StoreUp || s.Duty != "in" {
		return fmt.Errorf("%s still holds drive %s (%s, %s); mount the new disk in its place, or at another path", dir, s.ID, s.State, s.Duty)
	}
	return nil
}

// candidates returns the drives that may be retired. They never include the new drive, or one of a later node.
func (f clusterFacts) candidates() (all drives) {
	for _, n := range f.nodes {
		offline := !n.Alive && n.Contact != admin.ContactRunning
		predecessor := n.ID == f.former || n.Name == f.self.Name && slices.Contains(f.earlier, n.ID)
		if n.ID == f.self.ID || f.data && offline && predecessor {
			for _, s := range n.Stores {
				all = append(all, drive{s, n.Ref()})
			}
		}
	}
	return all.where(func(d drive) bool { return d.ID != f.holds })
}

func (f clusterFacts) atPath(d drive) bool { return datadir.SameDir(d.Dir, f.dir) }

func (f clusterFacts) planNamed() (retirePlan, error) {
	named := f.candidates().where(func(d drive) bool { return d.hasName(f.old) })
	if live := named.where(func(d drive) bool { return !d.dead() }); len(live) > 0 {
		return f.retire(live, false)
	}
	if len(named) > 0 {
		return f.retire(named[:1], false)
	}
	// The node forgets the path of a drive that is dead, or was in the lost data directory.
	ownPath := !f.holds.IsZero() && f.old == f.self.Name+":"+f.dir
	predecessor := f.candidates().where(func(d drive) bool { return d.ID == f.replaces && d.dead() && d.Dir == "" })
	if ownPath || len(predecessor) > 0 && strings.HasPrefix(f.old, f.self.Name+":") || f.namesRetired() {
		f.old = ""
		return planRetirement(f)
	}
	return retirePlan{}, fmt.Errorf(`--old %s is not an old drive of this node, %s; see "partctl drive list"`,
		terminal.Word(f.old), terminal.Word(f.self.Name))
}

// namesRetired reports whether --old is a drive of a former identity that the cluster no longer needs.
func (f clusterFacts) namesRetired() bool {
	named := func(s admin.Store) bool { return s.ID.String() == f.old }
	return f.data && slices.ContainsFunc(f.nodes, func(n admin.Node) bool {
		return n.Name == f.self.Name && n.Retired() && slices.ContainsFunc(n.Stores, named)
	})
}

func (f clusterFacts) planForDataDir() (retirePlan, error) {
	lost := f.candidates().where(drive.lost)
	storesChunks := !f.holds.IsZero()
	own := lost.where(func(d drive) bool { return storesChunks && d.node.ID == f.self.ID })
	if old := own.where(f.atPath); len(old) > 0 {
		return f.retire(old, false)
	}
	if old := own.where(func(d drive) bool { return d.ID == f.formerDrive }); len(old) > 0 {
		return f.retire(old, false)
	}
	// A node that has rejoined does not know where its missing drives were.
	if old := own.where(func(d drive) bool { return d.Dir == "" }); len(old) > 0 {
		if len(f.self.Refused) > 0 { // such a drive may belong in one of those directories
			return retirePlan{}, old.inDoubt()
		}
		return f.retire(old, true)
	}
	others := lost.where(func(d drive) bool { return d.node.ID != f.self.ID })
	if old := others.where(func(d drive) bool { return d.node.ID == f.former }); len(old) > 0 {
		return f.retireLostNode(old, false)
	}
	return f.retireLostNode(others.where(func(d drive) bool { return !d.Retired() }), true)
}

// retireLostNode plans to replace the first of a predecessor's drives, if this node has a new one for each.
func (f clusterFacts) retireLostNode(old drives, guessed bool) (retirePlan, error) {
	switch {
	case slices.ContainsFunc(old, func(d drive) bool { return d.node.ID != old[0].node.ID }):
		return retirePlan{}, old.inDoubt()
	case len(old) > max(len(f.self.Stores), 1):
		return retirePlan{}, fmt.Errorf("%w\nIf the node has a new disk for each, add the others with \"partctl drive add\", "+
			"and repeat this command without --old", old.inDoubt())
	}
	return f.retire(old[:min(len(old), 1)], guessed)
}

// toAdd returns the directories in readded that are not drives of this node yet.
func (f clusterFacts) toAdd() []string {
	return slices.DeleteFunc(slices.Clone(f.readded), func(dir string) bool {
		return slices.ContainsFunc(f.self.Stores, func(s admin.Store) bool { return datadir.SameDir(s.Dir, dir) })
	})
}

func (f clusterFacts) planForEmptyDisk() (retirePlan, error) {
	all := f.candidates()
	if old := all.where(f.atPath).where(func(d drive) bool { return !d.dead() }); len(old) > 0 {
		return f.retire(old, false)
	}
	vacancies := all.where(func(d drive) bool {
		return d.dead() && !slices.ContainsFunc(all, func(other drive) bool { return other.Replaces == d.ID })
	})
	if old := vacancies.where(f.atPath); len(old) > 0 {
		return f.retire(old[:1], false)
	}
	if old := all.where(drive.failed); len(old) > 0 {
		return f.retire(old, true)
	}
	if old := vacancies.where(func(d drive) bool { return !d.Retired() }); len(old) > 0 {
		return f.retire(old[:1], false)
	}
	return retirePlan{}, fmt.Errorf("no drive of this node has failed. To replace one that still works, add --old DRIVE. "+
		`To keep them all, follow "Add a drive" in docs/guides/drives.md for %s`, terminal.Word(f.dir))
}

// retire plans to replace the drive in found, if there is exactly one.
func (f clusterFacts) retire(found drives, guessed bool) (retirePlan, error) {
	if len(found) == 0 {
		return retirePlan{}, nil
	}
	if len(found) > 1 {
		return retirePlan{}, found.inDoubt()
	}
	old := found[0]
	empty := f.holds.IsZero() && !f.data
	switch {
	case empty && old.dead():
		return retirePlan{addDrive, old, false}, nil
	case empty:
		return retirePlan{replaceDrive, old, guessed}, nil
	case old.dead(), old.Retiring && !old.down():
		return retirePlan{}, nil
	case old.ID == f.replaces:
		return retirePlan{replaceDrive, old, guessed}, nil
	case old.down():
		return retirePlan{markDead, old, guessed}, nil
	}
	return retirePlan{}, fmt.Errorf(`%s is already in use, and %s still works; to retire that, use "partctl drive remove"`,
		terminal.Word(f.dir), old)
}
