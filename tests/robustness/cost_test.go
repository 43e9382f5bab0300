package robustness

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/mix"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	costMeasure = flag.Bool("cost.measure", false, "have TestWhatChangesCost store more, go back to its first scheme, and print what clients notice")
	costRate    = flag.String("cost.rate", "125/s", "requests of its clients")
)

const (
	costObject = 600_000          // bytes
	costCalm   = 10 * time.Second // measured before each change
)

// costs is a cluster with objects that stay, so that it is known what a change must move.
type costs struct {
	*cluster
	keys    []string
	clients *running // if they are measured
}

// Nodes join, the scheme changes, and a node is drained. No change may move over 10% more data than necessary, or
// leave a part with less redundancy than its old or new scheme provides.
func TestWhatChangesCost(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c, joining, env := &costs{}, 1, []string{"PARTSTORE_SCHEME=2+1"}
	startCluster := run
	if *costMeasure {
		joining, startCluster = 4, runWithDefaultProbe
	} else {
		env = append(env, "PARTSTORE_HEAL_INTERVAL=2s") // parts are counted that often, however busy the machine is
	}
	c.cluster = startCluster(t, testprocess.Config{Nodes: 7 - joining, Later: joining, Env: env})
	stored := c.newBook()
	if *costMeasure {
		c.serve(stored)
	} else {
		c.keys = stored.fill(64, fmt.Sprint(costObject))
	}
	before := c.held()
	c.operate("repair", "pause") // programs that start on the same machine are not to be measured
	for i := range joining {
		c.Must(c.Start(7 - i))
	}
	c.AwaitReady()
	c.moveSlots("nodes join", 1, before, "repair", "resume")
	c.reencode(layout.Scheme{Data: 4, Parity: 2})
	c.moveSlots("a node is drained", 2, c.held(), "node", "drain", "node7")
	if *costMeasure {
		c.reencode(layout.Scheme{Data: 2, Parity: 1})
		c.clients.stop()
	}
	stored.verify()
}

// serve has clients read ranges of objects that stay, and write a few others again and again.
func (c *costs) serve(b book) {
	const objects = 300
	cfg := c.loadConfig(32, testrand.New(c.T).Uint64())
	var err error
	cfg.Rate, err = mix.ParseRate(*costRate)
	c.Must(err)
	c.clients = b.start(cfg,
		fmt.Sprintf("{keys: {count: %d, size: %d}, mix: [{do: range, size: 64KiB}]}", objects, costObject),
		"{keys: {count: 4}, mix: [{do: put, size: 64KiB}]}")
	c.keys = b.keys()[:objects]
}

// moveSlots checks the cost of a command that reassigns slots to other drives. The data that must move is the data
// that drives have gained afterwards.
func (c *costs) moveSlots(what string, spareChunks int, before map[layout.DriveID]int, command ...string) {
	moved := c.during(what, spareChunks, "partstore_heal_bytes_total", func() {
		c.operate(command...)
		c.awaitSettled()
	})
	must := 0
	for drive, bytes := range c.held() {
		must += max(0, bytes-before[drive])
	}
	c.checkBytes(what, moved, must)
}

// reencode checks the cost of a scheme change. Each object must be read once and written once.
func (c *costs) reencode(to layout.Scheme) {
	what, size := "scheme "+to.String(), int64(costObject)
	moved := c.during(what, 1, "partstore_scheme_moved_bytes_total", func() {
		c.setScheme(to)
		c.awaitStage(stage{c.Nodes(), to, layout.LevelNode})
	})
	c.checkBytes(what, moved, len(c.keys)*int(size+int64(to.Total())*to.ChunkSize(size)))
}

func (c *costs) checkBytes(what string, moved, must int) {
	c.T.Logf("%s: moved %.2f × the %d MiB that must move", what, float64(moved)/float64(must), must>>20)
	if moved < must-must/10 || moved > must+must/10 {
		c.T.Errorf("%s: %d bytes were moved, %d must be", what, moved, must)
	}
}

// during returns how much a counter grows on all nodes during a change. Meanwhile it measures the clients if there
// are any, and otherwise checks the redundancy.
func (c *costs) during(what string, spareChunks int, counter string, change func()) int {
	before := c.total(counter)
	if c.clients != nil {
		c.measure(what, change)
	} else {
		c.keepsRedundancy(spareChunks, change)
	}
	return c.total(counter) - before
}

// measure prints what clients notice of a change.
func (c *costs) measure(what string, change func()) {
	c.clients.Lap()
	time.Sleep(costCalm)
	was, began := c.clients.Lap(), time.Now()
	change()
	is := c.clients.Lap()
	c.T.Logf("%s: p99 is %.2f × that before, for %.1f s\nbefore: %s\nduring: %s", what, is.P99/was.P99, time.Since(began).Seconds(), describe(was), describe(is))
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
func (c *costs) held() map[layout.DriveID]int {
	client := c.Admin(1)
	held := map[layout.DriveID]int{}
	for _, key := range c.keys {
		report, err := client.InspectVersion(c.T.Context(), bucket, key, "")
		c.Must(err, "inspect", key)
		for _, p := range report.Parts {
			for _, chunk := range p.Chunks {
				held[chunk.Store] += int(p.Scheme.ChunkSize(p.Size))
			}
		}
	}
	return held
}

// awaitSettled waits until just the stores that are in have slots, and none has moved since
// the look before.
func (c *costs) awaitSettled() {
	var last []int
	client := c.Admin(1)
	c.Await("slots have settled", func() error {
		time.Sleep(time.Second / 2)
		list, err := client.Nodes(c.T.Context())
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
