package cluster

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// rolling is what the clients of a rolling restart did.
type rolling struct {
	*testcluster.Cluster
	spared  int          // node that clients leave alone, 0 if none
	calm    sync.RWMutex // clients hold it from the first byte of an object to the last
	done    atomic.Int64 // operations
	retried atomic.Int64 // of those, at a second node

	mu      sync.Mutex
	objects []string // acknowledged, since the last look at all
}

// try has an operation done by a client that turns to the next node once when
// it fails, and no oftener.
func (r *rolling) try(rnd *rand.Rand, what string, op func(*qsclient.Client) error) bool {
	nodes := others(r.Nodes, r.spared)
	i := rnd.IntN(len(nodes))
	at, next := nodes[i], nodes[(i+1)%len(nodes)]
	if err := op(r.Client(at)); err != nil {
		r.retried.Add(1)
		if again := op(r.Client(next)); again != nil {
			r.T.Errorf("%s failed twice: node %d: %v; node %d: %v", what, at, err, next, again)
			return false
		}
	}
	r.done.Add(1)
	return true
}

// client stores objects and reads them back until ctx ends or one fails. It runs at full speed after
// each settle, which is when a node stops. It then slows down, because the next settle waits for
// every object to be re-encoded.
func (r *rolling) client(ctx context.Context, rnd *rand.Rand, name string) {
	const unhurried = 20 // objects
	for i, ok := 0, true; ok && ctx.Err() == nil; i++ {
		r.calm.RLock()
		key, unsettled := fmt.Sprintf("%s-%d", name, i), 0
		if ok = r.store(rnd, key); ok {
			r.mu.Lock()
			r.objects = append(r.objects, key)
			unsettled = len(r.objects)
			r.mu.Unlock()
		}
		r.calm.RUnlock()
		time.Sleep(min(time.Duration(unsettled-unhurried)*50*time.Millisecond, time.Second))
	}
}

// store stores an object of one part and reads it back.
func (r *rolling) store(rnd *rand.Rand, key string) bool {
	ctx := r.T.Context()
	body := payload(rnd.Uint64(), 70_000+rnd.IntN(200_000)) // more than a small part, which has copies
	var id string
	return r.try(rnd, "initiate "+key, func(c *qsclient.Client) (err error) {
		id, err = c.Initiate(ctx, bucket, key)
		return err
	}) && r.try(rnd, "part of "+key, func(c *qsclient.Client) error {
		_, err := c.PutPart(ctx, bucket, key, id, 0, bytes.NewReader(body), int64(len(body)))
		return err
	}) && r.try(rnd, "complete "+key, func(c *qsclient.Client) error {
		return c.Complete(ctx, bucket, key, id, []qsclient.Part{{Number: 0}})
	}) && r.try(rnd, "read "+key, func(c *qsclient.Client) error {
		got, err := read(ctx, c, key, "")
		if err == nil && !bytes.Equal(got, body) {
			r.T.Errorf("%s has other bytes", key)
		}
		return err
	})
}

// settle waits until all that is acknowledged is whole and none of it narrow,
// while no client stores anything, and returns those objects.
func (r *rolling) settle(through int) (objects []string) {
	r.T.Helper()
	r.calm.Lock()
	defer r.calm.Unlock()
	objects, r.objects = r.objects, nil
	for _, key := range objects {
		r.Await(key+" is whole and wide", func() error {
			report, err := r.Admin(through).InspectVersion(r.T.Context(), bucket, key, "")
			for _, p := range report.Parts {
				if isNarrow(p) || p.State != admin.PartWhole {
					return fmt.Errorf("part %d is %s and has scheme %s", p.Number, p.State, p.Scheme)
				}
			}
			return err
		})
	}
	return objects
}

// checkRedundancy checks that every part of the objects survives the loss of one more drive.
func (r *rolling) checkRedundancy(through int, objects []string) {
	r.T.Helper()
	for _, key := range objects {
		report, err := r.Admin(through).InspectVersion(r.T.Context(), bucket, key, "")
		r.Must(err, key)
		for _, p := range report.Parts {
			good := 0
			for _, chunk := range p.Chunks {
				if chunk.State == admin.ChunkOK {
					good++
				}
			}
			if good <= int(p.Scheme.Data) {
				r.T.Errorf("part %d of %s, scheme %s, has %d chunks: %+v", p.Number, key, p.Scheme, good, p.Chunks)
			}
		}
	}
}

// The nodes are restarted one at a time, each once the cluster is healthy and reports that the node can be
// stopped. No operation may fail for a client that retries on a second node. Every part must still survive the
// loss of one more drive, whether it was stored before the restart or while the node was down.
func TestRollingRestartFailsNobody(t *testing.T) {
	testtier.Slow(t)
	rnd := testrand.New(t)
	r := &rolling{Cluster: start(t, func(cfg *node.Config) { cfg.HealInterval = 100 * time.Millisecond })}
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer func() {
		cancel()
		clients.Wait()
	}()
	for i := range 4 {
		own := rand.New(rand.NewPCG(rnd.Uint64(), 0))
		clients.Go(func() { r.client(ctx, own, fmt.Sprint("client-", i)) })
	}
	progress := func() {
		t.Helper()
		target := r.done.Load() + 40
		r.Eventually("clients get on", func() bool { return t.Failed() || r.done.Load() >= target })
		if t.Failed() {
			t.FailNow()
		}
	}
	checked := 0
	for _, i := range rnd.Perm(r.Nodes) {
		node, other := i+1, (i+1)%r.Nodes+1
		progress()
		before := r.settle(other)
		id := nodeNamed(r.Cluster, other, node).ID
		r.Await(fmt.Sprintf("node %d may stop", node), func() error {
			verdict, err := r.Admin(other).JudgeStop(t.Context(), []layout.NodeID{id})
			if err == nil && len(verdict.Problems) > 0 {
				err = fmt.Errorf("%q", verdict.Problems)
			}
			return err
		})
		r.Must(r.Stop(node))
		r.calm.Lock() // what was under way ends, and is settled with the next node
		r.mu.Lock()
		meanwhile := len(r.objects)
		r.mu.Unlock()
		r.calm.Unlock()
		progress()
		r.mu.Lock()
		without := r.objects[meanwhile:]
		r.mu.Unlock()
		r.checkRedundancy(other, append(before, without...))
		checked += len(without)
		r.Must(r.Start(node))
		r.WaitReady()
	}
	progress()
	cancel()
	clients.Wait()
	r.settle(1)
	t.Logf("%d operations, %d of them at a second node; %d objects stored without a node", r.done.Load(), r.retried.Load(), checked)
	if r.retried.Load() == 0 || checked == 0 {
		t.Error("nobody met a node that was stopped, or stored anything without one")
	}
}
