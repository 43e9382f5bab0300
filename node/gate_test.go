package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer/calls"
)

// gateCluster is three nodes. The deleters under test are those of node 1.
type gateCluster struct {
	*testcluster.Cluster
	node.Deleters
	registry *metadata.Raft
	serial   uint64
	backup   string
}

// gateConditions lists what each condition stops. Package holds tests those that need a simulated registry.
var gateConditions = []struct {
	name            string
	chunks, objects bool
	set             func(c *gateCluster, on bool) error
}{
	{"restore hold", true, true, func(c *gateCluster, on bool) error { return c.setRestoreHold(1, on) }},
	{"restore hold of another node", false, true, func(c *gateCluster, on bool) error { return c.setRestoreHold(2, on) }},
	{"version hold", false, true, func(c *gateCluster, on bool) error {
		if on {
			return c.registry.HoldVersions(c.T.Context())
		}
		return c.registry.ReleaseVersions(c.T.Context())
	}},
	{"pause", true, false, func(c *gateCluster, on bool) error {
		if on {
			return c.Admin(2).PauseGarbage(c.T.Context(), time.Hour)
		}
		return c.Admin(2).PauseGarbage(c.T.Context(), 0)
	}},
	{"backup that the node missed", true, false, func(c *gateCluster, on bool) (err error) {
		if on {
			c.backup, err = c.Node(2).Deleters().Holds.Backups.BeginCluster()
		} else {
			c.Holds.End(c.T.Context(), c.backup)
		}
		return err
	}},
	{"failed audit", true, false, func(c *gateCluster, on bool) error {
		return c.registry.RecordAudit(c.T.Context(), metadata.AuditResult{Index: 1 << 40, Unsafe: on})
	}},
	{"diverged metadata", true, true, func(c *gateCluster, on bool) error { return c.Node(1).HearOfDivergence(c.T.Context(), on) }},
	{"diverged metadata that the node forgot", true, false, func(c *gateCluster, on bool) error {
		return errors.Join(c.Node(2).HearOfDivergence(c.T.Context(), on), c.Node(3).HearOfDivergence(c.T.Context(), on))
	}},
	{"two voters fail", true, true, func(c *gateCluster, on bool) error { c.silence(on, 2, 3); return nil }},
	{"one voter fails", false, false, func(c *gateCluster, on bool) error { c.silence(on, 3); return nil }},
}

// deleter is a worker that has something to delete.
type deleter struct {
	run  func() error
	gone func() bool
}

func TestEachConditionStopsExactlyItsDeleters(t *testing.T) {
	t.Parallel()
	cluster := testcluster.Start(t, 3, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) { cfg.GCGrace = time.Millisecond })
	c := &gateCluster{Cluster: cluster, Deleters: cluster.Node(1).Deleters(), registry: cluster.Node(1).RegistryForClients()}
	c.s3("PUT", "/locked", "x-amz-bucket-object-lock-enabled", "true")
	c.s3("PUT", "/bucket")
	c.Must(c.registry.ChangeSetting(t.Context(), "bucket", metadata.SettingLifecycle, []byte(`{"rule":[
		{"status":"enabled","filter":{"prefix":"gone/"},"expiration":{"days":1}},
		{"status":"enabled","filter":{"prefix":"open/"},"abort_incomplete_multipart_upload":{"days_after_initiation":1}}]}`)))
	for _, condition := range gateConditions {
		t.Run(condition.name, func(t *testing.T) {
			c.Cluster = cluster.In(t)
			c.Must(condition.set(c, true))
			c.Eventually("the gate notices", func() bool {
				return c.Gate.KeepsChunks() == condition.chunks && c.Gate.KeepsObjects(t.Context()) == condition.objects
			})
			stopped := map[string]deleter{}
			check := func(name string, stops bool, d deleter) {
				if !stops {
					c.awaitDeletion(name, d)
					return
				}
				stopped[name] = d
				for range 2 { // an upload is idle only from the second pass on
					if err := d.run(); d.gone() {
						t.Errorf("%s: deleted; the worker returned %v", name, err)
					}
				}
			}
			check("garbage", condition.chunks, c.garbage())
			check("orphan", condition.chunks, c.orphan())
			check("moved chunk", condition.chunks, c.movedChunk())
			check("expired object", condition.objects, c.expiredObject())
			check("expired upload", condition.objects, c.upload("open/key", c.lifecycle(0).Pass))
			check("old upload", condition.objects, c.upload("old", c.lifecycle(time.Hour).Pass))
			check("idle upload", condition.objects, c.upload("idle", c.idleUploads().Pass))
			c.Must(condition.set(c, false))
			for name, d := range stopped {
				c.awaitDeletion(name, d)
			}
		})
	}
}

func TestHealthReportsALongRefusal(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	c := testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	finding := func() string {
		c.Node(1).Deleters().Gate.KeepsChunks()
		for _, r := range c.AwaitStatus(1, "the status", func(admin.Status) bool { return true }).Reasons {
			if r.Code == admin.ReasonDeletionBlocked {
				return r.Message
			}
		}
		return ""
	}
	c.Must(c.Node(1).HearOfDivergence(t.Context(), true))
	if got := finding(); got != "" {
		t.Errorf("at once: %s", got)
	}
	ahead.Store(int64(6 * time.Minute))
	if got := finding(); !strings.Contains(got, "diverged") {
		t.Errorf("after 6 minutes: %q", got)
	}
	c.Must(c.Node(1).HearOfDivergence(t.Context(), false))
	c.Eventually("the finding ends", func() bool { return finding() == "" })
}

