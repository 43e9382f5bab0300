package cluster

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// volumes is a cluster whose nodes lose and regain their data directories. Node `via` leads at first, and keeps its own.
type volumes struct {
	*testcluster.Cluster
	t       *testing.T
	via     int
	objects map[string][]byte
}

func startVolumes(t *testing.T, nodes int, scheme layout.Scheme) *volumes {
	c := startNodes(t, nodes, scheme, func(cfg *node.Config) {
		cfg.OutGrace, cfg.HealInterval, cfg.GCGrace = testcluster.ShortGrace, 300*time.Millisecond, 100*time.Millisecond
		cfg.MinIOAdminAPI = true
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	v := &volumes{Cluster: c, t: t, objects: map[string][]byte{}}
	s := c.AwaitStatus(1, "there is a leader", func(s admin.Status) bool { return s.Leader != nil })
	v.via = testcluster.Number(&node.Config{Name: s.Leader.Name})
	v.write("before")
	return v
}

func (v *volumes) write(key string) {
	v.objects[key] = uploadWhole(v.t, v.Cluster, []int{v.via}, key, uint64(len(v.objects)), 300_000)
}

// swap restarts node i with the data directory that an earlier swap took from `back`, or with an empty one. It returns the
// identity that the node had.
func (v *volumes) swap(i int, back *admin.Node) admin.Node {
	old := nodeNamed(v.Cluster, v.via, i)
	v.Must(v.Stop(i))
	v.Must(os.Rename(v.Dir(i), v.Dir(i)+old.ID.String()))
	if back != nil {
		v.Must(os.Rename(v.Dir(i)+back.ID.String(), v.Dir(i)))
	}
	v.Must(v.Start(i))
	return old
}

// awaitRetired waits for a healthy cluster with one member for each machine.
func (v *volumes) awaitRetired(former ...admin.Node) {
	v.t.Helper()
	v.Await("the former identities are retired", func() error {
		l, err := v.Admin(v.via).Members(v.t.Context())
		remains := slices.ContainsFunc(former, func(n admin.Node) bool { return !slices.Contains(l.Removed, n.Ref()) })
		if err == nil && (remains || !l.Settled || len(l.Members) != v.Nodes) {
			return fmt.Errorf("members %+v", l)
		}
		return err
	})
	v.AwaitStatus(v.via, "health is ok", func(s admin.Status) bool { return s.Health == admin.HealthOK })
	v.checkScreens()
	all, err := v.Admin(v.via).AllNodes(v.t.Context())
	v.Must(err)
	for _, n := range all.Nodes {
		if !n.Alive && n.Stores[0].Duty != "out" {
			v.t.Errorf("the drive of a former identity is %s", n.Stores[0].Duty)
		}
	}
	checkAll(v.t, v.Cluster, testrand.New(v.t), v.via, v.objects)
}

func (v *volumes) checkScreens() {
	v.t.Helper()
	ctx, client := v.t.Context(), v.Admin(v.via)
	v.Await("the overview shows each machine once, and as up", func() error { // it is cached
		o, err := client.Overview(ctx)
		if err == nil && (len(o.Nodes) != v.Nodes || o.Status.Nodes != admin.NodeCounts{Total: v.Nodes, Up: v.Nodes}) {
			return fmt.Errorf("%+v, %+v", o.Nodes, o.Status.Nodes)
		}
		return err
	})
	list, err := client.Nodes(ctx)
	v.Must(err)
	upgrade, err := client.Upgrade(ctx)
	v.Must(err)
	if servers := v.minioServers(); len(list.Nodes) != v.Nodes || len(upgrade.Members) != v.Nodes || servers != v.Nodes {
		v.t.Errorf("nodes: %d listed, %d in the upgrade, %d for MinIO", len(list.Nodes), len(upgrade.Members), servers)
	}
}

func (v *volumes) minioServers() int {
	s3 := v.S3(v.via)
	r, err := http.NewRequestWithContext(v.t.Context(), http.MethodGet, s3.URL+"/minio/admin/v3/info", nil)
	v.Must(err)
	s3.Key.Region = "us-east-1"
	s3.Key.Sign(r, fmt.Sprintf("%x", sha256.Sum256(nil)), time.Now())
	resp, err := http.DefaultClient.Do(r)
	v.Must(err)
	defer resp.Body.Close()
	var info struct{ Servers []struct{} }
	v.Must(json.NewDecoder(resp.Body).Decode(&info))
	return len(info.Servers)
}

func TestFormerIdentitiesAreRetired(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	for nodes, scheme := range map[int]layout.Scheme{2: {Data: 1, Parity: 1}, 4: {Data: 2, Parity: 2}, 6: {Data: 4, Parity: 2}} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			v := startVolumes(t, nodes, scheme)
			lost := others(nodes, v.via)
			former := []admin.Node{v.swap(lost[0], nil)}
			if nodes == 6 {
				former = append(former, v.swap(lost[1], nil))
			}
			v.awaitRetired(former...)
			v.awaitRetired(v.swap(lost[0], nil))
		})
	}
}

