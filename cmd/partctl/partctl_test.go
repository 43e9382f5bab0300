package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

// fakeCluster is a cluster with one upload and one object.
type fakeCluster struct {
	paused            bool // the change of scheme
	testadmin.Cluster      // what no test asks for

	down    bool // there is no leader
	broken  bool // the object has a corrupt chunk
	alone   bool // there is one drive
	aborted []metadata.UploadRef
	members admin.MemberList
	changes []metadata.MembersChange
	stuck   bool // changes of membership are recorded and never followed
	drained bool // the only node has two stores that hold nothing
	upload  admin.UploadDetail
	policy  admin.RepairPolicy
	version admin.Upgrade

	decisions []admin.StoreDecision
}

func newFakeCluster() *fakeCluster {
	version := admin.Upgrade{Version: 1, Members: []admin.UpgradeMember{
		{NodeRef: admin.NodeRef{Name: "node4"}, Program: "v2", Knows: 2, Pledged: 1}, {NodeRef: admin.NodeRef{Name: "node5"}, Program: "v1", Knows: 1, Pledged: 1},
	}}
	version.Assess()
	return &fakeCluster{version: version, members: fakeMembers(), upload: admin.UploadDetail{
		Upload: admin.Upload{Bucket: "photos", Key: "a b", ID: layout.NewUploadID(), Created: time.Unix(1700000000, 0).UTC()},
		Size:   5 << 20,
		Parts: []admin.Part{{
			Number: 2, Size: 5 << 20, ETag: "5d41402abc4b2a76b9719d911017c592", Scheme: layout.Scheme{Data: 4, Parity: 2}, Group: 7,
		}},
	}}
}

func fakeMembers() admin.MemberList {
	l := admin.MemberList{Version: 7, Settled: true, Removed: []admin.NodeRef{{ID: layout.NewNodeID(), Name: "gone1"}}}
	for _, name := range []string{"node1", "node2", "node3", "twin", "twin"} {
		l.Members = append(l.Members, admin.Member{NodeRef: admin.NodeRef{ID: layout.NewNodeID(), Name: name}, Role: admin.RoleVoter, Wish: "none", Alive: true})
	}
	return l
}

func (f *fakeCluster) Members(context.Context) (admin.MemberList, error) {
	return f.members, f.registry()
}

// ChangeMembers accepts only the current version, and demotes node3 only with force.
func (f *fakeCluster) ChangeMembers(_ context.Context, c metadata.MembersChange) error {
	switch {
	case c.Version != f.members.Version:
		return metadata.ErrMembersChanged
	case c.Verb == metadata.MembersDemote && !c.Force && c.Node == f.members.Members[2].ID:
		return fmt.Errorf("%w: it would leave 1 of 3 voters", metadata.ErrMembersUnsafe)
	}
	f.changes = append(f.changes, c)
	f.members.Version++
	f.members.Settled = !f.stuck
	return f.registry()
}

func (f *fakeCluster) registry() error {
	if f.down {
		return metadata.ErrUnavailable
	}
	return nil
}

func (f *fakeCluster) FoundCluster(_ context.Context, dryRun bool) (admin.Founding, error) {
	if f.broken {
		return admin.Founding{}, fmt.Errorf("%w: node node2 belongs to a cluster", admin.ErrRefused)
	}
	found := admin.Founding{Nodes: []admin.NodeRef{{Name: "node1"}, {Name: "node2"}}, Before: "node node1 of a cluster was here before"}
	if !dryRun {
		found.Cluster = layout.ClusterID{0xcd}
	}
	return found, nil
}

func (f *fakeCluster) Invite(_ context.Context, lifetime time.Duration) (admin.Invitation, error) {
	if f.broken {
		return admin.Invitation{}, fmt.Errorf("%w: peer_tls is off", admin.ErrRefused)
	}
	return admin.Invitation{Address: "node1", Token: "jointoken", Until: time.Unix(1700000000, 0).Add(lifetime)}, nil
}

func (f *fakeCluster) Status(context.Context) (admin.Status, error) {
	s := admin.Status{
		Scheme: layout.Scheme{Data: 4, Parity: 2}, Node: f.members.Members[0].NodeRef, Term: 3,
		Voters: []admin.NodeRef{{Name: "node1"}, {Name: "node2"}},
		Digest: &admin.Digest{Index: 9, Sum: "0123456789abcdef0123", Equal: 2, Asked: 3},
		Nodes:  admin.NodeCounts{Total: 6, Up: 6},
		Stores: admin.StoreCounts{Total: 6, Up: 6, FreeBytes: 3 << 30, CapacityBytes: 6 << 30},
		Groups: admin.GroupCounts{Total: 60, Whole: 60}, Survives: "node", Tolerance: &admin.Tolerance{Drives: 2, Nodes: 1, DataDrives: 2},
	}
	if f.alone {
		s.Scheme, s.Voters, s.Survives, s.Groups.Empty = layout.Scheme{Data: 1, Parity: 1}, s.Voters[:1], "nothing", 60
	}
	if !f.down {
		s.Leader = &admin.NodeRef{Name: "node2"}
	}
	if f.broken {
		s.Nodes, s.Down = admin.NodeCounts{Total: 6, Up: 5, Down: 1}, []admin.NodeRef{{Name: "node3"}}
		s.Offline = []admin.OfflineNode{{NodeRef: s.Down[0], LastAddress: "10.0.0.3:7071", LastSeen: time.Unix(1700000000, 0), Drives: []admin.StoreRef{{Dir: "/mnt/d"}}}}
		s.Lost = []admin.LostStore{{Needed: true}}
		s.Groups = admin.GroupCounts{Total: 60, Degraded: 60, AtRisk: 60}
	}
	return s, nil
}

