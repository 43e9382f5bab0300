package main

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// driveNameHelp ends the help of the commands that take a drive.
const driveNameHelp = `

DRIVE is NODE:PATH or an ID, as "partctl drive list" shows them. If several
drives have had one path, it means the one that is not marked dead. If several
nodes have had one name, commands that give up a drive ask for the ID.`

// driveName returns NODE:PATH as a word of the shell, or the ID if the path is unknown.
func driveName(node, dir string, id layout.DriveID) string {
	if node == "" || dir == "" {
		return id.String()
	}
	return terminal.Word(node + ":" + dir)
}

func (s listedDrive) name() string { return driveName(s.Node.Name, s.Dir, s.ID) }

// nameAmong returns a name that findStore resolves to this drive, and not to another that has its path.
func (s listedDrive) nameAmong(drives []listedDrive) string {
	if found, err := findDrive(drives, s.Node.Name+":"+s.Dir); err != nil || found.ID != s.ID {
		return s.ID.String()
	}
	return s.name()
}

// cell names the drive in a table that also has its node: by its path on a terminal, and otherwise by its ID.
func (s listedDrive) cell(w io.Writer) string {
	if isNarrow(w) && s.Dir != "" {
		return terminal.Word(s.Dir)
	}
	return s.ID.String()
}

// label names the drive in a message, with what tells it from another drive at the same path.
func (s listedDrive) label() string {
	switch {
	case s.Dir == "":
		return fmt.Sprintf("drive %s of node %s", s.ID, terminal.Word(s.Node.Name))
	case s.Serial == "":
		return fmt.Sprintf("drive %s (ID %s)", s.name(), s.ID)
	case s.Model == "":
		return fmt.Sprintf("drive %s (serial %s)", s.name(), terminal.Word(s.Serial))
	}
	return fmt.Sprintf("drive %s (%s, serial %s)", s.name(), terminal.Line(s.Model), terminal.Word(s.Serial))
}

// pathIn returns the PATH of a NODE:PATH, if NODE is the drive's node. Both parts may contain colons.
func (s listedDrive) pathIn(name string) (string, bool) {
	if dir, ok := strings.CutPrefix(name, s.Node.ID.String()+":"); ok {
		return dir, true
	}
	return strings.CutPrefix(name, s.Node.Name+":")
}

func (s listedDrive) isAt(dir string) bool {
	return s.Dir != "" && dir != "" && path.Clean(s.Dir) == path.Clean(dir)
}

// drivesNamed returns the drive with an ID, or all drives that have been at a NODE:PATH.
func drivesNamed(drives []listedDrive, name string) (named []listedDrive) {
	for _, s := range drives {
		if dir, ok := s.pathIn(name); ok && s.isAt(dir) || s.ID.String() == name {
			named = append(named, s)
		}
	}
	return named
}

// findDrive returns the drive that an ID or a NODE:PATH means.
func findDrive(drives []listedDrive, name string) (listedDrive, error) {
	named := preferring(drivesNamed(drives, name), func(s listedDrive) bool { return isCurrent(s.owner) && !hasLeft(s.owner) })
	found := slices.DeleteFunc(slices.Clone(named), func(s listedDrive) bool {
		return s.Duty == "dead" && slices.ContainsFunc(named, func(other listedDrive) bool { return other.Duty != "dead" || other.Replaces == s.ID })
	})
	switch len(found) {
	case 0:
		return listedDrive{}, fmt.Errorf("%w: drive %q; %s", admin.ErrNotFound, name, suggestDrives(drives, name))
	case 1:
		return found[0], nil
	}
	var ids []string
	for _, s := range found {
		ids = append(ids, fmt.Sprintf("%s (%s, %s)", s.ID, stateOf(s.Store), s.Duty))
	}
	return listedDrive{}, fmt.Errorf("%w: %d drives have been at %q; use the ID: %s", errUsage, len(found), name, strings.Join(ids, ", "))
}

// findDriveToRemove is findStore for a command that gives up the drive.
func findDriveToRemove(drives []listedDrive, name string) (listedDrive, error) {
	if err := checkOneNode(drives, name); err != nil {
		return listedDrive{}, err
	}
	return findDrive(drives, name)
}

// checkOneNode refuses a NODE:PATH that may mean drives of several nodes with one name. A command that was meant for a
// former identity would otherwise reach its successor. A drive whose path is unknown may have been at any path.
func checkOneNode(drives []listedDrive, name string) error {
	nodes := map[layout.NodeID]bool{}
	var ids []string
	for _, s := range drives {
		if dir, onNode := s.pathIn(name); onNode && (s.isAt(dir) || s.Dir == "") {
			nodes[s.Node.ID] = true
			ids = append(ids, fmt.Sprintf("%s (%s, %s, of the %s)", s.ID, stateOf(s.Store), s.Duty, describeIdentity(s.owner)))
		}
	}
	if len(nodes) < 2 {
		return nil
	}
	return fmt.Errorf("%w: %q can mean drives of %d nodes with that name; use the ID: %s", errUsage, name, len(nodes), strings.Join(ids, ", "))
}

// findOldDrive is findStore for a replacement by the directory with. When a replacement at the same path is
// repeated, NODE:PATH already leads to the new drive, but still means the old one.
func findOldDrive(drives []listedDrive, name, with string) (listedDrive, error) {
	// A node that has left cannot get a new drive, so it is not meant.
	remaining := slices.DeleteFunc(slices.Clone(drives), func(s listedDrive) bool { return hasLeft(s.owner) })
	if err := checkOneNode(remaining, name); err != nil {
		return listedDrive{}, err
	}
	named := drivesNamed(drives, name)
	for _, s := range named {
		old := slices.IndexFunc(named, func(old listedDrive) bool { return old.ID == s.Replaces })
		if old >= 0 && s.isAt(with) && s.Duty == "in" && s.Fault == "" {
			return named[old], nil
		}
	}
	return findDrive(drives, name)
}

// suggestDrives says what to use instead of a name that matches no drive.
func suggestDrives(drives []listedDrive, name string) string {
	var ofNode, atPath []string
	for _, s := range drives {
		switch _, onNode := s.pathIn(name); {
		case s.Duty == "dead":
		case onNode || s.Node.Name == name:
			ofNode = append(ofNode, s.name())
		case s.isAt(name):
			atPath = append(atPath, s.name())
		}
	}
	switch {
	case len(ofNode) > 0:
		return "that node has " + strings.Join(ofNode, ", ")
	case len(atPath) > 0:
		return "name its node too: " + strings.Join(atPath, ", ")
	case strings.Contains(name, ":"):
		return `no node of that name has a drive; see "partctl drive list"`
	}
	return `use NODE:PATH or an ID from "partctl drive list"`
}

// splitNewDrive splits the [NODE:]PATH of a directory that is no drive yet. PATH is absolute.
func splitNewDrive(name string) (node, dir string) {
	at := strings.Index(name, ":/")
	if at <= 0 || path.IsAbs(name) {
		return "", name
	}
	return name[:at], name[at+1:]
}
