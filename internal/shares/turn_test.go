package shares

import (
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOneClientsListingsLeaveTurnsForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, address := New(1<<30), netip.MustParseAddr("192.0.2.1")
		crowd := 4 * p.turns.Total()
		var computing atomic.Int64
		for range crowd {
			go func() {
				p.AwaitTurn(With(t.Context(), Client{User: "greedy", Address: address}, nil))
				computing.Add(1)
			}()
		}
		synctest.Wait()
		if n := computing.Load(); n == 0 || n >= p.turns.Total() {
			t.Errorf("%d requests of one client compute at once, with %d turns", n, p.turns.Total())
		}
		began := time.Now()
		if p.AwaitTurn(With(t.Context(), Client{User: "other", Address: address}, nil)); time.Since(began) > 0 {
			t.Errorf("another client waited for %s", time.Since(began))
		}
		time.Sleep(turnPatience)
		synctest.Wait()
		if n := computing.Load(); n != crowd {
			t.Errorf("%d of %d requests proceed although no turn ends", n, crowd)
		}
	})
}