func (f *fakeCluster) Nodes(context.Context) ([]admin.Node, error) {
	applied := uint64(41)
	if f.drained {
		return []admin.Node{{ID: f.members.Members[0].ID, Name: "node1", Alive: true, Role: admin.RoleVoter, Stores: []admin.Store{
			{ID: layout.DriveID{0xfe}, State: admin.StoreUp, Duty: "draining"}, {ID: layout.DriveID{0xfe, 1}, State: admin.StoreUp, Duty: "draining"},
		}}}, nil
	}
	return []admin.Node{
		{ID: f.members.Members[0].ID, Name: "node1", Zone: "east", Alive: true, Role: admin.RoleVoter, AppliedIndex: &applied, Version: "v0.1.0",
			Stores: []admin.Store{{ID: layout.DriveID{0xfd}, State: admin.StoreDown, FreeBytes: -1, Duty: "dead", Leaving: 1}, {ID: layout.DriveID{0xfe}, State: admin.StoreUp, FreeBytes: 1 << 30, CapacityBytes: 2 << 30, Duty: "out", Slots: 57, Reason: "absent",
				Dir: "/mnt/b", Fault: "EIO on it", Scrub: &admin.Scrub{Began: time.Unix(1700000000, 0), Read: 1300, Total: 4100, Hurried: true, Damaged: 17}}},
			Refused:   []admin.RefusedDir{{Dir: "/mnt/c", Fault: "of another node"}},
			Heal:      &admin.Heal{Chunks: 77, Rebuilt: 13, AllRebuilt: 31, RebuildSeconds: 62, Narrow: 515, AllWidened: 616},
			Lifecycle: &admin.Lifecycle{Began: time.Unix(1700000000, 0), Bucket: "photos", Failed: 23, Expired: 19, Aborted: 29}},
		{ID: f.members.Members[1].ID, Name: "node2", Role: admin.RoleUnknown, LastAddress: "10.0.0.2:7071", LastSeen: time.Unix(1700000000, 0)},
	}, nil
}

func (f *fakeCluster) Uploads(_ context.Context, q admin.UploadQuery) (admin.UploadList, error) {
	if q.AfterKey != "" || q.Bucket == "music" {
		return admin.UploadList{}, f.registry()
	}
	listed := f.upload.Upload
	listed.Bytes = &f.upload.Size
	return admin.UploadList{Uploads: []admin.Upload{listed}, More: true}, f.registry()
}

func (f *fakeCluster) Buckets(context.Context) ([]admin.Bucket, error) {
	return []admin.Bucket{
		{Name: "music", Owner: "usr-2", Objects: 7, Bytes: 1 << 20, Created: time.Unix(1700000000, 0)},
		{Name: "photos", Owner: "usr-1", Objects: 3, Bytes: 5 << 30, Uploads: 1, Created: time.Unix(1700000000, 0)},
	}, f.registry()
}

func (f *fakeCluster) Upload(_ context.Context, ref metadata.UploadRef) (admin.UploadDetail, error) {
	if ref != (metadata.UploadRef{Bucket: "photos", Key: "a b", ID: f.upload.ID}) {
		return admin.UploadDetail{}, metadata.ErrUploadNotFound
	}
	return f.upload, f.registry()
}

func (f *fakeCluster) AbortUpload(_ context.Context, ref metadata.UploadRef) error {
	f.aborted = append(f.aborted, ref)
	return f.registry()
}

func (f *fakeCluster) InspectObject(_ context.Context, bucket, key string) (admin.ObjectReport, error) {
	r := admin.ObjectReport{Bucket: bucket, Key: key, Size: 5, Parts: []admin.PartReport{{
		Part: admin.Part{Number: 1, Size: 5, Scheme: layout.Scheme{Data: 1, Parity: 1}, Group: 9},
		Chunks: []admin.ChunkReport{
			{Index: 0, Slot: 3, Node: admin.NodeRef{Name: "node4"}, State: admin.ChunkOK},
			{Index: 1, Slot: 5, Node: admin.NodeRef{Name: "node6"}, State: admin.ChunkOK},
		},
	}}}
	if f.broken {
		r.Parts[0].Chunks[1].State, r.Parts[0].Chunks[1].Detail = admin.ChunkCorrupt, "block 0 fails its checksum"
	}
	return r, f.registry()
}

func (f *fakeCluster) DecideStore(_ context.Context, d admin.StoreDecision) (admin.StorePlan, error) {
	f.decisions = append(f.decisions, d)
	if d.DryRun {
		return admin.StorePlan{Slots: 4, Bytes: 3 << 30, Seconds: 90, Problem: "too few nodes"}, nil
	}
	if d.Duty == "draining" && !d.NoRoom {
		return admin.StorePlan{}, admin.ErrMargin
	}
	return admin.StorePlan{Slots: 4, Done: true}, nil
}

func (f *fakeCluster) JudgeStop(_ context.Context, nodes []layout.NodeID) (admin.StopVerdict, error) {
	if len(nodes) > 1 {
		return admin.StopVerdict{Margin: -1, Voters: 2, Majority: 3, Problems: []string{"the registry would lose its majority"}}, nil
	}
	return admin.StopVerdict{Margin: 1, Voters: 4, Majority: 3}, nil
}

// RunScrub knows the stores of node1, of which the second can be asked.
func (f *fakeCluster) RunScrub(_ context.Context, drive layout.DriveID) error {
	if drive != (layout.DriveID{0xfe}) {
		return fmt.Errorf("%w: store %s", admin.ErrUnavailable, drive)
	}
	return f.registry()
}

func (f *fakeCluster) Garbage(context.Context) (admin.GarbageStatus, error) {
	return admin.GarbageStatus{
		GraceSeconds: 600, Parts: 7, Waiting: admin.Amount{Chunks: 42, Bytes: 3 << 30}, Due: admin.Amount{Chunks: 6, Bytes: 1 << 20},
		Stores: []admin.GarbageShare{
			{Node: admin.NodeRef{Name: "node1"}, Freed: &admin.Amount{Chunks: 5, Bytes: 2 << 20}},
			{Node: admin.NodeRef{Name: "node2"}},
		},
	}, f.registry()
}

func (f *fakeCluster) SweepGarbage(context.Context) (admin.GarbageSwept, error) {
	s := admin.GarbageSwept{Freed: admin.Amount{Chunks: 6, Bytes: 1 << 20}, Parts: 1}
	if f.broken {
		s.Waiting, s.Refused, s.Unfinished = 3, 1, true
	}
	return s, f.registry()
}

