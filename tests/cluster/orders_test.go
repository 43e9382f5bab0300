package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

var (
	orders   = flag.Int("orders", 0, "how many random `orders` TestAnyOrderKeepsOneCluster goes through (default: as many as -orders.for allows)")
	atOnce   = flag.Int("orders.at_once", 3, "how many of them at the same time; an order is mostly waiting")
	orderFor = flag.Duration("orders.for", 20*time.Second, "how long TestAnyOrderKeepsOneCluster begins others, without -orders")
)

// TestAnyOrderKeepsOneCluster starts, stops, empties, unmounts, renames and adds
// nodes in random orders, beginning before they have founded their cluster. There
// must never be two clusters, and never a 404 for what exists; and once every drive is
// back, so is everything.
func TestAnyOrderKeepsOneCluster(t *testing.T) {
	testtier.Slow(t)
	rnd := testrand.New(t)
	var mu sync.Mutex
	begun, end := 0, time.Now().Add(*orderFor)
	next := func() (n int, seed uint64, more bool) {
		mu.Lock()
		defer mu.Unlock()
		if *orders > 0 && begun >= *orders || *orders == 0 && begun > 0 && time.Now().After(end) || t.Failed() {
			return 0, 0, false
		}
		begun++
		return begun, rnd.Uint64(), true
	}
	var workers sync.WaitGroup
	for range *atOnce {
		workers.Go(func() {
			for {
				n, seed, more := next()
				if !more {
					return
				}
				t.Run(fmt.Sprint(n), func(t *testing.T) { newOrder(t, seed).run() })
			}
		})
	}
	workers.Wait()
	t.Logf("%d orders", begun)
}

// order is one cluster in which nodes come and go.
type order struct {
	t     *testing.T
	rnd   *rand.Rand
	c     *testcluster.Cluster
	dir   string
	http  *http.Client
	story []string

	mu    sync.Mutex
	named map[int]string // nodes that start under another name

	away      map[int]bool // nodes whose drive is not mounted
	victim    int          // the only one that may come back as a new one: more would be a disaster
	longGrace bool         // out_grace is longer than the test
	lost      bool         // the victim's drive, for good
	objects   map[string][]byte
}

// founders found the cluster together; the other nodes are added.
const founders, orderNodes = 3, 5

func newOrder(t *testing.T, seed uint64) *order {
	o := &order{
		t: t, rnd: rand.New(rand.NewPCG(seed, 1)), dir: t.TempDir(), http: &http.Client{Timeout: 10 * time.Second},
		named: map[int]string{}, away: map[int]bool{}, objects: map[string][]byte{},
	}
	o.victim = 1 + o.rnd.IntN(orderNodes)
	grace := 10 * time.Minute
	if o.longGrace = o.rnd.IntN(2) == 0; !o.longGrace {
		grace = 2 * time.Second // a node without its drive joins as a new one
	}
	o.say("out_grace %s, node%d may lose its drive", grace, o.victim)
	testnodes.PrintLogsOnFailure(t, o.dir)
	o.c = testcluster.Launch(t, o.dir, orderNodes, smallScheme, testcluster.DefaultProbe, func(cfg *node.Config) {
		o.mu.Lock()
		defer o.mu.Unlock()
		i := testcluster.Number(cfg)
		if name := o.named[i]; name != "" {
			cfg.Name = name
		}
		if cfg.BootstrapExpect = founders; i > founders {
			cfg.BootstrapExpect = 0
		}
		cfg.OutGrace, cfg.DrainTimeout = grace, time.Second
		cfg.ElectionTimeout, cfg.RegistryTimeout = time.Second, 2*time.Second
	})
	t.Cleanup(func() {
		o.http.CloseIdleConnections()
		_ = o.c.Close() // a node may have ended by a fault that was made
		if t.Failed() {
			t.Logf("seed %d:\n%s", seed, strings.Join(o.story, "\n"))
		}
	})
	return o
}

func (o *order) run() {
	for range 2 + o.rnd.IntN(5) {
		o.strike(false)
	}
	o.settle()
	o.must(o.insist(func() error { return o.client(1).CreateBucket(o.t.Context(), bucket) }))
	for i := range 3 {
		key, body := fmt.Sprint("object", i), make([]byte, 1000+o.rnd.IntN(300000))
		for j := range body {
			body[j] = byte(j * (i + 3))
		}
		o.must(o.insist(func() error {
			return o.client(1+o.rnd.IntN(orderNodes)).PutObject(o.t.Context(), bucket, key, bytes.NewReader(body), int64(len(body)))
		}))
		o.objects[key] = body
	}
	for range 6 + o.rnd.IntN(8) {
		o.strike(true)
		o.look()
	}
	o.settle()
	for key := range o.objects {
		for i := 1; i <= orderNodes; i++ {
			o.must(o.insist(func() error { return o.read(i, key) }))
		}
	}
	o.oneCluster()
}

