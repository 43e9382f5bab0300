package erasure

import (
	"bytes"
	"errors"
	"math/bits"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
)

// rebuiltChunk collects the blocks of a chunk.
type rebuiltChunk struct{ blocks [][]byte }

func (w *rebuiltChunk) WriteBlock(b []byte) error {
	w.blocks = append(w.blocks, bytes.Clone(b))
	return nil
}

// Every chunk must be rebuilt exactly as it was written, as long as the scheme tolerates the number of lost
// chunks. With one more loss, Rebuild must either fail with ErrTooFewShards or still give the exact result.
func TestEveryChunkIsRebuiltFromTheOthers(t *testing.T) {
	rng := testrand.New(t)
	e := newEngine(t, Config{})
	for _, name := range testSchemes {
		s := mustParse(t, name)
		for _, size := range boundarySizes(s) {
			body := randomBytes(rng, size)
			for i := range s.Total() {
				m := newMemory()
				store(t, e, m, s, body)
				want := m.chunks[i]
				for _, others := range []int{0, int(s.Parity) - 1, int(s.Parity)} {
					lost := uint32(1) << i
					for bits.OnesCount32(lost) <= others {
						lost |= 1 << rng.IntN(s.Total())
					}
					m.lose(s, lost)
					var w rebuiltChunk
					err := e.Rebuild(t.Context(), Source{Scheme: s, Size: int64(size), Open: m.open}, i, func() (BlockWriter, error) { return &w, nil })
					if others == int(s.Parity) {
						// A tiny part may occupy fewer than k data shards, so success is accepted too.
						if err != nil && !errors.Is(err, ErrTooFewShards) {
							t.Fatalf("%s, chunk %d, lost %b: %v", describe(name, size), i, lost, err)
						}
						if err != nil {
							continue
						}
					}
					if err != nil || len(w.blocks) != len(want) {
						t.Fatalf("%s, chunk %d, lost %b: %d blocks, want %d: %v", describe(name, size), i, lost, len(w.blocks), len(want), err)
					}
					for j := range want {
						if !bytes.Equal(w.blocks[j], want[j]) {
							t.Fatalf("%s, chunk %d, lost %b: block %d differs", describe(name, size), i, lost, j)
						}
					}
				}
			}
		}
	}
}