func (f *fakeCluster) Events(_ context.Context, limit int) ([]admin.Event, error) {
	events := []admin.Event{
		{Sequence: 1, Kind: metadata.EventMember, Reason: "too old"},
		{
			Sequence: 2, Time: time.Unix(1700000000, 0), AgeSeconds: 90, Kind: metadata.EventDriveFenced,
			Node: &admin.NodeRef{Name: "node4"}, Store: &layout.DriveID{0xfe}, Reason: "sync failed",
		},
		{Sequence: 3, Kind: metadata.EventRepairChanged, Reason: "pause"},
	}
	return events[len(events)-min(limit, len(events)):], f.registry()
}

func (f *fakeCluster) Repair(context.Context) (admin.RepairPolicy, error) {
	return f.policy, f.registry()
}

func (f *fakeCluster) Scheme(context.Context) (admin.Scheme, error) {
	return admin.Scheme{Scheme: layout.Scheme{Data: 4, Parity: 2}, Paused: f.paused, Groups: []admin.SchemeGroups{
		{Scheme: layout.Scheme{Data: 4, Parity: 2}, Groups: 32, Survives: layout.LevelNode, Parts: 1234, Bytes: 5 << 30}, {Scheme: layout.Scheme{Data: 2, Parity: 1}, Groups: 64, Parts: 77},
	}}, f.registry()
}

// ChangeScheme reports that there is not enough free space for 8+3.
func (f *fakeCluster) ChangeScheme(_ context.Context, c admin.SchemeChange) (admin.SchemePlan, error) {
	p := admin.SchemePlan{From: layout.Scheme{Data: 2, Parity: 1}, To: c.To, Done: !c.DryRun, Parts: 77, Bytes: 25 << 40, Seconds: 61200, Survives: layout.LevelZone}
	if c.To.Data == 8 {
		if p.Problem = "no room"; !c.DryRun && !c.Force {
			return p, admin.ErrMargin
		}
	}
	return p, f.registry()
}

func (f *fakeCluster) PauseScheme(_ context.Context, pause bool) error {
	f.paused = pause
	return f.registry()
}

func (f *fakeCluster) Upgrade(context.Context) (admin.Upgrade, error) { return f.version, f.registry() }

func (f *fakeCluster) HoldUpgrade(_ context.Context, hold bool) error {
	for i := range f.version.Members {
		f.version.Members[i].Holds = hold
	}
	return f.registry()
}

func (f *fakeCluster) ChangeRepair(_ context.Context, verb metadata.RepairVerb, limit uint64) error {
	switch verb {
	case metadata.RepairThrottle:
		f.policy.BytesPerSecond = limit
	case metadata.RepairThrottleTotal:
		f.policy.TotalBytesPerSecond, f.policy.Nodes = limit, 5
	case metadata.RepairAtOnce:
		f.policy.ChunksAtOnce, f.policy.Nodes = limit, 5
	case metadata.RepairHurry, metadata.RepairYield:
		f.policy.Hurries = verb == metadata.RepairHurry
	default:
		f.policy.Paused = verb == metadata.RepairPause
	}
	return f.registry()
}

func (f *fakeCluster) RegistryCapacity(context.Context) (admin.RegistryCapacity, error) {
	return admin.RegistryCapacity{
		Node: admin.NodeRef{Name: "node1"}, Rows: metadata.RowCounts{Parts: 2_500_000}, MaxParts: 10_000_000, PercentFull: 25, RowsBytes: 1 << 30,
	}, f.registry()
}

// goldenBackup is a backup that package metadata made.
const goldenBackup = "../../metadata/internal/catalog/testdata/backup.golden"

func (f *fakeCluster) RegistryBackup(_ context.Context, w io.Writer) error {
	b, err := os.ReadFile(goldenBackup)
	if err != nil {
		return err
	}
	if f.broken {
		b[len(b)/2] ^= 1
	}
	if f.down {
		w.Write(b[:len(b)/2])
		return f.registry()
	}
	_, err = w.Write(b)
	return err
}

func (f *fakeCluster) Ready(context.Context) error { return f.registry() }

// partctl runs one command line against the cluster.
func partctl(t *testing.T, f testadmin.Cluster, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	listener := httptest.NewServer(testadmin.Handler(f, server.Config{Access: server.Access{Token: "sesame"}}))
	defer listener.Close()
	env := map[string]string{addressEnv: listener.URL, tokenEnv: "sesame"}
	var out, errs bytes.Buffer
	status = run(t.Context(), args, &out, &errs, func(name string) string { return env[name] })
	return status, out.String(), errs.String()
}