// strike does something to a node, and gives the others a moment.
func (o *order) strike(lossy bool) {
	i := 1 + o.rnd.IntN(orderNodes)
	running := o.c.Node(i) != nil
	what := o.rnd.IntN(7)
	switch {
	case what == 0 && running:
		o.say("stop node%d", i)
		_ = o.c.Stop(i) // its end may be that of a directory taken away
	case what == 1 && running:
		o.kill(i)
	case what == 2 && i == o.victim && lossy && !o.lost && !o.away[i]:
		o.kill(i)
		o.say("empty node%d", i)
		o.lost = true
		o.must(os.RemoveAll(o.c.Dir(i)))
		o.start(i)
	case what == 3 && !o.away[i] && (i == o.victim || o.longGrace) && (lossy || o.wasMember(i)):
		o.unmount(i)
		o.start(i)
	case what == 4 && o.away[i]:
		o.mount(i)
	case what == 5:
		o.rename(i)
	case what == 6 && lossy && o.rnd.IntN(2) == 0:
		o.powerCut()
	default:
		o.start(i)
	}
	time.Sleep(time.Duration(o.rnd.IntN(800)) * time.Millisecond)
	o.oneCluster()
}

// wasMember reports whether a node has anything on its drive. What one without founds
// below the mount point is lost to it once an empty drive is mounted above.
func (o *order) wasMember(i int) bool {
	_, found, err := datadir.FindTrace(o.c.Dir(i))
	o.must(err)
	return found
}

func (o *order) kill(i int) {
	if o.c.Node(i) != nil {
		o.say("kill node%d", i)
		_ = o.c.Kill(i)
	}
}

func (o *order) start(i int) {
	if o.c.Node(i) == nil {
		o.say("start node%d", i)
		o.must(o.c.Start(i))
	}
}

// rename starts a node under another name, which its directory refuses.
func (o *order) rename(i int) {
	if _, err := os.Stat(filepath.Join(o.c.Dir(i), "node.json")); err != nil || o.away[i] {
		return
	}
	o.kill(i)
	o.call(i, "renamed")
	o.say("start node%d under another name", i)
	if err := o.c.Start(i); err == nil || !strings.Contains(err.Error(), "belongs to node") {
		o.t.Errorf("node%d started under another name: %v", i, err)
	}
	o.call(i, "")
	o.start(i)
}

// powerCut starts all nodes without their drives, and then with them.
func (o *order) powerCut() {
	o.say("power cut")
	for i := 1; i <= orderNodes; i++ {
		o.kill(i)
	}
	for i := 1; i <= orderNodes; i++ {
		if !o.away[i] {
			o.unmount(i)
		}
		o.start(i)
	}
	time.Sleep(time.Duration(o.rnd.IntN(3000)) * time.Millisecond)
	o.look()
	o.oneCluster()
	for i := 1; i <= orderNodes; i++ {
		o.kill(i)
	}
	for i := 1; i <= orderNodes; i++ {
		o.mount(i)
		o.start(i)
	}
}

func (o *order) call(i int, name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.named[i] = name
}

// Directories stand for mounts: what is below a mount point stays there.
func (o *order) drive(i int) string { return filepath.Join(o.dir, fmt.Sprint("drive", i)) }
func (o *order) below(i int) string { return filepath.Join(o.dir, fmt.Sprint("below", i)) }

func (o *order) unmount(i int) {
	o.kill(i)
	o.say("unmount node%d", i)
	o.away[i] = true
	o.must(os.MkdirAll(o.c.Dir(i), 0o700)) // it may never have been started
	o.must(os.Rename(o.c.Dir(i), o.drive(i)))
	if err := os.Rename(o.below(i), o.c.Dir(i)); errors.Is(err, os.ErrNotExist) {
		o.must(os.Mkdir(o.c.Dir(i), 0o700))
	} else {
		o.must(err)
	}
}

