// Package memory calls every route of every API at two data sizes, and checks that no request holds much more memory than
// it has reserved from payload_memory. The requests are in testdata/requests.txt.
package memory

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

const (
	// allowance is what any request may hold besides its reservation. At the larger size, that is 650 bytes for each row of a table.
	allowance = 1 << 20

	// tries is how often a request must exceed its allowance to fail. The node's background work also uses the heap.
	tries = 5

	// exactHeap stops the program during a garbage collection. Otherwise, garbage that is made meanwhile counts as live.
	exactHeap = "gcstoptheworld=1"
)

// sizes are the numbers of rows in each table. The larger one exceeds a page.
var sizes = []int{400, 1600}

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
	if strings.Contains(os.Getenv("GODEBUG"), exactHeap) {
		os.Exit(m.Run())
	}
	again := exec.Command(os.Args[0], os.Args[1:]...)
	again.Env = append(os.Environ(), "GODEBUG="+os.Getenv("GODEBUG")+","+exactHeap)
	again.Stdout, again.Stderr = os.Stdout, os.Stderr
	if err := again.Run(); err != nil {
		if _, failed := errors.AsType[*exec.ExitError](err); !failed {
			fmt.Fprintln(os.Stderr, err)
		}
		os.Exit(1)
	}
}

func TestEveryRouteHasARequest(t *testing.T) {
	testtier.Gate(t)
	routes, called := allRoutes(t), map[string]bool{}
	for _, r := range readRows(t) {
		if called[r.route()] = true; !slices.Contains(routes, r.route()) {
			t.Errorf("%s: there is no such route", r)
		}
	}
	for _, route := range routes {
		if !called[route] {
			t.Errorf("%s has no request in %s", route, requestsFile)
		}
	}
}

func TestRequestsHoldOnlyWhatTheyReserve(t *testing.T) {
	testtier.Gate(t)
	s, rows := startStore(t), readRows(t)
	for _, size := range sizes {
		s.fill(size)
		// A request cannot hold more than it allocates, so only the others need the slow measurement.
		suspects := map[*row]usage{}
		for _, r := range rows {
			if allocated := allocatedBy(s.prepare(r)); allocated > r.limit(size) {
				suspects[r] = usage{held: allocated}
			}
		}
		if t.Failed() {
			return
		}
		for try := 0; try < tries && len(suspects) > 0; try++ {
			s.measure(rows, suspects, time.Duration(try)*time.Second/2)
		}
		for _, r := range rows {
			if u, ok := suspects[r]; ok {
				t.Errorf("%s: with %d rows, it holds %d KiB and has reserved %d KiB", r, size, u.held>>10, u.reserved>>10)
			}
		}
	}
}

// measure sends the requests again, and removes each suspect that stays within its limit. The pause before a suspect lets the
// background work of earlier requests end, which would otherwise disturb every try alike.
func (s *store) measure(rows []*row, suspects map[*row]usage, pause time.Duration) {
	for part := range sections(rows) {
		if !slices.ContainsFunc(part, func(r *row) bool { return suspects[r] != usage{} }) {
			continue
		}
		for _, r := range part {
			send := s.prepare(r)
			least, suspect := suspects[r]
			if !suspect {
				send()
				continue
			}
			time.Sleep(pause)
			switch u := heldBy(send, s.Node(1).ReservedMemory); {
			case u.unreserved() <= r.limit(s.size):
				delete(suspects, r)
			case u.unreserved() < least.unreserved():
				suspects[r] = u
			}
		}
	}
}

// usage is the memory of a request at one moment, in bytes.
type usage struct{ held, reserved int64 }

func (u usage) unreserved() int64 { return u.held - u.reserved }

func readMetric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

func allocated() int64 { return readMetric("/gc/heap/allocs:bytes") }

func allocatedBy(send func()) int64 {
	before := allocated()
	send()
	return allocated() - before
}

func liveHeap() int64 {
	runtime.GC()
	return readMetric("/gc/heap/live:bytes")
}

// heldBy samples the live heap while send runs, and returns the moment with the most unreserved memory. What is still live
// afterwards, such as a cache, does not count. A busy machine takes fewer samples, which can hide a fault but not invent one.
func heldBy(send func(), reserved func() int64) (worst usage) {
	runtime.GC() // a sync.Pool is empty after two collections
	before, done := liveHeap(), make(chan struct{})
	go func() {
		defer close(done)
		send()
	}()
	first := allocated()
	for next := first + allowance/4; ; runtime.Gosched() {
		select {
		case <-done:
			runtime.GC()
			worst.held = max(worst.held-max(before, liveHeap()), 0)
			runtime.KeepAlive(send) // and the body that it has sent
			return worst
		default:
		}
		if now := allocated(); now >= next {
			u := usage{reserved: reserved()}
			u.held = liveHeap()
			if u.reserved = max(u.reserved, reserved()); u.unreserved() > worst.unreserved() {
				worst = u
			}
			next = now + max(allowance/4, (now-first)/8)
		}
	}
}
