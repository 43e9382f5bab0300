package shares

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
)

// client returns a Client with user u and the address 127.0.0.a.
func client(u string, a byte) Client {
	return Client{User: u, Address: netip.AddrFrom4([4]byte{127, 0, 0, a})}
}

func (p *Pool) leaseOf(t *testing.T, c Client) *Lease { return p.Lease(With(t.Context(), c, nil)) }

// takeAll takes one unit at a time until the pool refuses, and returns the total.
func takeAll(l *Lease) (n int64) {
	for l.Try(1) {
		n++
	}
	return n
}

func TestGreedyClientsLeaveSomething(t *testing.T) {
	const all = 120_000
	for hogs, want := range map[int]int64{1: 30_000, 2: 24_000, 5: 12_000, 10: 4_000} {
		p := New(all)
		for i := range 2 * hogs { // each client takes a second lease, which must not get it a larger share
			takeAll(p.leaseOf(t, client("", byte(i%hogs))))
		}
		if free := p.Free(); free < want {
			t.Errorf("%d greedy clients leave %d of %d, want %d", hogs, free, all, want)
		}
		for name, other := range map[string]Client{"elsewhere": client("", 100), "with a key, at the same address": client("usr-a", 0)} {
			l := p.leaseOf(t, other)
			if got := takeAll(l); got < want/6 {
				t.Errorf("a client %s gets %d beside %d greedy ones", name, got, hogs)
			}
			l.Release()
		}
	}
}

func TestAHostIsOneClientWithAllItsAddresses(t *testing.T) {
	p := New(100)
	for i := range 200 {
		p.Lease(With(t.Context(), Client{Address: netip.AddrFrom16([16]byte{0x20, 1, 8: byte(i), 15: 1})}, nil)).Try(1)
	}
	if free := p.Free(); free < 25 {
		t.Errorf("a host with many addresses leaves %d of 100", free)
	}
}

func TestTheClientThatHoldsLeastIsServedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(100)
		hog := p.leaseOf(t, client("", 1))
		if err := hog.Wait(t.Context(), 1000, Patience); err != nil { // takes the whole pool
			t.Fatal(err)
		}
		order := make(chan string, 3)
		ask := func(name string, c Client, n int64) {
			go func() {
				l := p.leaseOf(t, c)
				if err := l.Wait(t.Context(), n, Patience); err != nil {
					t.Errorf("%s: %v", name, err)
				}
				order <- name
				time.Sleep(time.Millisecond)
				l.Release()
			}()
			synctest.Wait()
		}
		ask("the hog", client("", 1), 1)
		ask("the large request", client("", 2), 90)
		ask("the small request", client("", 3), 20)
		hog.Return(85)
		synctest.Wait()
		if len(order) > 0 {
			t.Errorf("%s overtook the large request", <-order)
		}
		hog.Return(10)
		synctest.Wait()
		if len(order) != 1 || <-order != "the large request" {
			t.Error("the large request was not the only one served")
		}
		<-order
		<-order
		hog.Release()
		time.Sleep(time.Second)
		if p.Free() != 100 {
			t.Errorf("%d are free in the end", p.Free())
		}
	})
}

// line is a fake client connection that releases its lease when it is cut.
type line struct {
	*Lease
	slow bool
	cut  int
}

func (l *line) Slow() bool { return l.slow }
func (l *line) Cut()       { l.cut++; l.Release() }

