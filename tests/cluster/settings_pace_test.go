package cluster

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// paceRow is a setting of background work, with a check that fails if the node uses the default.
type paceRow struct {
	key, value string
	check      func(paceNode)
}

// paceRows has one list for each cluster, because some settings would hide the effect of others.
var paceRows = [][]paceRow{{
	{"max_upload_age", "1s", paceNode.abortsUploads},
	{"feed_bucket_limit", "64KiB", paceNode.dropsNotifications},
	{"heal_interval", "1s", paceNode.auditsDrives},
	{"scrub_period", "1s", paceNode.scrubs},
	{"backup_interval", "1s", paceNode.backsUp},
	{"backup_keep", "2", paceNode.keepsTwoBackups},
	{"replication_scan_interval", "1s", paceNode.scansDestination},
	{"rebalance", "off", paceNode.leavesNewDrivesEmpty},
}, {
	{"max_upload_idle", "1s", paceNode.abortsUploads},
	{"feed_total_limit", "64KiB", paceNode.dropsNotifications},
	{"gc_grace", "1s", paceNode.freesAtOnce},
	{"gc_interval", "1h", paceNode.collectsHourly},
	{"out_grace", "3s", paceNode.marksDrivesOut},
}, {
	{"orphan_interval", "1s", paceNode.freesOrphans},
	{"heal_bandwidth", "64KiB", paceNode.healsSlowlyUnlessThrottled},
}}

func TestEachPaceSettingAppliesOnEveryNode(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	for _, rows := range paceRows {
		t.Run(rows[0].key, func(t *testing.T) {
			c := startNodes(t, 3, layout.Scheme{Data: 1, Parity: 1}, func(cfg *node.Config) { cfg.FeedInterval = 100 * time.Millisecond })
			c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
			for _, row := range rows {
				paceNode{c, 2}.set(row.key, row.value)
			}
			for i := 1; i <= 4; i++ {
				if i == 4 {
					c.Add()
					c.Add() // with five nodes, the fourth votes, and so can lead
				}
				for _, row := range rows {
					t.Logf("%s on node %d", row.key, i)
					paceNode{c, i}.lead()
					row.check(paceNode{c, i})
				}
			}
		})
	}
}

func TestAReturningNodeKeepsBackupsByTheValueThatItMissed(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme)
	first, returning := paceNode{c, 1}, paceNode{c, 3}
	newest := returning.newestBackup()
	c.Must(c.Stop(3))
	first.set("backup_keep", "20")
	addOldBackups(c, newest, 25)
	c.Must(c.Start(3))
	c.Eventually("the node prunes", func() bool { return returning.countBackups() <= 20 })
	c.WaitReady()
	_, err := admin.ChangeSettings.Call(t.Context(), c.Admin(1), admin.SettingsChange{Unset: []string{"backup_keep"}})
	if err == nil || !strings.Contains(err.Error(), "6 of 20 on node3") || returning.countBackups() != 20 {
		t.Fatalf("%d backups are left, want 20; unset without confirmation: %v", returning.countBackups(), err)
	}
	_, err = admin.ChangeSettings.Call(t.Context(), c.Admin(1), admin.SettingsChange{Unset: []string{"backup_keep"}, Confirm: true})
	c.Must(err)
	c.Eventually("the default applies", func() bool { return returning.countBackups() == 14 })
}

// paceNode is node i of a cluster.
type paceNode struct {
	*testcluster.Cluster
	i int
}

func (n paceNode) set(key, value string) {
	n.Await("set "+key, func() error {
		_, err := admin.ChangeSettings.Call(n.T.Context(), n.Admin(n.i), admin.SettingsChange{Set: map[string]string{key: value}, Confirm: true})
		return err
	})
}

// until waits until the node's description, as the given node reports it, is ok.
func (n paceNode) until(through int, what string, ok func(admin.Node) bool) (found admin.Node) {
	n.Await(what, func() error {
		list, err := n.Admin(through).Nodes(n.T.Context())
		at := slices.IndexFunc(list.Nodes, func(m admin.Node) bool { return m.Name == fmt.Sprint("node", n.i) && len(m.Stores) > 0 })
		if at < 0 {
			return errors.Join(err, errorUnless(false))
		}
		found = list.Nodes[at]
		return errorUnless(ok(found))
	})
	return found
}

func (n paceNode) self() admin.Node {
	return n.until(n.i, "the node is up", func(m admin.Node) bool { return m.Heal != nil })
}

func (n paceNode) lead() {
	n.Await("the node leads", func() error {
		_, err := n.Admin(n.i).TransferLeadership(n.T.Context(), n.self().ID)
		return errors.Join(err, errorUnless(n.Node(n.i).Leading()))
	})
}

