package filefaults

import (
	"flag"
	"fmt"
	"math"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	all      = flag.Bool("all", false, "fail every operation in every way")
	distinct = flag.Bool("distinct", false, "fail each distinct operation once, for a time that the seed chooses")
	samples  = flag.Int("samples", 1, "without -all or -distinct, how many operations of each procedure fail")
	only     = flag.String("operations", "", `begin faults only at operations that match this expression, such as "read .*json"`)
)

// A procedure prepares a site. It returns a step, which resets the site, runs a command with a fault, and checks
// the result.
type procedure func(*site) (step func(fault))

func TestSweep(t *testing.T) {
	testtier.Gate(t)
	shards := 1
	if *all || *distinct {
		shards = 4 // a step spends most of its time waiting
	}
	for name, prepare := range map[string]procedure{
		"node-start":            startNode,
		"node-rebuild":          rebuildRegistry,
		"recover-directory":     recoverDirectory,
		"recover-registry":      recoverRegistry,
		"restore-registry":      restoreRegistry,
		"restore-node":          restoreNode,
		"restore-cluster":       restoreCluster,
		"back-up-node":          backUpNode,
		"back-up-cluster":       backUpCluster,
		"back-up-to-full-drive": backUpToFullDrive,
	} {
		for shard := range shards {
			t.Run(fmt.Sprint(name, "-", shard+1), func(t *testing.T) {
				isolated(t, func(s *site) { s.sweep(prepare(s), shard, shards) })
			})
		}
	}
}

// outage makes operation number first fail, and the following ones of its kind, until count have failed.
type outage struct{ first, count int }

// outageLimit ends an outage, because a node does not end by itself. The tests in scenarios_test.go have longer ones.
const outageLimit = 1500 * time.Millisecond

func (s *site) sweep(step func(fault), shard, shards int) {
	t := s.t
	counted, _ := s.runStep(step, outage{})
	if t.Failed() || len(counted) == 0 {
		t.Fatalf("the procedure fails without a fault, after %d operations", len(counted))
	}
	rnd := testrand.New(t)
	numbers := candidates(counted)
	if *all || *distinct {
		numbers = slices.DeleteFunc(numbers, func(n int) bool { return n%shards != shard })
	} else {
		rnd.Shuffle(len(numbers), func(i, j int) { numbers[i], numbers[j] = numbers[j], numbers[i] })
		numbers = numbers[:min(*samples, len(numbers))]
	}
	faults := 0
	for _, n := range numbers {
		counts := []int{math.MaxInt32, 8, 1}
		if *distinct {
			counts = []int{counts[rnd.IntN(len(counts))]}
		}
		longest := math.MaxInt
		for _, count := range counts {
			if count < longest { // otherwise the longer outage had the same effect
				_, failed := s.runStep(step, outage{n, count})
				longest = len(failed)
				faults++
			}
		}
	}
	t.Logf("%d faults at %d of %d operations", faults, len(numbers), len(counted))
}

// candidates returns the numbers of the operations at which a fault may begin. With -distinct, those are all that change
// something, and the first of each other operation on each file.
func candidates(operations []operation) (numbers []int) {
	selected, met := regexp.MustCompile(*only), map[string]bool{}
	for n, op := range operations {
		if selected.MatchString(op.String()) && (!*distinct || op.kind == change || !met[op.String()]) {
			numbers = append(numbers, n)
		}
		met[op.String()] = true
	}
	return numbers
}

// runStep returns the operations of the step. Their order varies a little between runs.
func (s *site) runStep(step func(fault), o outage) (seen, failed []operation) {
	var (
		failing kind
		began   time.Time
	)
	fails := func(op operation) bool {
		if len(seen) == o.first {
			failing, began = op.kind, time.Now()
		}
		seen = append(seen, op)
		if op.kind != failing || len(failed) == o.count || time.Since(began) > outageLimit {
			return false
		}
		failed = append(failed, op)
		return true
	}
	parent := s.t
	passed := parent.Run(fmt.Sprint(o.first, "+", o.count), func(t *testing.T) {
		s.t = t
		step(fails)
	})
	s.t = parent
	if !passed {
		parent.Logf("the fault above: %d operations from number %d on: %q", len(failed), o.first, failed[:min(8, len(failed))])
	}
	return seen, failed
}
