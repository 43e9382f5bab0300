package robustness

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/processes"
	"github.com/partstore/partstore/internal/testrand"
)

var (
	costMeasure = flag.Bool("cost.measure", false, "have TestWhatChangesCost store more, go back to its first scheme, and print what clients notice")
	costPause   = flag.Duration("cost.pause", 10*time.Millisecond, "mean pause of its clients between requests")
)

const (
	costRequest = 64 << 10 // bytes that clients read or write at a time
	costClients = 4
	costCalm    = 6 * time.Second // measured before each change
)

// costs is a cluster with objects that stay, so that it is known what a change must move.
type costs struct {
	*cluster
	objects int
	body    []byte // of each
	done    gauge
}

// Nodes join, the scheme changes, and a node is drained, all with default
// settings. None of that moves a tenth more than it must.
func TestWhatChangesCost(t *testing.T) {
	t.Parallel()
	c := &costs{objects: 64, body: payload(1, 0, 600_000)}
	joining := 1
	if *costMeasure {
		c.objects, joining = 300, 4
	}
	c.cluster = run(t, processes.Config{Partd: partd, Dir: t.TempDir(), Nodes: 7 - joining, Later: joining, Env: []string{"PARTSTORE_SCHEME=2+1"}})
	c.fill()
	if *costMeasure {
		defer c.serve()()
	}
	before := c.held()
	c.operate("repair", "pause") // programs that start on the same machine are not to be measured
	for i := range joining {
		c.must(c.Start(7 - i))
	}
	c.ready()
	c.moveSlots("nodes join", before, "repair", "resume")
	c.reencode(layout.Scheme{Data: 4, Parity: 2})
	c.moveSlots("a node is drained", c.held(), "node", "drain", "node7")
	if *costMeasure {
		c.reencode(layout.Scheme{Data: 2, Parity: 1})
	}
}

func (c *costs) fill() {
	var puts errgroup.Group
	puts.SetLimit(costClients)
	for i := range c.objects {
		puts.Go(func() error {
			return c.insist(func() error {
				return c.client(1).PutObject(c.t.Context(), bucket, fmt.Sprint(i), bytes.NewReader(c.body), int64(len(c.body)))
			})
		})
	}
	c.must(puts.Wait())
}

// serve has clients read ranges of the objects, and each write one key again and again.
func (c *costs) serve() (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var clients sync.WaitGroup
	seeds := testrand.New(c.t)
	for i := range costClients {
		rnd := rand.New(rand.NewPCG(seeds.Uint64(), 0))
		clients.Go(func() {
			for ctx.Err() == nil {
				began := time.Now()
				c.done.add(began, c.request(ctx, rnd, fmt.Sprint("client", i)))
				time.Sleep(time.Duration(rnd.ExpFloat64() * float64(*costPause)))
			}
		})
	}
	return func() { cancel(); clients.Wait() }
}

func (c *costs) request(ctx context.Context, rnd *rand.Rand, key string) error {
	client := c.client(1 + rnd.IntN(3))
	if rnd.IntN(5) < 2 {
		return client.PutObject(ctx, bucket, key, bytes.NewReader(c.body[:costRequest]), costRequest)
	}
	from := rnd.IntN(len(c.body) - costRequest)
	r, err := client.GetObject(ctx, bucket, fmt.Sprint(rnd.IntN(c.objects)), fmt.Sprintf("bytes=%d-%d", from, from+costRequest-1))
	if err != nil {
		return err
	}
	got, err := io.ReadAll(r)
	if err == nil && !bytes.Equal(got, c.body[from:from+costRequest]) {
		c.t.Error("an object has other bytes")
	}
	return errors.Join(err, r.Close())
}

// moveSlots judges a command that gives slots to other stores. What must move is what stores
// have more afterwards.
func (c *costs) moveSlots(what string, before map[layout.StoreID]int, command ...string) {
	moved := c.during(what, "partstore_heal_bytes_total", func() {
		c.operate(command...)
		c.awaitSettled()
	})
	must := 0
	for store, bytes := range c.held() {
		must += max(0, bytes-before[store])
	}
	c.judgeBytes(what, moved, must)
}

// reencode judges a change of scheme. Each object must be read once and written once.
func (c *costs) reencode(to layout.Scheme) {
	what, size := "scheme "+to.String(), int64(len(c.body))
	moved := c.during(what, "partstore_scheme_moved_bytes_total", func() {
		c.setScheme(to)
		c.awaitStage(stage{c.Nodes(), to, layout.LevelNode})
	})
	c.judgeBytes(what, moved, c.objects*int(size+int64(to.Total())*to.ChunkSize(size)))
}

func (c *costs) judgeBytes(what string, moved, must int) {
	c.t.Logf("%s: moved %.2f × the %d MiB that must move", what, float64(moved)/float64(must), must>>20)
	if moved < must-must/10 || moved > must+must/10 {
		c.t.Errorf("%s: %d bytes were moved, %d must be", what, moved, must)
	}
}

// during returns how much a counter of all nodes grows during a change, and prints what
// clients notice.
func (c *costs) during(what, counter string, change func()) int {
	before, calm := c.total(counter), time.Now()
	if *costMeasure {
		time.Sleep(costCalm)
	}
	began := time.Now()
	change()
	if ended := time.Now(); *costMeasure {
		was, is := c.done.since(calm, began), c.done.since(began, ended)
		c.t.Logf("%s: p99 is %.2f × that before, for %.1f s\nbefore: %s\nduring: %s", what, float64(is.p99)/float64(was.p99), ended.Sub(began).Seconds(), was, is)
	}
	return c.total(counter) - before
}

func (c *costs) total(counter string) (sum int) {
	for i := 1; i <= c.Nodes(); i++ {
		if c.Running(i) {
			sum += c.metric(i, counter)
		}
	}
	return sum
}

// held is how many bytes of the objects each store has.
func (c *costs) held() map[layout.StoreID]int {
	client, err := c.Admin(1)
	c.must(err)
	held := map[layout.StoreID]int{}
	for i := range c.objects {
		c.eventually("an inspection", func() error {
			report, err := client.InspectObject(c.t.Context(), bucket, fmt.Sprint(i))
			for _, p := range report.Parts {
				for _, chunk := range p.Chunks {
					held[chunk.Store] += int(p.Scheme.ChunkSize(p.Size))
				}
			}
			return err
		})
	}
	return held
}

// awaitSettled waits until just the stores that are in have slots, and none has moved since
// the look before.
func (c *costs) awaitSettled() {
	var last []int
	client, err := c.Admin(1)
	c.must(err)
	c.eventually("slots have settled", func() error {
		time.Sleep(time.Second / 2)
		list, err := client.Nodes(c.t.Context())
		if err != nil {
			return err
		}
		var slots []int
		for _, node := range list.Nodes {
			for _, s := range node.Stores {
				if s.Arriving > 0 || (s.Duty == "in") != (s.Slots > 0) {
					return fmt.Errorf("slots of %s move", node.Name)
				}
				slots = append(slots, s.Slots)
			}
		}
		if !slices.Equal(slots, last) {
			last = slots
			return fmt.Errorf("stores have %v", slots)
		}
		return nil
	})
}
