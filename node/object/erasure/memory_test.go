package erasure

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
)

// TestReservationsDoNotGrowWithThePart checks that, for parts longer than a few stripes, the reserved memory
// depends only on the scheme and not on the size.
func TestReservationsDoNotGrowWithThePart(t *testing.T) {
	s := layout.Scheme{Data: 4, Parity: 2}
	const all = 1 << 40
	cost := func(reserve func(e *Engine) (*shares.Lease, error)) int64 {
		memory := shares.New(all)
		lease, err := reserve(New(Config{Memory: memory}))
		if err != nil {
			t.Fatal(err)
		}
		defer lease.Release()
		return all - memory.Free()
	}
	write := func(size int64) int64 {
		return cost(func(e *Engine) (*shares.Lease, error) {
			return e.reserve(t.Context(), shares.Writing, writeMemory(s, size))
		})
	}
	read := func(size int64) int64 {
		return cost(func(e *Engine) (*shares.Lease, error) { return e.ReserveRead(t.Context(), s, size) })
	}
	if small, large := write(64<<10), write(16<<20); small >= large || large > 3<<19 {
		t.Errorf("a write of 64 KiB reserves %d bytes, of 16 MiB %d", small, large)
	}
	if large, huge, unknown := write(16<<20), write(5<<30), write(-1); large != huge || huge != unknown {
		t.Errorf("writes reserve %d, %d, %d bytes", large, huge, unknown)
	}
	if small, large, huge := read(1), read(16<<20), read(5<<30); small >= large || large != huge || large > 4<<20 {
		t.Errorf("reads reserve %d, %d, %d bytes", small, large, huge)
	}
}