func TestExitStatusAndWhatIsShown(t *testing.T) {
	sound, broken, down, alone := newFakeCluster(), newFakeCluster(), newFakeCluster(), newFakeCluster()
	broken.broken, down.down, alone.alone = true, true, true
	id := sound.upload.ID.String()
	tests := []struct {
		name    string
		cluster *fakeCluster
		args    string
		want    int
		shows   []string
	}{
		{"status of a sound cluster", sound, "status", 0, []string{"ok", "node2, term 3", "node1 node2", "3.0 GiB of 6.0 GiB", "60 healthy", "none", "2 drives or 1 node.", "0123456789abcdef at index 9, identical on 2 of 3 nodes"}},
		{"status of one drive", alone, "status", 0, []string{"none. A drive failure will lose data.", "no_redundancy", "registry_one_drive"}},
		{"health of a sound cluster", sound, "health", 0, []string{"ok\nFault tolerance: 2 drives or 1 node."}},
		{"health of one drive", alone, "health", 0, []string{"no_redundancy (info)", "impact: a drive failure loses", "      partctl node invite\n"}},
		{"health of a degraded one", broken, "health", 3, []string{"degraded", "group_degraded (warning)", "down: node3", "node3 is down: last seen 2023-11-14T22:13:20Z, address 10.0.0.3:7071, drives /mnt/d", "fix: start the offline node", "partctl health --if-lost"}},
		{"health after a permanent loss", broken, "health --if-lost", 3, []string{"partctl doctor\n  last resort: Use this only if", "partctl drive replace "}},
		{"health for programs", broken, "health -o json", 3, []string{`"findings": [`, `"code": "group_degraded"`, `"severity": "warning"`}},
		{"wait for a sound cluster", sound, "wait", 0, []string{"The cluster is healthy."}},
		{"wait for a degraded one", broken, "wait --timeout 10ms", 3, []string{"is not healthy after 10ms", "Waiting for: group_degraded"}},
		{"wait without a leader", down, "wait --timeout 10ms -o json", 3, []string{`"reached": false`, "no_leader"}},
		{"wait until nothing moves", sound, "wait --for clean --timeout 10ms", 3, []string{"515 parts with a narrower scheme", "parts of scheme 2+1"}},
		{"wait for an upgrade", sound, "wait --for upgraded --timeout 10ms", 3, []string{"one release (node4: v2)", "one release (node5: v1)", "the upgrade to finish"}},
		{"wait for the moon", sound, "wait --for moon", 2, []string{"usage"}},
		{"watch at no interval", sound, "status --watch=0s", 2, []string{"usage"}},
		{"durability of one drive", alone, "durability", 0, []string{"its failure loses all data", "1+1"}},
		{"status of a degraded one", broken, "status", 3, []string{"degraded", "group_degraded: 60 groups with reduced redundancy; down: node3", "address 10.0.0.3:7071", "those in 60 of 60 groups"}},
		{"status without a leader", down, "status", 3, []string{"unavailable", "no_leader", "none known"}},
		{"nodes", sound, "node list", 0, []string{"node1", "east", "voter", "41", "v0.1.0", "unknown", "10.0.0.2:7071", "2023-11-14T22:13:20Z", "1.0 GiB", "/mnt/b", "EIO on it", "/mnt/c", "of another node"}},
		{"stores", sound, "drive list", 0, []string{layout.DriveID{0xfe}.String(), "out", "57", "absent"}},
		{"drain without margin", sound, "drive drain " + layout.DriveID{0xfe}.String(), 4, []string{"redundancy or free space"}},
		{"drain all the same", sound, "drive drain --override allow-data-loss " + layout.DriveID{0xfe}.String(), 0, []string{"4 slots"}},
		{"plan of a drain", sound, "drive drain --dry-run " + layout.DriveID{0xfe}.String(), 4, []string{"3.0 GiB", "1m30s", "too few nodes", "Nothing was done"}},
		{"drive in", sound, "drive in " + layout.DriveID{0xfe}.String(), 0, []string{"keeps 4 slots"}},
		{"unknown store", sound, "drive out fe", 1, []string{"not found"}},
		{"ok to stop", sound, "node ok-to-stop node1", 0, []string{"Safe to stop.", "while stopped: 1 drive.", "Voters left: 4 (3 needed)"}},
		{"not ok to stop", sound, "node ok-to-stop node1 node2", 4, []string{"lose its majority", "redundancy or free space"}},
		{"drain a node without margin", sound, "node drain node1", 4, []string{"redundancy or free space"}},
		{"plan of a node's drain", sound, "node drain --dry-run node1", 4, []string{"too few nodes", "Nothing was done"}},
		{"drain a node that holds nothing", sound, "node drain --wait 1m node2", 0, nil},
		{"drain a stranger", sound, "node drain node99", 1, []string{"not found"}},
		{"decommission a node that is needed", sound, "node decommission --yes node1", 4, []string{"58 slots"}},
		{"decommission without --yes", sound, "node decommission node2", 0, []string{"Would remove node2.", "Nothing was done"}},
		{"replace a node that runs", sound, "node replace node1 node3 --yes", 1, []string{"node1 is online"}},
		{"replace a node by a stranger", sound, "node replace node2 node9 --yes", 1, []string{`"node9" is not a member`}},
		{"replace a node without --yes", sound, "node replace node2 node3", 0, []string{"Would mark the drives of node node2 dead.", "Nothing was done"}},
		{"a replacement without a path", sound, "drive replace --with= " + layout.DriveID{0xfe}.String(), 2, []string{"--with"}},
		{"a drive for a stranger", sound, "drive add /mnt/b --node node99", 1, []string{"not found"}},
		{"maintenance without a duration", sound, "node maintenance node1", 2, []string{"--for 4h"}},
		{"maintenance that starts and ends", sound, "node maintenance node1 --for 1h --end", 2, []string{"either"}},
		{"maintenance of a stranger", sound, "node maintenance node99 --for 1h", 1, []string{"not found"}},
		{"remove a node that is needed", sound, "node ok-to-remove node1", 4, []string{"58 slots", "node drain node1"}},
		{"remove a member", sound, "node ok-to-remove node2", 4, []string{"node decommission node2"}},
		{"remove a node that never joined", sound, "node ok-to-remove node99", 0, []string{"no node node99", "Safe to remove."}},
		{"remove without a leader", down, "node ok-to-remove node99", 4, []string{"registry unavailable"}},
		{"stop nothing", sound, "node ok-to-stop", 2, []string{"NODE..."}},
		{"stop a stranger", sound, "node ok-to-stop node99", 1, []string{"not found"}},
		{"plan of a drain all the same", sound, "drive drain --dry-run --override allow-data-loss " + layout.DriveID{0xfe}.String(), 0, []string{"too few nodes", "Nothing was done"}},
		{"unknown override", sound, "drive replace --override all " + layout.DriveID{0xfe}.String(), 2, []string{"override"}},
		{"members", sound, "member list", 0, []string{"node3", "voter", "Removed:", "gone1", "Version 7, settled"}},
		{"members without a leader", down, "member list", 4, []string{"registry unavailable"}},
		{"promote a stranger", sound, "node promote node9", 1, []string{`"node9" is not a member`}},
		{"promote one of two of a name", sound, "node promote twin", 2, []string{"use the ID"}},
		{"demote too many", sound, "node demote node3", 4, []string{"it would leave 1 of 3 voters"}},
		{"decide on an old version", sound, "node promote node2 --version 3", 1, []string{"changed by another request"}},
		{"force has no place in promote", sound, "node promote node2 --force", 2, []string{"usage"}},
		{"force has no place in reset", sound, "member reset node2 --force", 2, []string{"usage"}},
		{"reset a stranger", sound, "member reset node9", 1, []string{`"node9" is not a member`}},
		{"promote one that was removed", sound, "node promote gone1", 1, []string{`"gone1" is not a member`}},
		{"replace without a node", sound, "node replace", 2, []string{"OLD NEW"}},
		{"look before making a cluster", sound, "cluster bootstrap", 0, []string{"was here before. Check that its drive is mounted.", "node1, node2", "Nothing was done"}},
		{"make a cluster", sound, "cluster bootstrap --yes", 0, []string{"Created cluster " + layout.ClusterID{0xcd}.String(), "node1, node2"}},
		{"invite a machine", sound, "node invite --for 2h", 0, []string{"partd join node1 --token jointoken\n", "expires at"}},
		{"invite a machine where nothing is secret", broken, "node invite", 1, []string{"peer_tls is off"}},
		{"make a cluster where there is one", broken, "cluster bootstrap --yes", 1, []string{"node2 belongs to a cluster"}},
		{"uploads", sound, "upload list", 0, []string{id, `'a b'`, "For the next page, add: --bucket photos"}},
		{"buckets", sound, "bucket list --owner usr-1", 0, []string{"photos", "usr-1", "5.0 GiB", "2023-11-14"}},
		{"the largest bucket", sound, "bucket list --sort bytes -o json", 0, []string{"[\n    {\n      \"name\": \"photos\"", `"uploads": 1`}},
		{"buckets in no order", sound, "bucket list --sort age", 2, []string{"usage"}},
		{"abort old uploads", sound, "upload abort --older-than 7d", 0, []string{"Would abort 1 uploads", "5.0 MiB", "Nothing was done"}},
		{"abort old uploads of another bucket", sound, "upload abort --older-than 12h --bucket music -o json", 0, []string{`"aborted": false`}},
		{"abort uploads of no age", sound, "upload abort --older-than old", 2, []string{"usage"}},
		{"abort one and the old ones", sound, "upload abort --older-than 7d photos k " + id, 2, []string{"usage"}},
		{"uploads without a leader", down, "upload list", 4, []string{"registry unavailable"}},
		{"unknown upload", sound, "upload show photos other " + id, 1, []string{"upload not found"}},
		{"object", sound, "object inspect photos k", 0, []string{"whole", "node4", "scheme 1+1", "group 9"}},
		{"damaged object", broken, "object inspect photos k", 3, []string{"degraded", "corrupt", "block 0 fails its checksum"}},
		{"object without a leader", down, "object inspect photos k", 4, []string{"registry unavailable"}},
		{"capacity", sound, "registry capacity", 0, []string{"25.0%: 2500000 parts of 10000000", "1.0 GiB", "node1"}},
		{"capacity without a leader", down, "registry capacity", 4, []string{"registry unavailable"}},
		{"repair", sound, "repair status", 0, []string{"NOT HEALED", "NARROW", "LIMITED BY", "node1", "77", "13", "31", "515", "616", "?"}},
		{"pause", sound, "repair pause", 0, []string{"paused on all nodes"}},
		{"throttle", sound, "repair throttle 20MiB/s", 0, []string{"20.0 MiB/s per node"}},
		{"repair, paused", sound, "repair status", 0, []string{"Healing is paused", "node1"}},
		{"resume", sound, "repair resume", 0, []string{"has resumed"}},
		{"repair, throttled", sound, "repair status", 0, []string{"limit: 20.0 MiB/s per node", "node1"}},
		{"repair, in JSON", sound, "repair status -o json", 0, []string{`"bytes_per_second": 20971520`, `"paused": false`}},
		{"throttle all", sound, "repair throttle --total 100MiB/s", 0, []string{"100.0 MiB/s for the whole cluster"}},
		{"repair, all throttled", sound, "repair status", 0, []string{"limit: 20.0 MiB/s per node", "Cluster bandwidth limit: 100.0 MiB/s", "20.0 MiB/s for each of 5"}},
		{"scheme", sound, "scheme", 0, []string{"uses scheme 4+2", "2+1", "1234", "5.0 GiB", "node"}},
		{"scheme, what if", sound, "scheme set 4+2 --dry-run", 0, []string{"From 2+1 to 4+2: 77 parts", "25.0 TiB", "17h0m0s", "After the change: zone failure", "Nothing was done"}},
		{"scheme, set", sound, "scheme set 4+2 -o json", 0, []string{`"done": true`, `"to": "4+2"`}},
		{"scheme without room, what if", sound, "scheme set 8+3 --dry-run", 4, []string{"Problem: no room"}},
		{"scheme without room", sound, "scheme set 8+3", 4, []string{"redundancy or free space"}},
		{"scheme without room, forced", sound, "scheme set 8+3 --force", 0, []string{"Problem: no room"}},
		{"scheme that is none", sound, "scheme set 4", 2, []string{"usage"}},
		{"scheme, pause", sound, "scheme pause", 0, []string{"Re-encoding is paused"}},
		{"scheme, paused", sound, "scheme", 0, []string{"partctl scheme resume"}},
		{"scheme, resume", sound, "scheme resume", 0, []string{"Re-encoding has resumed"}},
		{"upgrade", sound, "upgrade status", 0, []string{"has version 1", "Version 2 is waiting: node5 runs an older release", "MINIMUM", "node4"}},
		{"hold", sound, "upgrade --hold", 0, []string{"keeps its version"}},
		{"upgrade, held", sound, "upgrade status -o json", 0, []string{`"waits": "node5 runs an older`, `"holds": true`, `"knows": 1`}},
		{"let go", sound, "upgrade --release", 0, []string{"next version once"}},
		{"hold and let go", sound, "upgrade --hold --release", 2, []string{"release"}},
		{"upgrade without a leader", down, "upgrade status", 4, nil},
		{"throttle all no more", sound, "repair throttle 0 --total", 0, []string{"limit is removed"}},
		{"throttle no more", sound, "repair throttle 0", 0, []string{"uses its heal_bandwidth setting"}},
		{"throttle to a number of no unit", sound, "repair throttle 10", 2, []string{"usage", "64KiB/s"}},
		{"hurry", sound, "repair full-speed", 0, []string{"run at full speed"}},
		{"repair, in a hurry", sound, "repair status", 0, []string{"run at full speed"}},
		{"yield", sound, "repair low-priority", 0, []string{"re-encoding run at low priority"}},
		{"repair, yielding", sound, "repair status -o json", 0, []string{`"hurries": false`}},
		{"make some at once", sound, "repair throttle --at-once 12", 0, []string{"at most 12 chunks at a time"}},
		{"repair, bounded", sound, "repair status", 0, []string{"limit: 12 chunks (2 for each of 5 nodes)"}},
		{"make as many as there are", sound, "repair throttle --at-once 0", 0, []string{"limit is removed"}},
		{"two bounds at a time", sound, "repair throttle 20MiB/s --at-once 12", 2, []string{"usage"}},
		{"throttle too much", sound, "repair throttle 99999999GiB", 2, []string{"usage"}},
		{"throttle to words", sound, "repair throttle slow", 2, []string{"usage"}},
		{"pause without a leader", down, "repair pause", 4, []string{"registry unavailable"}},
		{"events", sound, "events", 0, []string{"too old", "store-fenced", "node4", "1m30s", "2023-11-14T22:13:20Z", "repair-changed", `'sync failed'`}},
		{"last event", sound, "events --limit 1 -o json", 0, []string{`"kind": "repair-changed"`, `"store": null`}},
		{"events since a time", sound, "events --since 2023-11-14T22:13:20Z --limit 1", 0, []string{"store-fenced"}},
		{"events since a date", sound, "events --since 2023-11-15 -o json", 0, []string{`"events": []`}},
		{"events since a negative time", sound, "events --since -1h", 2, []string{"invalid --since"}},
		{"events since a word", sound, "events --since yesterday", 2, []string{"invalid --since"}},
		{"too many events", sound, "events --limit 1001", 2, []string{"usage"}},
		{"durability", sound, "durability", 0, []string{"4+2", "1+2", "60 placement groups", "12m34s", "measured", "ANNUAL LOSS PROBABILITY"}},
		{"what if", sound, "durability --scheme 8+3 --groups 7 --heal-time 48h --zones 3 --zone-failures 0.01 -o json", 0, []string{`"8+3"`, `"groups": 7`, `"heal_seconds": 172800`, `"zones": 3`}},
		{"what if a drive cannot heal", sound, "durability --heal-time -1s", 2, []string{"usage"}},
		{"what if there were no scheme", sound, "durability --scheme 4", 2, []string{"usage"}},
		{"simulation", down, "sim --nodes 12 --zones 3 --drives 2 --groups 100 --rack 2 --seed 7 --stored 1TiB --bandwidth 100MiB/s", 0, []string{"Seed 7", "24 drives", "100 groups 4+2", "+1 %", "GROUPS LOST", "zone", "rack", "1.0 TiB", "100.0 MiB"}},
		{"simulation in JSON", down, "sim --nodes 12 --zones 3 --drives 2 --groups 100 --scheme 3+1 -o json", 0, []string{`"seed"`, `"3+1"`, `"at_risk"`, `"share_slots"`}},
		{"simulation of growth", down, "sim --grow-to 30 --drives 1 --seed 7", 0, []string{"1 to 30 drives", "1+1", "4+2", "128", "Bytes moved / necessary"}},
		{"simulation of growth in JSON", down, "sim --grow-to 30 -o json", 0, []string{`"steps"`, `"necessary_bytes"`}},
		{"simulation of growth with groups", down, "sim --grow-to 30 --groups 5", 2, []string{"--groups cannot be used"}},
		{"simulation of no growth", down, "sim --grow-to 0", 2, []string{"expected 7 to 10000"}},
		{"simulation of words", down, "sim --stored much", 2, []string{"much"}},
		{"simulation of nothing", down, "sim --nodes 0", 2, []string{"usage"}},
		{"scrub", sound, "scrub status", 0, []string{"2023-11-14T22:13:20Z", "1300 of 4100 (run)", "never", "17", "?"}},
		{"run a scrub", sound, "scrub run", 0, []string{"node1", layout.DriveID{0xfe}.String(), "started"}},
		{"run a scrub of a dead store", sound, "scrub run " + layout.DriveID{0xfe}.String() + " " + layout.DriveID{0xfd}.String(), 4, []string{"started", "1 of 2 drives"}},
		{"run a scrub without a leader", down, "scrub run", 4, []string{"registry unavailable"}},
		{"run a scrub of no store", sound, "scrub run fe", 1, []string{`drive "fe"`}},
		{"lifecycle", sound, "lifecycle status", 0, []string{"FAILED BUCKETS", "2023-11-14T22:13:20Z", "photos", "never", "23", "19", "29", "?"}},
		{"garbage", sound, "gc status", 0, []string{
			"3.0 GiB in 42 chunks in 7 parts", "1.0 MiB in 6 chunks", "10m", "node1", "2.0 MiB in 5 chunks", "?",
		}},
		{"free garbage", sound, "gc run", 0, []string{"Freed 1.0 MiB in 6 chunks from 1 parts"}},
		{"free some garbage", broken, "gc run", 0, []string{"3 parts still have a chunk", "1 queued entries", "The leader continues"}},
		{"would free garbage", sound, "gc run --dry-run", 0, []string{"Would free up to 1.0 MiB in 6 chunks. Nothing was done"}},
		{"free garbage without a leader", down, "gc run", 4, []string{"registry unavailable"}},
		{"sound backup", sound, "registry verify " + goldenBackup, 0, []string{"log entry", "parts", "11"}},
		{"no backup", sound, "registry verify partctl_test.go", 1, []string{"not a registry backup"}},
		{"absent backup", sound, "registry verify no-such-file", 1, []string{"no-such-file"}},
		{"unknown command", sound, "pail list", 2, []string{"usage", `partctl has no command "pail"`}},
		{"unknown command of a group", sound, "node lst", 2, []string{`partctl node has no command "lst"`, "partctl node --help"}},
		{"unknown flag", sound, "status --fast", 2, []string{"usage"}},
		{"missing argument", sound, "object inspect photos", 2, []string{"BUCKET KEY"}},
		{"malformed upload ID", sound, "upload show photos k 12", 2, []string{"malformed"}},
		{"unknown output", sound, "status -o xml", 2, []string{"xml"}},
		{"limit out of range", sound, "upload list --limit 0", 2, []string{"limit"}},
		{"address without scheme", sound, "status --admin localhost:7073", 2, []string{"http://HOST:PORT"}},
		{"nobody there", sound, "status --admin http://127.0.0.1:1", 4, []string{"unavailable"}},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			got, stdout, stderr := partctl(t, tc.cluster, strings.Fields(tc.args)...)
			if got != tc.want {
				t.Errorf("partctl %s = %d, want %d\n%s%s", tc.args, got, tc.want, stdout, stderr)
			}
			for _, s := range tc.shows {
				if !strings.Contains(stdout+stderr, s) {
					t.Errorf("partctl %s does not show %q:\n%s%s", tc.args, s, stdout, stderr)
				}
			}
		})
	}
}