// Slow clients are disconnected only while other requests are waiting. The pool starts with the client that holds
// the most, cuts only as many connections as needed, and never cuts a client that holds less than the waiter.
func TestSlowClientsAreCutOffForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(100)
		hold := func(c Client, n int64, slow bool) *line {
			l := &line{slow: slow}
			l.Lease = p.Lease(With(t.Context(), c, l))
			p.mu.Lock()
			p.move(l.Lease, n)
			p.mu.Unlock()
			return l
		}
		quick := hold(client("", 1), 30, false)
		greedy := []*line{hold(client("", 2), 20, true), hold(client("", 2), 20, true), hold(client("", 2), 20, true)}
		modest := hold(client("", 3), 5, true)
		time.Sleep(time.Hour)
		if modest.cut+greedy[0].cut+greedy[1].cut+greedy[2].cut > 0 {
			t.Error("slow clients are cut off while the queue is empty")
		}
		began := time.Now()
		other := p.leaseOf(t, client("", 4))
		if err := other.Wait(t.Context(), 25, Patience); err != nil || time.Since(began) != stuckAfter {
			t.Errorf("Wait = %v after %v", err, time.Since(began))
		}
		synctest.Wait() // wait until all calls of Cut have finished
		if n := greedy[0].cut + greedy[1].cut + greedy[2].cut; n != 2 || quick.cut+modest.cut > 0 {
			t.Errorf("%d greedy clients were cut off, quick ones %d, modest ones %d; want 2 greedy ones", n, quick.cut, modest.cut)
		}
		err := other.Wait(t.Context(), 50, Patience)
		synctest.Wait()
		if err == nil || modest.cut > 0 {
			t.Errorf("a modest client was cut off for a client that holds more: %d, %v", modest.cut, err)
		}
	})
}

func TestWaitingEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(10)
		hog := p.leaseOf(t, client("", 1))
		hog.Try(10)
		l := p.leaseOf(t, client("", 2))
		began := time.Now()
		if err := l.Wait(t.Context(), 1, Patience); !errors.Is(err, ErrBusy) || time.Since(began) != Patience {
			t.Errorf("Wait = %v after %s, want %v after %s", err, time.Since(began), ErrBusy, Patience)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := l.Wait(ctx, 1, Patience); !errors.Is(err, context.Canceled) {
			t.Errorf("Wait with a cancelled context = %v", err)
		}
		hog.Release()
		if hog.Try(1) {
			t.Error("a lease that has ended takes more")
		}
		if len(p.waiting) > 0 {
			t.Errorf("%d clients wait still", len(p.waiting))
		}
	})
}

// Clients take, wait for and return capacity in random order. The totals must always add up, no waiter may be left
// waiting for an amount that it could have, and everything must be free at the end.
func TestNothingIsLost(t *testing.T) {
	rnd := testrand.New(t)
	synctest.Test(t, func(t *testing.T) {
		const all = 1000
		p := New(all)
		for range 40 {
			c := client([]string{"", "usr-a", "usr-b"}[rnd.IntN(3)], byte(rnd.IntN(4)))
			steps := make([][2]int64, 30)
			for i := range steps {
				steps[i] = [2]int64{rnd.Int64N(6), rnd.Int64N(all / 3)}
			}
			go func() {
				l := p.leaseOf(t, c)
				defer l.Release()
				for _, step := range steps {
					switch n := step[1]; step[0] {
					case 0:
						l.Try(n)
					case 1:
						l.Return(n)
					case 2:
						l.Keep(n)
					case 3:
						_ = l.Wait(t.Context(), n, time.Duration(n)*time.Millisecond)
					default:
						time.Sleep(time.Duration(n) * time.Millisecond)
					}
				}
			}()
		}
		for range 1000 {
			synctest.Sleep(10 * time.Millisecond)
			p.mu.Lock()
			sum := p.free
			for _, n := range p.users {
				sum += n
			}
			for _, n := range p.addresses {
				sum -= n
			}
			if p.free < 0 || sum != p.free {
				t.Fatalf("%d are free, users have %v, addresses %v", p.free, p.users, p.addresses)
			}
			if w := p.first(); w != nil && p.admits(w.lease, w.n) {
				t.Fatalf("one waits for %d while %d are free", w.n, p.free)
			}
			p.mu.Unlock()
		}
		if p.Free() != all || len(p.users)+len(p.addresses)+len(p.waiting)+len(p.lines) > 0 {
			t.Errorf("%d of %d are free in the end; %v, %v, %v", p.Free(), all, p.users, p.addresses, p.waiting)
		}
	})
}
