package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func TestDriveNames(t *testing.T) {
	var drives []listedDrive
	add := func(node string, s admin.Store) layout.DriveID {
		s.ID = layout.DriveID{byte(len(drives) + 1)}
		drives = append(drives, listedDrive{Store: s, Node: admin.NodeRef{Name: node, ID: layout.NodeID{node[0]}}})
		return s.ID
	}
	old := add("n3", admin.Store{Dir: "/p", Duty: "dead"})
	fresh := add("n3", admin.Store{Dir: "/p", Duty: "in", Replaces: old})
	interrupted := add("n3", admin.Store{Dir: "/q", Duty: "out", Fault: "is missing"})
	add("n3", admin.Store{Dir: "/q", Duty: "in", Replaces: interrupted})
	failedToo := add("n3", admin.Store{Dir: "/r", Duty: "in", Fault: "is missing", Replaces: add("n3", admin.Store{Dir: "/r", Duty: "dead"})})
	removed := add("n3", admin.Store{Dir: "/s", Duty: "dead", Replaces: add("n3", admin.Store{Dir: "/s", Duty: "dead"})})
	colons := add("h:9000", admin.Store{Dir: "/pci-0:1", Duty: "in"})
	pathless := add("offline", admin.Store{Duty: "in"})
	for _, tc := range []struct {
		name, with string
		want       layout.DriveID
		problem    string
	}{
		{name: "n3:/p/", want: fresh},
		{name: layout.NodeID{'n'}.String() + ":/p", want: fresh},
		{name: old.String(), want: old},
		{name: "n3:/s", want: removed},
		{name: "h:9000:/pci-0:1", want: colons},
		{name: "n3:/p", with: "/p", want: old},
		{name: "n3:/p", with: "/new", want: fresh},
		{name: fresh.String(), with: "/p", want: fresh},
		{name: "n3:/q", with: "/q", want: interrupted},
		{name: "n3:/r", with: "/r", want: failedToo},
		{name: "n3:/q", problem: "use the ID: " + interrupted.String()},
		{name: "n3:/x", problem: "that node has n3:/p, "},
		{name: "offline:", problem: "that node has " + pathless.String()},
		{name: "/p", problem: "name its node too: n3:/p"},
		{name: "n9:/p", problem: "no node of that name"},
	} {
		got, err := findOldDrive(drives, tc.name, tc.with)
		if got.ID != tc.want || err != nil && !strings.Contains(err.Error(), tc.problem) {
			t.Errorf("%s with %q is %s, %v; want %s, %q", tc.name, tc.with, got.ID, err, tc.want, tc.problem)
		}
	}
	if got := drives[0].nameAmong(drives); got != old.String() {
		t.Errorf("the replaced drive is listed as %s", got)
	}
}

func TestCommandsTakeNodeAndPath(t *testing.T) {
	for line, want := range map[string]int{
		"drive out node1:/mnt/b":                         0,
		"scrub run node1:/mnt/b":                         0,
		"drive out node2:/mnt/b":                         1,
		"drive add node1:/mnt/c --node node2":            2,
		"drive replace node1:/mnt/b --with node2:/mnt/b": 2,
	} {
		if status, stdout, stderr := partctl(t, newFakeCluster(), strings.Fields(line)...); status != want {
			t.Errorf("%s: status %d, want %d: %s%s", line, status, want, stdout, stderr)
		}
	}
}
