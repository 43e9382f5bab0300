package cluster

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// sizes is the state of a bucket in which each write has its own size.
type sizes map[string]int64

func listSizes(ctx context.Context, client *qsclient.Client) (sizes, error) {
	page, err := client.List(ctx, bucket, "", "", 1000)
	state := sizes{}
	for _, k := range page.Keys {
		state[k.Key] = k.Size
	}
	return state, err
}

func awaitSizes(ctx context.Context, c *testcluster.Cluster, through int) (state sizes) {
	c.Await("a listing", func() (err error) {
		state, err = listSizes(ctx, c.Client(through))
		return err
	})
	return state
}

// killLeader kills the leader, and returns its number and that of a node that still runs.
func killLeader(c *testcluster.Cluster, nodes int) (killed, survivor int) {
	c.Eventually("a leader", func() bool {
		killed = 1 + slices.IndexFunc(others(nodes), func(i int) bool { return c.Node(i).Leading() })
		return killed > 0
	})
	c.Must(c.Kill(killed))
	return killed, killed%nodes + 1
}

func awaitRestore(ctx context.Context, c *testcluster.Cluster, through int, reached func(admin.BucketRestore) bool) (r admin.BucketRestore) {
	c.Await("the restore", func() (err error) {
		if r, err = c.Admin(through).BucketRestore(ctx, bucket); err == nil && !reached(r) {
			err = fmt.Errorf("it is at %+v", r)
		}
		return err
	})
	return r
}

func beginRestore(ctx context.Context, c *testcluster.Cluster, through int, to time.Time) {
	c.Await("the start of the restore", func() error {
		if r, err := c.Admin(through).BucketRestore(ctx, bucket); err == nil && r.To.Equal(to) {
			return nil // an earlier try timed out, but was applied
		}
		_, err := c.Admin(through).BeginRestore(ctx, admin.RestoreRequest{Bucket: bucket, To: to})
		return err
	})
}

// requestS3 sends a request to the S3 API of node 1, and returns the body of a successful response.
func requestS3(ctx context.Context, c *testcluster.Cluster, method, target, body string, header ...string) (response []byte) {
	c.Await(method+" "+target, func() error {
		r, err := c.S3(1).Do(ctx, method, "/"+bucket+target, body, header...)
		if response = []byte(r.Body); err == nil && r.Status != http.StatusOK {
			err = fmt.Errorf("status %d: %s", r.Status, r.Body)
		}
		return err
	})
	return response
}

// lastStamp returns the time of the newest version or delete marker in a small bucket.
func lastStamp(ctx context.Context, c *testcluster.Cluster) time.Time {
	var list struct {
		Versions []time.Time `xml:"Version>LastModified"`
		Markers  []time.Time `xml:"DeleteMarker>LastModified"`
	}
	c.Must(xml.Unmarshal(requestS3(ctx, c, http.MethodGet, "?versions=", ""), &list))
	return slices.MaxFunc(append(list.Versions, list.Markers...), time.Time.Compare)
}