// A node of two stores is decided about at once: programs get one document.
func TestANodeOfTwoStoresIsOneDocument(t *testing.T) {
	for _, tc := range []struct {
		args string
		want int
		into any
	}{
		{"node drain --dry-run node1", 4, &[]drivePlan{{}, {}}},
		{"node decommission --yes node1", 0, &admin.MemberList{}},
	} {
		f := newFakeCluster()
		f.drained = true
		status, stdout, stderr := partctl(t, f, append(strings.Fields(tc.args), "-o", "json")...)
		if err := json.Unmarshal([]byte(stdout), tc.into); status != tc.want || err != nil {
			t.Errorf("partctl %s = %d, want %d; not one document: %v\n%s%s", tc.args, status, tc.want, err, stdout, stderr)
		}
		if plans, ok := tc.into.(*[]drivePlan); ok && (len(*plans) != 2 || (*plans)[1].Drive != layout.DriveID{0xfe, 1}) {
			t.Errorf("partctl %s shows %+v", tc.args, *plans)
		}
		if dead := len(f.decisions) == 2 && f.decisions[0].Duty == "dead"; tc.want == 0 && !dead {
			t.Errorf("partctl %s decided %+v, want that both stores are dead", tc.args, f.decisions)
		}
	}
}

func TestJSONIsTheAnswerOfTheAPI(t *testing.T) {
	f := newFakeCluster()
	_, stdout, _ := partctl(t, f, "upload", "show", "photos", "a b", f.upload.ID.String(), "-o", "json")
	var d admin.UploadDetail
	if err := json.Unmarshal([]byte(stdout), &d); err != nil {
		t.Fatalf("output is no JSON: %v\n%s", err, stdout)
	}
	if d.Upload != f.upload.Upload || d.Size != f.upload.Size || len(d.Parts) != 1 || d.Parts[0] != f.upload.Parts[0] {
		t.Errorf("upload show -o json = %+v, want %+v", d, f.upload)
	}
}