func (c *gateCluster) setRestoreHold(i int, on bool) error {
	return c.Node(i).Deleters().Dir.Update(func(id *datadir.Identity) { id.RestoreHold = on })
}

// silence makes nodes fail the gate's requests. Raft keeps working, so nothing but the gate stops a deleter.
func (c *gateCluster) silence(on bool, nodes ...int) {
	for _, i := range nodes {
		if on {
			c.Node(i).FailServices(calls.Status, calls.BackupHolds)
		} else {
			c.Node(i).FailServices()
		}
	}
}

func (c *gateCluster) awaitDeletion(name string, d deleter) {
	c.T.Helper()
	c.Await(name+" is deleted", func() error {
		if err := d.run(); !d.gone() {
			return errors.Join(errors.New("it is still there"), err)
		}
		return nil
	})
}

func (c *gateCluster) s3(method, target string, header ...string) {
	c.T.Helper()
	_, err := c.S3(1).OK(c.T.Context(), method, target, "", header...)
	c.Must(err)
}

// put stores an object, and returns its chunk on node 1 and one on another node.
func (c *gateCluster) put(key string) (own, other layout.ChunkID) {
	const size = layout.SmallPartSize + 1
	c.Must(c.Client(1).PutObject(c.T.Context(), "bucket", key, strings.NewReader(strings.Repeat("x", size)), size))
	o, err := c.registry.Object(c.T.Context(), "bucket", key)
	c.Must(err)
	parts, err := c.registry.PartRows(o.ID, -1, 1)
	c.Must(err)
	for i := range parts[0].Layout.Slots {
		if id := parts[0].Layout.Chunk(i); c.lacks(id) {
			other = id
		} else {
			own = id
		}
	}
	if own == (layout.ChunkID{}) { // node 1 was slow, and the part was placed without it
		return c.put(key)
	}
	return own, other
}

func (c *gateCluster) lacks(id layout.ChunkID) bool {
	_, found := c.Drive.Size(id)
	return !found
}

func chunkDeleter[Result any](c *gateCluster, id layout.ChunkID, sweep func(context.Context) (Result, error)) deleter {
	return deleter{
		run:  func() error { _, err := sweep(c.T.Context()); return err },
		gone: func() bool { return c.lacks(id) },
	}
}

func (c *gateCluster) garbage() deleter {
	own, _ := c.put("garbage")
	c.s3("DELETE", "/bucket/garbage")
	_, err := c.registry.Topology(c.T.Context())
	c.Must(err)
	c.Work.Garbage.SkipGrace()
	return chunkDeleter(c, own, c.Work.Garbage.Sweep)
}

func (c *gateCluster) orphan() deleter {
	c.serial++
	id := layout.ChunkID{Attempt: layout.NewAttemptID(0, 1, c.serial)} // no node has incarnation 0
	c.Must(chunkstoretest.Write(c.T.Context(), c.Drive, id, nil, []byte("orphan")))
	return chunkDeleter(c, id, c.Drive.Workers().Orphans.Sweep)
}

func (c *gateCluster) movedChunk() deleter {
	c.serial++
	_, other := c.put(fmt.Sprint("moved/", c.serial))
	c.Must(chunkstoretest.Write(c.T.Context(), c.Drive, other, nil, []byte("old copy")))
	return chunkDeleter(c, other, c.Drive.Workers().Healer.Sweep)
}

func (c *gateCluster) lifecycle(maxUploadAge time.Duration) *object.Lifecycle {
	w := c.Node(1).LifecycleAt(time.Now().Add(72 * time.Hour))
	w.MaxAge = maxUploadAge
	return w
}

func (c *gateCluster) idleUploads() *object.IdleUploads {
	return &object.IdleUploads{
		Lifecycle: c.lifecycle(0), Registry: c.registry, MaxIdle: time.Nanosecond,
		Receiving: func(context.Context, layout.UploadID) bool { return false },
	}
}

func (c *gateCluster) expiredObject() deleter {
	c.s3("PUT", "/bucket/gone/key")
	return deleter{
		run: func() error { return c.lifecycle(0).Pass(c.T.Context()) },
		gone: func() bool {
			_, err := c.registry.Object(c.T.Context(), "bucket", "gone/key")
			return errors.Is(err, metadata.ErrObjectNotFound)
		},
	}
}

func (c *gateCluster) upload(key string, pass func(context.Context) error) deleter {
	c.s3("POST", "/bucket/"+key+"?uploads")
	return deleter{
		run: func() error { return pass(c.T.Context()) },
		gone: func() bool {
			page, err := c.registry.Uploads(c.T.Context(), "bucket", metadata.ListQuery{Prefix: key, Limit: 1}, "")
			c.Must(err)
			return len(page.Uploads) == 0
		},
	}
}