// mount brings a drive back. A node that is waiting for the drive finds it automatically. A node that has
// meanwhile initialized a new data directory is stopped first.
func (o *order) mount(i int) {
	if _, err := os.Stat(filepath.Join(o.c.Dir(i), "node.json")); err == nil || o.rnd.IntN(2) == 0 {
		o.kill(i)
	}
	o.say("mount node%d", i)
	delete(o.away, i)
	o.must(os.Rename(o.c.Dir(i), o.below(i)))
	o.must(os.Rename(o.drive(i), o.c.Dir(i)))
}

// settle mounts what is away and starts what is stopped, and waits until all serve.
func (o *order) settle() {
	o.say("settle")
	for i := 1; i <= orderNodes; i++ {
		if o.away[i] {
			o.mount(i)
		}
		o.start(i)
	}
	deadline := time.Now().Add(testwait.Timeout)
	for i := 1; i <= orderNodes; i++ {
		for {
			n := o.c.Node(i)
			err := errors.New("it ended")
			if n != nil {
				ctx, cancel := context.WithTimeout(o.t.Context(), 5*time.Second)
				err = n.Ready(ctx)
				cancel()
			}
			if err == nil {
				break
			}
			if time.Now().After(deadline) {
				o.t.Fatalf("node%d is not ready: %v", i, err)
			}
			if o.lost && i == o.victim {
				o.giveUp(i)
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	o.oneCluster()
}

// giveUp has an operator say that a node's old stores are gone for good.
func (o *order) giveUp(i int) {
	ctx, cancel := context.WithTimeout(o.t.Context(), 5*time.Second)
	defer cancel()
	through := o.c.Admin(i%orderNodes + 1)
	list, err := through.Nodes(ctx)
	for _, n := range list.Nodes {
		for _, s := range n.Stores {
			if err == nil && n.Name == fmt.Sprint("node", i) && !n.Alive && s.Duty != "dead" {
				_, err = through.DecideStore(ctx, admin.StoreDecision{Store: s.ID, Duty: "dead", Reason: "test", NoRoom: true, Version: s.Version})
				o.say("give up store %s of node%d: %v", s.ID, i, err)
			}
		}
	}
}

// look reads an object through every running node: right, or an admission.
func (o *order) look() {
	for i := 1; i <= orderNodes; i++ {
		if o.c.Node(i) == nil {
			continue
		}
		key := fmt.Sprint("object", o.rnd.IntN(len(o.objects)))
		if err := o.read(i, key); qsclient.StatusOf(err) == http.StatusNotFound {
			o.t.Fatalf("node%d says that %s does not exist: %v", i, key, err)
		}
	}
}

func (o *order) read(i int, key string) error {
	ctx, cancel := context.WithTimeout(o.t.Context(), 4*time.Second)
	defer cancel()
	r, err := o.client(i).GetObject(ctx, bucket, key, "")
	if err != nil {
		return err
	}
	defer r.Close()
	got, err := io.ReadAll(r)
	if err == nil && !bytes.Equal(got, o.objects[key]) {
		o.t.Fatalf("node%d returns %d other bytes of %s", i, len(got), key)
	}
	return err
}

// insist tries until it is done, as clients do.
func (o *order) insist(op func() error) error {
	var notFound error
	err := testwait.Poll(testwait.Timeout, func() error {
		switch err := op(); qsclient.StatusOf(err) {
		case http.StatusConflict: // an earlier try took effect
		case http.StatusNotFound:
			notFound = err
		default:
			return err
		}
		return nil
	})
	return errors.Join(err, notFound)
}

// oneCluster looks at every directory there is, mounted or not.
func (o *order) oneCluster() {
	o.t.Helper()
	paths, err := filepath.Glob(filepath.Join(o.dir, "*", "node.json"))
	o.must(err)
	var clusters []layout.ClusterID
	for _, path := range paths {
		var id struct {
			Cluster layout.ClusterID
			Formed  bool
		}
		b, err := os.ReadFile(path)
		if err != nil {
			continue // it is being replaced
		}
		o.must(json.Unmarshal(b, &id))
		if id.Formed && !slices.Contains(clusters, id.Cluster) {
			clusters = append(clusters, id.Cluster)
		}
	}
	if len(clusters) > 1 {
		o.t.Fatalf("there are clusters %v", clusters)
	}
}

func (o *order) client(i int) *qsclient.Client {
	return &qsclient.Client{Endpoint: "http://" + o.c.Addrs(i).Client, AccessKeyID: "test-key", SecretAccessKey: "test-secret", HTTP: o.http}
}

func (o *order) say(format string, args ...any) {
	o.story = append(o.story, time.Now().Format("05.000 ")+fmt.Sprintf(format, args...))
}

func (o *order) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}