func TestErrorsAreJSONToo(t *testing.T) {
	f := newFakeCluster()
	tests := []struct{ args, code string }{
		{"upload show photos other " + f.upload.ID.String() + " -o json", "upload_not_found"},
		{"status -o json --admin http://127.0.0.1:1", "unavailable"},
		{"object inspect -o json photos", "usage"},
	}
	for _, tc := range tests {
		_, stdout, stderr := partctl(t, f, strings.Fields(tc.args)...)
		var e struct{ Code, Message string }
		if err := json.Unmarshal([]byte(stderr), &e); err != nil || e.Code != tc.code || e.Message == "" || stdout != "" {
			t.Errorf("partctl %s prints %q and error %q, want only an error with code %s", tc.args, stdout, stderr, tc.code)
		}
	}
}

func TestAbortNeedsYes(t *testing.T) {
	f := newFakeCluster()
	args := []string{"upload", "abort", "photos", "a b", f.upload.ID.String()}
	status, stdout, _ := partctl(t, f, args...)
	if status != 0 || len(f.aborted) != 0 || !strings.Contains(stdout, "Nothing was done") {
		t.Errorf("abort without --yes = %d, aborted %v, shows %q", status, f.aborted, stdout)
	}
	status, stdout, _ = partctl(t, f, append(args, "--yes")...)
	if status != 0 || len(f.aborted) != 1 || !strings.Contains(stdout, "Aborted") {
		t.Errorf("abort with --yes = %d, aborted %v, shows %q", status, f.aborted, stdout)
	}
}