func (n paceNode) s3(method, target, body string) {
	_, err := n.S3(n.i).OK(n.T.Context(), method, target, body)
	n.Must(err, method, target)
}

func (n paceNode) put() (key string) { return n.putOfSize(256 << 10) }

func (n paceNode) putOfSize(size int) (key string) {
	key = rand.Text()
	n.Await("an upload", func() error {
		return n.Client(n.i).PutObject(n.T.Context(), bucket, key, bytes.NewReader(payload(1, size)), int64(size))
	})
	return key
}

func (n paceNode) whileStopped(do func()) {
	n.Must(n.Stop(n.i))
	do()
	n.Must(n.Start(n.i))
	n.WaitReady()
}

func (n paceNode) abortsUploads() {
	id, err := n.Client(n.i).Initiate(n.T.Context(), bucket, "open")
	n.Must(err)
	n.Eventually("the upload is aborted", func() bool {
		_, err := n.Client(n.i).ListParts(n.T.Context(), bucket, "open", id, 0, 1)
		return qsclient.StatusOf(err) == http.StatusNotFound
	})
}

func (n paceNode) awaitConsumer(target, what string, ok func(admin.FeedConsumer) bool) {
	n.Await(what, func() error {
		s, err := n.Admin(n.i).FeedStatus(n.T.Context())
		found := slices.ContainsFunc(s.Consumers, func(c admin.FeedConsumer) bool { return c.Target == target && ok(c) })
		return errors.Join(err, errorUnless(found))
	})
}

func (n paceNode) dropsNotifications() {
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	n.T.Cleanup(hook.Close)
	name := fmt.Sprint("hook", n.i)
	_, err := n.Admin(n.i).AddTarget(n.T.Context(), admin.TargetRequest{Name: name, Type: "webhook", URL: &hook.URL})
	n.Must(err)
	n.s3("PUT", "/"+name, "")
	n.s3("PUT", "/"+name+"?notification", `<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::`+name+`:webhook</Queue>
		<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>`)
	for range 100 {
		n.s3("PUT", "/"+name+"/"+strings.Repeat("k", 1000), "")
	}
	n.awaitConsumer(name, "notifications are dropped", func(c admin.FeedConsumer) bool { return c.Lost > 0 })
}

func (n paceNode) scansDestination() {
	name, backend := fmt.Sprint("copies", n.i), s3mem.New()
	n.Must(backend.CreateBucket(name))
	store := httptest.NewServer(gofakes3.New(backend).Server())
	n.T.Cleanup(store.Close)
	target := admin.TargetRequest{Name: name, Type: "s3", URL: &store.URL, Bucket: &name, AccessKeyID: new("id"), Secret: new("secret")}
	_, err := n.Admin(n.i).AddTarget(n.T.Context(), target)
	n.Must(err)
	n.s3("PUT", "/"+name, "")
	rules := `{"rules":[{"destination":{"bucket":"` + name + `"}}]}`
	resp, err := n.Client(n.i).Do(n.T.Context(), qsclient.Request{
		Method: "PUT", Bucket: name, Query: map[string][]string{"replication": {""}}, Body: strings.NewReader(rules), Size: int64(len(rules)),
	})
	n.Must(err)
	resp.Body.Close()
	for range 3 {
		since := time.Now()
		n.awaitConsumer(name, "another scan", func(c admin.FeedConsumer) bool { return c.LastScan.After(since) })
	}
}

func (n paceNode) auditsDrives() {
	for range 2 {
		since := time.Now()
		n.Eventually("another drive audit", func() bool {
			waited := time.Since(since).Seconds()
			age := n.self().Heal.AuditAgeSeconds
			return age > 0 && age < waited
		})
	}
}

func (n paceNode) scrubs() {
	for range 2 {
		since := time.Now()
		n.until(n.i, "another scrub", func(m admin.Node) bool { return m.Scrub != nil && m.Scrub.Verified.After(since) })
	}
}

func (n paceNode) newestBackup() string {
	return n.until(n.i, "a backup", func(m admin.Node) bool { return m.Backup != nil && m.Backup.File != "" }).Backup.File
}

func (n paceNode) countBackups() int {
	files, err := filepath.Glob(filepath.Join(n.Dir(n.i), "backups", "*.backup"))
	n.Must(err)
	return len(files)
}

func addOldBackups(c *testcluster.Cluster, newest string, count int) {
	prefix := newest[:strings.LastIndex(newest, "-")]
	for day := 1; day <= count; day++ {
		c.Must(os.WriteFile(fmt.Sprintf("%s-200101%02dT000000Z.backup", prefix, day), nil, 0o600))
	}
}

