package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"
)

// traffic is a client with its own ledger. It never repeats a request, and no request may fail unless a fault excuses it.
type traffic struct {
	c       *cluster
	stopped chan struct{}
	done    sync.WaitGroup

	mu       sync.Mutex
	serving  map[*machine]time.Time // since when
	excused  time.Time              // requests that began before this may fail
	restarts bool                   // nodes refuse connections in turn
	requests int
}

func startTraffic(c *cluster, seed uint64) *traffic {
	tr := &traffic{c: c, stopped: make(chan struct{}), serving: map[*machine]time.Time{}}
	for _, m := range c.members() {
		tr.add(m)
	}
	for client := range uint64(2) {
		tr.done.Go(func() { tr.run(client, rand.New(rand.NewPCG(seed, client))) })
	}
	return tr
}

func (tr *traffic) change(do func()) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	do()
}

// add and drop do what a proxy would.
func (tr *traffic) add(m *machine)  { tr.change(func() { tr.serving[m] = time.Now() }) }
func (tr *traffic) drop(m *machine) { tr.change(func() { delete(tr.serving, m) }) }

// crash excuses the requests that are running, and those until the cluster has noticed.
func (tr *traffic) crash() { tr.change(func() { tr.excused = time.Now().Add(5 * time.Second) }) }

// stop returns when each client has read its whole ledger.
func (tr *traffic) stop() {
	close(tr.stopped)
	tr.done.Wait()
}

// send reports whether a request has succeeded. It fails the test for an error without an excuse.
func (tr *traffic) send(rnd *rand.Rand, method string, o object, body []byte) (response []byte, ok bool) {
	var m *machine
	tr.change(func() {
		all := slices.SortedFunc(maps.Keys(tr.serving), func(a, b *machine) int { return a.host - b.host })
		m, tr.requests = all[rnd.IntN(len(all))], tr.requests+1
	})
	began := time.Now()
	response, err := m.request(method, o.path(), body)
	if err == nil || o.Deleted && hasStatus(err, http.StatusNotFound) {
		return response, err == nil
	}
	tr.change(func() {
		since, serves := tr.serving[m]
		unanswered := !errors.As(err, new(refusal))
		excused := !serves || since.After(began) || began.Before(tr.excused) || tr.restarts && unanswered
		if !excused || hasStatus(err, http.StatusNotFound) {
			tr.c.t.Errorf("%s: %s %s after %s: %v", began.Format(time.TimeOnly), method, o.Key, time.Since(began), err)
		}
	})
	return nil, false
}

func (tr *traffic) check(rnd *rand.Rand, o object) {
	if got, ok := tr.send(rnd, http.MethodGet, o, nil); ok && (o.Deleted || !bytes.Equal(got, o.body())) {
		tr.c.t.Errorf("the response for %+v contradicts the ledger", o)
	}
}

func (tr *traffic) run(client uint64, rnd *rand.Rand) {
	var ledger []object
	for serial := 0; ; serial++ {
		select {
		case <-tr.stopped:
			for _, o := range ledger {
				tr.check(rnd, o)
			}
			return
		case <-tr.c.t.Context().Done():
			return
		case <-time.After(100 * time.Millisecond):
		}
		at := rnd.IntN(max(len(ledger), 1))
		switch kind := rnd.IntN(10); {
		case kind < 3 || len(ledger) == 0:
			o := object{Key: fmt.Sprintf("traffic-%d-%d", client, serial), Size: []int{100, 9000, 70_000, 150_000}[rnd.IntN(4)]}
			if _, ok := tr.send(rnd, http.MethodPut, o, o.body()); ok {
				ledger = append(ledger, o)
			}
		case kind < 5:
			if _, ok := tr.send(rnd, http.MethodDelete, ledger[at], nil); ok {
				ledger[at].Deleted = true
			} else { // either result is right
				ledger = slices.Delete(ledger, at, at+1)
			}
		default:
			tr.check(rnd, ledger[at])
		}
	}
}