// The stores of a node are given up together, and what is dead does not drain.
func TestANodesStoresDrainTogether(t *testing.T) {
	f := newFakeCluster()
	partctl(t, f, "node", "drain", "node1")
	if len(f.decisions) != 1 || f.decisions[0].Store != (layout.DriveID{0xfe}) || !slices.Equal(f.decisions[0].Besides, []layout.DriveID{{0xfd}, {0xfe}}) {
		t.Errorf("node drain decided %+v", f.decisions)
	}
}

func TestMemberCommandsDecide(t *testing.T) {
	tests := []struct {
		args     string
		verb     metadata.MembersVerb
		node, by int // index of the member; by -1: none
		force    bool
	}{
		{"node promote node2", metadata.MembersPromote, 1, -1, false},
		{"node demote node3 --force", metadata.MembersDemote, 2, -1, true},
		{"member remove node2 --yes", metadata.MembersRemove, 1, -1, false},
		{"member remove node1 --yes --force", metadata.MembersRemove, 0, -1, true},
		{"node replace node2 node3 --yes --version 7", metadata.MembersReplace, 1, 2, false},
		{"member reset node2", metadata.MembersReset, 1, -1, false},
	}
	for _, tc := range tests {
		t.Run(tc.args, func(t *testing.T) {
			f := newFakeCluster()
			want := metadata.MembersChange{Verb: tc.verb, Node: f.members.Members[tc.node].ID, Version: 7, Force: tc.force}
			if tc.by >= 0 {
				want.By = f.members.Members[tc.by].ID
			}
			status, stdout, stderr := partctl(t, f, strings.Fields(tc.args)...)
			if status != 0 || len(f.changes) != 1 || f.changes[0] != want {
				t.Errorf("partctl %s = %d, decided %+v, want %+v\n%s%s", tc.args, status, f.changes, want, stdout, stderr)
			}
			if !strings.Contains(stdout, "Version 8, settled") {
				t.Errorf("partctl %s does not show the members afterwards:\n%s", tc.args, stdout)
			}
		})
	}
	f := newFakeCluster()
	if status, _, stderr := partctl(t, f, "member", "reset", "gone1"); status != 0 || len(f.changes) != 1 || f.changes[0].Node != f.members.Removed[0].ID {
		t.Errorf("reset of a removed node = %d, decided %+v\n%s", status, f.changes, stderr)
	}
	f = newFakeCluster()
	if status, _, stderr := partctl(t, f, "node", "decommission", "node2", "--yes"); status != 0 || len(f.changes) != 2 ||
		f.changes[0].Verb != metadata.MembersDemote || f.changes[1].Verb != metadata.MembersRemove || f.changes[1].Node != f.members.Members[1].ID {
		t.Errorf("decommission = %d, decided %+v\n%s", status, f.changes, stderr)
	}
	f = newFakeCluster()
	if status, stdout, _ := partctl(t, f, "member", "remove", "node2"); status != 0 || len(f.changes) != 0 || !strings.Contains(stdout, "Nothing was done") {
		t.Errorf("remove without --yes = %d, decided %v, shows %q", status, f.changes, stdout)
	}
	f.stuck = true
	if status, stdout, _ := partctl(t, f, "node", "promote", "node2", "--wait", "10ms"); status != 3 || !strings.Contains(stdout, "in progress") {
		t.Errorf("promote that is not followed = %d, want 3; shows %q", status, stdout)
	}
}

func TestTokenComesFromItsFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	for _, tc := range []struct {
		token string
		want  int
	}{{"sesame\n", 0}, {"wrong\n", 4}} {
		if err := os.WriteFile(path, []byte(tc.token), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, _, stderr := partctl(t, newFakeCluster(), "status", "--token-file", path); got != tc.want {
			t.Errorf("status with token %q = %d (%s), want %d", tc.token, got, stderr, tc.want)
		}
		listener := httptest.NewServer(testadmin.Handler(newFakeCluster(), server.Config{Access: server.Access{Token: "sesame"}}))
		t.Cleanup(listener.Close)
		env := map[string]string{addressEnv: listener.URL, tokenFileEnv: path}
		if got := run(t.Context(), []string{"status"}, io.Discard, io.Discard, func(name string) string { return env[name] }); got != tc.want {
			t.Errorf("status with token %q in %s = %d, want %d", tc.token, tokenFileEnv, got, tc.want)
		}
	}
}

// A file has the name it was asked for only if it is a whole and sound backup.
func TestBackupIsAFileOnlyIfItIsWhole(t *testing.T) {
	sound, broken, down := newFakeCluster(), newFakeCluster(), newFakeCluster()
	broken.broken, down.down = true, true
	tests := []struct {
		name    string
		cluster *fakeCluster
		want    int
		code    string
	}{
		{"sound", sound, 0, ""},
		{"damaged on the way", broken, 1, "damaged"},
		{"cut off", down, 4, "unavailable"},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "backup")
			status, stdout, stderr := partctl(t, tc.cluster, "registry", "backup", path, "-o", "json")
			if status != tc.want || !strings.Contains(stderr, tc.code) {
				t.Fatalf("backup = %d, want %d with %q\n%s%s", status, tc.want, tc.code, stdout, stderr)
			}
			names, err := os.ReadDir(filepath.Dir(path))
			if err != nil || tc.want != 0 && len(names) != 0 || tc.want == 0 && len(names) != 1 {
				t.Fatalf("left in the directory: %v, %v", names, err)
			}
			if tc.want != 0 {
				return
			}
			var report backupReport
			if err := json.Unmarshal([]byte(stdout), &report); err != nil || report.Rows.Parts != 11 || report.Problems == nil {
				t.Errorf("report = %+v, %v", report, err)
			}
			if got, _, stderr := partctl(t, tc.cluster, "registry", "verify", path); got != 0 {
				t.Errorf("verify = %d: %s", got, stderr)
			}
			again := filepath.Join(t.TempDir(), "piped")
			if got, piped, stderr := partctl(t, tc.cluster, "registry", "backup", "-"); got != 0 || !strings.Contains(stderr, "log entry") {
				t.Errorf("backup to standard output = %d: %s", got, stderr)
			} else if err := os.WriteFile(again, []byte(piped), 0o600); err != nil {
				t.Error(err)
			} else if got, _, stderr := partctl(t, tc.cluster, "registry", "verify", again); got != 0 {
				t.Errorf("verify what was piped = %d: %s", got, stderr)
			}
			if got, _, _ := partctl(t, tc.cluster, "registry", "backup", path); got != 2 {
				t.Errorf("backup over an existing file = %d, want 2", got)
			}
		})
	}
}

func TestSize(t *testing.T) {
	for n, want := range map[int64]string{-1: "?", 0: "0 B", 1023: "1023 B", 1024: "1.0 KiB", 5 << 20: "5.0 MiB", 3 << 50: "3.0 PiB"} {
		if got := size(n); got != want {
			t.Errorf("size(%d) = %q, want %q", n, got, want)
		}
	}
}