func (n paceNode) backsUp() {
	before := n.newestBackup()
	n.Eventually("another backup", func() bool { return n.newestBackup() != before })
}

func (n paceNode) keepsTwoBackups() {
	addOldBackups(n.Cluster, n.newestBackup(), 3)
	n.Eventually("two backups are left", func() bool { return n.countBackups() == 2 })
}

// leavesNewDrivesEmpty has something to see only once a node has joined. It then lets each node lead.
func (n paceNode) leavesNewDrivesEmpty() {
	if n.i < 4 {
		return
	}
	for i := 1; i <= n.i; i++ {
		paceNode{n.Cluster, i}.lead()
		time.Sleep(2 * time.Second) // the controller looks every second
		if slots := n.self().Stores[0].Slots; slots > 0 {
			n.T.Fatalf("node %d gave the new drive %d slots", i, slots)
		}
	}
	n.set("rebalance", "on")
	n.until(n.i, "the new drive gets slots", func(m admin.Node) bool { return m.Stores[0].Slots > 0 })
}

func (n paceNode) freesAtOnce() {
	n.s3("DELETE", "/"+bucket+"/"+n.put(), "")
	n.Await("a run frees the object", func() error {
		swept, err := n.Admin(n.i).SweepGarbage(n.T.Context())
		return errors.Join(err, errorUnless(swept.Freed.Bytes > 0))
	})
}

func (n paceNode) collectsHourly() {
	n.s3("DELETE", "/"+bucket+"/"+n.put(), "")
	n.Await("the object waits for an hour", func() error {
		s, err := n.Admin(n.i).Garbage(n.T.Context())
		return errors.Join(err, errorUnless(s.Freeing.FirstSeconds >= 3600))
	})
	n.set("gc_interval", "1s")
	waitUntilFreed(n.Cluster, n.i)
	n.set("gc_interval", "1h")
}

func (n paceNode) marksDrivesOut() {
	other := paceNode{n.Cluster, n.i%3 + 1}
	other.whileStopped(func() {
		other.until(n.i, "the drive is out", func(m admin.Node) bool { return m.Stores[0].Duty == "out" })
	})
	other.until(n.i, "the drive is in", func(m admin.Node) bool { return m.Stores[0].Duty != "out" })
}

// freesOrphans leaves an orphan that becomes collectable only after the scan that follows the node's start.
func (n paceNode) freesOrphans() {
	writer := paceNode{n.Cluster, n.i%3 + 1}
	incarnation := chunksOf(n.Cluster, writer.i, writer.put())[0].Attempt.Incarnation()
	n.whileStopped(func() {
		onDisk(n.Cluster, n.i, func(disk *chunkstore.Disk) {
			w, err := disk.Create(n.T.Context(), layout.ChunkID{Attempt: layout.NewAttemptID(incarnation, 1, 1<<40)}, nil)
			n.Must(err)
			n.Must(errors.Join(w.WriteBlock([]byte("left behind")), w.Commit()))
		})
	})
	writer.whileStopped(func() {})
	n.until(n.i, "the orphan is freed", func(m admin.Node) bool { return m.Freed != nil && m.Freed.Chunks > 0 })
}

func (n paceNode) healsSlowlyUnlessThrottled() {
	throttle := func(limit uint64) { n.Must(n.Admin(n.i).ChangeRepair(n.T.Context(), metadata.RepairThrottle, limit)) }
	before := n.self().Stores[0].Chunks
	n.Eventually("the drive has a large chunk", func() bool { n.putOfSize(16 << 20); return n.self().Stores[0].Chunks > before })
	throttle(0)
	n.whileStopped(func() { empty(n.Cluster, n.i) })
	n.until(n.i, "the setting limits healing", func(m admin.Node) bool { return m.Heal != nil && m.Heal.LimitedBy == "bandwidth" })
	throttle(1 << 30)
	n.until(n.i, "the throttle overrides the setting", func(m admin.Node) bool { // at 64 KiB/s, that chunk would outlast this wait
		return m.Stores[0].Chunks > 0 && m.Heal != nil && m.Heal.Left == 0 && m.Heal.LimitedBy != "bandwidth"
	})
}

func TestEachClusterSettingHasARow(t *testing.T) {
	testtier.Gate(t)
	for _, setting := range clustersettings.All() {
		_, forClients := clientRows[setting.Key]
		forPace := slices.ContainsFunc(slices.Concat(paceRows...), func(row paceRow) bool { return row.key == setting.Key })
		if !forClients && !forPace {
			t.Errorf("%s is in neither clientRows nor paceRows", setting.Key)
		}
	}
}
