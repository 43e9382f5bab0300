package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// clusterOn returns the status of nodes with one drive of 100 bytes each, of which 40 are free. Each is
// described as "HOST/DISK/FILESYSTEM", or as "" if it reports nothing.
func clusterOn(scheme layout.Scheme, voters int, where ...string) admin.Status {
	g := layout.Group{Purpose: layout.Purpose{Scheme: scheme}}
	v := &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{}}
	s := admin.Status{Survives: "node", Leader: &admin.NodeRef{}, Nodes: admin.NodeCounts{Total: len(where), Up: len(where)}}
	var nodes []admin.Node
	for i, fs := range where {
		n := admin.Node{ID: layout.NodeID{byte(i + 1)}, Name: fmt.Sprint("n", i+1), Alive: true}
		if parts := strings.Split(fs, "/"); fs != "" {
			n.Host, n.DataVolume = parts[0], admin.DriveVolume{FileSystem: fs, Space: fs, Disk: parts[0] + "/" + parts[1]}
		}
		drive := admin.Store{ID: layout.DriveID{byte(i + 1)}, Dir: "/data", State: admin.StoreUp, Duty: "in", CapacityBytes: 100, FreeBytes: 40, Volume: n.DataVolume}
		n.Stores = []admin.Store{drive}
		v.Drives[drive.ID] = layout.DriveStatus{Node: n.ID, Alive: true, Writable: true}
		if nodes, g.Slots = append(nodes, n), append(g.Slots, drive.ID); i < voters {
			s.Voters = append(s.Voters, n.Ref())
		}
	}
	v.Groups = []layout.Group{g}
	s.Groups = admin.CountGroups(v)
	s.Stores.CountSpaceOnce(nodes)
	CountToleranceOn(&s, v, nodes)
	Assess(&s)
	return s
}

func TestSharedHardwareCountsOnce(t *testing.T) {
	const separate = " With separate disks, it would be "
	for _, tc := range []struct {
		name                          string
		voters                        int
		where                         string
		spaces                        int64
		survives, tolerance, findings string
	}{
		{"clones", 5, "a/1/1 b/1/1 c/1/1 d/1/1 e/1/1 f/1/1", 6, "node", "2 drives or 2 nodes.", ""},
		{"nodes of 0.4", 5, "a/1/1 b/1/1    ", 6, "node", "2 drives or 2 nodes.", ""},
		{"containers", 5, "a/1/1 a/1/1 a/1/1 a/1/1 a/1/1 a/1/1", 1, "nothing", "2 nodes, but not the disk that they share.",
			"6 drives are on one file system: n1:/data, n2:/data, n3:/data, n4:/data, n5:/data, n6:/data|6 nodes run on one host: n1 n2 n3 n4 n5 n6"},
		{"containers with their own disks", 5, "a/1/1 a/2/1 a/3/1 a/4/1 a/5/1 a/6/1", 6, "node", "2 drives or 2 nodes. Some nodes share a host, and the loss of that host can lose data.",
			"6 nodes run on one host: n1 n2 n3 n4 n5 n6"},
		{"two partitions", 5, "a/1/1 b/1/1 c/1/1 d/1/1 e/1/1 e/1/2", 6, "node", "1 drive or 2 nodes. Some nodes share a host, so only 1 host can fail." + separate + "2 drives or 2 nodes.",
			"2 drives are on one disk: n5:/data, n6:/data|2 nodes run on one host: n5 n6"},
		{"two of three voters", 3, "a/1/1 a/1/1 c/1/1 d/1/1 e/1/1 f/1/1", 5, "node",
			"1 node, but not a disk that several nodes share. The registry is the limit; the chunks alone tolerate 1 drive failure.",
			"2 drives are on one file system: n1:/data, n2:/data|2 nodes run on one host: n1 n2"},
	} {
		s := clusterOn(layout.Scheme{Data: 4, Parity: 2}, tc.voters, strings.Split(tc.where, " ")...)
		var found []string
		for _, r := range s.Reasons {
			found = append(found, r.Message)
		}
		if s.Health != admin.HealthOK || s.Survives != tc.survives || FaultTolerance(&s) != tc.tolerance || strings.Join(found, "|") != tc.findings {
			t.Errorf("%s: %s, survives %s, tolerates %q, findings %q", tc.name, s.Health, s.Survives, FaultTolerance(&s), found)
		}
		if s.Stores.CapacityBytes != 100*tc.spaces || s.Stores.FreeBytes != 40*tc.spaces {
			t.Errorf("%s: %d of %d bytes are free", tc.name, s.Stores.FreeBytes, s.Stores.CapacityBytes)
		}
	}
}

func TestAMirrorOnAnotherPartitionDoesNotCount(t *testing.T) {
	for dataDisk, want := range map[string]int{"ssd": 1, "sda": 0} {
		n := admin.Node{ID: layout.NodeID{1}, Mirror: "/mnt/a/mirror", DataVolume: admin.DriveVolume{Disk: dataDisk}, Stores: []admin.Store{
			{ID: layout.DriveID{1}, Dir: "/mnt/a/", Volume: admin.DriveVolume{Disk: "sda"}}, {ID: layout.DriveID{2}, Dir: "/mnt/b", Volume: admin.DriveVolume{Disk: "sdb"}},
		}}
		v := &layout.View{
			Groups: []layout.Group{{Slots: []layout.DriveID{{1}, {2}}, Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 1, Parity: 1}}}},
			Drives: map[layout.DriveID]layout.DriveStatus{{1}: {Node: n.ID, Alive: true}, {2}: {Node: n.ID, Alive: true}},
		}
		s := admin.Status{Survives: "drive", Voters: []admin.NodeRef{n.Ref()}, Mirror: n.Mirror}
		if CountToleranceOn(&s, v, []admin.Node{n}); s.Tolerance.Drives != want || s.Tolerance.DataDrives != 1 {
			t.Errorf("data directory on %s: %+v", dataDisk, s.Tolerance)
		}
	}
}
