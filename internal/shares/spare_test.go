package shares

import (
	"testing"
	"testing/synctest"
)

func TestSpareMemoryLeavesEnoughForClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(96)
		spare := p.Spare()
		if !spare.Borrow(64) || spare.Borrow(1) || spare.Short() {
			t.Fatalf("%d of 96 are free, want a third", p.Free())
		}
		spare.Return(20)
		served := make(chan error)
		go func() { served <- p.Lease(t.Context()).Wait(t.Context(), 60, Patience) }()
		synctest.Wait()
		if !spare.Short() || spare.Borrow(1) {
			t.Error("a waiting client is ignored")
		}
		spare.Return(44)
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
}