func TestAnUnmountedDriveReturnsBeforeRetirement(t *testing.T) {
	testtier.Slow(t)
	v := startVolumes(t, 3, smallScheme)
	i := others(3, v.via)[0]
	id := nodeNamed(v.Cluster, v.via, i).ID
	_, err := announce(v.Cluster, v.via, admin.MaintenanceRequest{Node: id, For: time.Hour, AllowDowntime: true})
	v.Must(err) // the maintenance holds back the rebuild
	old := v.swap(i, nil)
	s := v.AwaitStatus(v.via, "the node has a new identity", func(s admin.Status) bool { return slices.Contains(s.Former, old.Ref()) })
	if s.Health != admin.HealthDegraded || s.Tolerance.Nodes != 0 || strings.Contains(fmt.Sprint(s.Causes), old.Name+" is down") {
		t.Errorf("status %+v", s)
	}
	v.checkScreens()
	verdict, err := v.Admin(v.via).JudgeStop(t.Context(), []layout.NodeID{s.Node.ID})
	if err != nil || len(verdict.Problems) == 0 || verdict.Voters != 1 {
		t.Errorf("stopping a second voter: %+v, %v", verdict, err)
	}
	v.awaitRetired(v.swap(i, &old))
}

func TestAnUnmountedDriveReturnsAfterRetirement(t *testing.T) {
	testtier.Slow(t)
	v := startVolumes(t, 3, smallScheme)
	i := others(3, v.via)[0]
	old := v.swap(i, nil)
	v.awaitRetired(old)
	v.write("between")
	next := v.swap(i, &old)
	v.AwaitStatus(v.via, "health says how to go on", func(s admin.Status) bool {
		return strings.Contains(fmt.Sprint(s.Causes), "partctl member reset "+old.ID.String())
	})
	v.checkScreens()
	time.Sleep(testcluster.ShortGrace)
	if drive := nodeNamed(v.Cluster, v.via, i).Stores[0]; drive.Duty != "out" {
		t.Errorf("the drive of a node without a registry is %s", drive.Duty)
	}
	l, err := v.Admin(v.via).Members(t.Context())
	v.Must(err)
	v.Must(v.Admin(v.via).ChangeMembers(t.Context(), metadata.MembersChange{Verb: metadata.MembersReset, Node: old.ID, Version: l.Version}))
	v.awaitRetired(next)
	checkAll(t, v.Cluster, testrand.New(t), i, v.objects)
}

func TestARestoreHoldDelaysRetirement(t *testing.T) {
	testtier.Slow(t)
	v := startVolumes(t, 3, smallScheme)
	followers := others(3, v.via)
	held := followers[0]
	v.Must(v.Stop(held))
	id, err := datadir.Load(v.Dir(held), "")
	v.Must(err)
	id.RestoreHold = true
	v.Must(datadir.Save(v.Dir(held), id))
	v.Must(v.Start(held))
	v.WaitReady()
	old := v.swap(followers[1], nil)
	v.Eventually("the data is rebuilt", func() bool {
		all, err := v.Admin(v.via).AllNodes(t.Context())
		return err == nil && slices.ContainsFunc(all.Nodes, admin.Node.Retired)
	})
	time.Sleep(testcluster.ShortGrace)
	v.checkScreens()
	if l, err := v.Admin(v.via).Members(t.Context()); err != nil || len(l.Members) != 4 {
		t.Fatalf("members during the hold: %+v, %v", l, err)
	}
	v.Must(v.Admin(v.via).ReleaseRegistry(t.Context()))
	v.awaitRetired(old)
}