// Consecutive writes go through nodes whose clocks differ by far more than a write takes, so the
// order of their clocks is not the order of the writes.
func TestBucketRestoreUnderSkewedClocksAndLeaderKills(t *testing.T) {
	testtier.Gate(t)
	const nodes, skew = 6, 400 * time.Millisecond
	c := startNodes(t, nodes, scheme, func(cfg *node.Config) {
		// Nodes would correct a constant offset. With noise, each arrives at another cluster time.
		cfg.Now = func() time.Time { return time.Now().Add(rand.N(skew)) }
	})
	ctx, rnd := t.Context(), testrand.New(t)
	c.Await("a bucket", func() error {
		if _, err := c.Admin(1).BucketVersioning(ctx, bucket); err == nil {
			return nil
		}
		return c.Admin(1).CreateBucket(ctx, admin.NewBucket{Name: bucket, Versioning: true})
	})

	history := []sizes{{}}
	write := func() {
		state, key, client := maps.Clone(history[len(history)-1]), fmt.Sprint("k", rnd.IntN(20)), c.Client(1+rnd.IntN(nodes))
		if state[key] = int64(len(history)); rnd.IntN(4) == 0 {
			delete(state, key)
			c.Await("a delete", func() error { return client.DeleteObject(ctx, bucket, key) })
		} else {
			c.Await("a put", func() error {
				return client.PutObject(ctx, bucket, key, bytes.NewReader(payload(1, len(history))), int64(len(history)))
			})
		}
		history = append(history, state)
	}
	for range 40 {
		write()
	}
	first, to := len(history)-1, lastStamp(ctx, c)
	for len(history) < first+40 || !lastStamp(ctx, c).After(to) {
		write()
	}
	// These keys sort first, and are long enough to make the restore take several steps.
	fanout.Map(others(16), func(worker int) bool {
		for i := range 40 {
			key := fmt.Sprintf("%d-%d-%s", worker, i, strings.Repeat("x", 900))
			c.Await("a put", func() error { return c.Client(1+i%nodes).PutObject(ctx, bucket, key, nil, 0) })
		}
		return true
	})
	before := awaitSizes(ctx, c, 1)

	var seen []sizes // by a client, while the restore runs
	var watching sync.WaitGroup
	watch, stop := context.WithCancel(ctx)
	defer stop()
	clients := fanout.Map(others(nodes), c.Client)
	watching.Go(func() {
		for i := 0; watch.Err() == nil; i++ {
			if state, err := listSizes(watch, clients[i%nodes]); err == nil {
				seen = append(seen, state)
			}
			time.Sleep(5 * time.Millisecond) // limits the load
		}
	})
	beginRestore(ctx, c, 2, to)
	killed, survivor := killLeader(c, nodes)
	c.Must(c.Start(killed))
	awaitRestore(ctx, c, survivor, func(r admin.BucketRestore) bool { return r.Checked > 0 })
	_, survivor = killLeader(c, nodes)
	done := awaitRestore(ctx, c, survivor, func(r admin.BucketRestore) bool { return r.State == admin.RestoreDone })
	restored := awaitSizes(ctx, c, survivor)
	stop()
	watching.Wait()

	// Later writes through nodes that are behind share the stamp, and belong to the result.
	if !slices.ContainsFunc(history[first:], func(s sizes) bool { return maps.Equal(s, restored) }) {
		t.Fatalf("the bucket never had %.20v; from write %d on it had %v", restored, first, history[first:])
	}
	for _, state := range seen {
		if !maps.Equal(state, before) && !maps.Equal(state, restored) {
			t.Fatalf("a client saw a half-restored bucket with %d keys", len(state))
		}
	}
	for key, size := range restored {
		c.Await("a read of "+key, func() error {
			got, err := read(ctx, c.Client(survivor), key, "")
			if err == nil && !bytes.Equal(got, payload(1, int(size))) {
				t.Errorf("%s has other bytes", key)
			}
			return err
		})
	}

	beginRestore(ctx, c, survivor, done.UndoTo)
	awaitRestore(ctx, c, survivor, admin.BucketRestore.Ended)
	if got := awaitSizes(ctx, c, survivor); !maps.Equal(got, before) {
		t.Errorf("after the undo the bucket has %d keys that differ from the %d before", len(got), len(before))
	}
}

// The restore is held halfway by an object whose key-encryption key the node lacks.
func TestBucketRestoreResumesFromARegistryBackup(t *testing.T) {
	testtier.Gate(t)
	var otherKeys atomic.Bool
	c := startNodes(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		if otherKeys.Load() {
			cfg.SealingKeys = datadir.NewSecrets().SealingKeys
		}
	})
	ctx, client := t.Context(), c.Client(1)
	c.Must(c.Admin(1).CreateBucket(ctx, admin.NewBucket{Name: bucket, ObjectLock: true}))
	requestS3(ctx, c, http.MethodPut, "/z", "secret", "X-Amz-Server-Side-Encryption", "AES256")
	to := lastStamp(ctx, c)

	otherKeys.Store(true)
	c.Must(errors.Join(c.Stop(1), c.Start(1)))
	c.Await("a delete", func() error { return client.DeleteObject(ctx, bucket, "z") })
	for i := range 300 {
		c.Await("a put", func() error { return client.PutObject(ctx, bucket, fmt.Sprint(i), nil, 0) })
	}
	beginRestore(ctx, c, 1, to)
	stalled := awaitRestore(ctx, c, 1, func(r admin.BucketRestore) bool { return r.State == admin.RestoreStalled })
	var backup bytes.Buffer
	c.Must(c.Admin(1).RegistryBackup(ctx, &backup))
	if report, err := metadata.VerifyBackup(bytes.NewReader(backup.Bytes()), func(int) {}); err != nil || len(report.Problems)+len(report.DerivedProblems) > 0 || stalled.Deleted == 0 {
		t.Fatalf("the backup after %d keys: %v %v", stalled.Deleted, append(report.Problems, report.DerivedProblems...), err)
	}

	otherKeys.Store(false)
	c.Must(c.Stop(1))
	succeed(c, backup.Bytes())
	if done := awaitRestore(ctx, c, 1, admin.BucketRestore.Ended); done.Deleted != 300 || done.Restored != 1 {
		t.Errorf("%+v", done)
	}
	if got, err := read(ctx, client, "z", ""); err != nil || string(got) != "secret" || len(awaitSizes(ctx, c, 1)) != 1 {
		t.Errorf("read %q: %v", got, err)
	}
}
