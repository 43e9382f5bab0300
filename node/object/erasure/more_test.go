package erasure

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
)

// Next and More must return the exact bytes of any range, several blocks at a time, even if a data chunk has to be
// reconstructed. The buffers that their results keep in use must not exceed HeldByBatch.
func TestMoreReturnsWhatFollows(t *testing.T) {
	rnd := testrand.New(t)
	for _, scheme := range []string{"1+1", "2+1", "3+2", "4+2", "10+2"} {
		e, s, m := newEngine(t, Config{}), mustParse(t, scheme), newMemory()
		m.inRuns = true
		body := randomBytes(rnd, 20*s.StripeSize()+rnd.IntN(s.StripeSize()))
		store(t, e, m, s, body)
		most := 0
		for round := range 20 {
			from := rnd.IntN(len(body) / 2)
			want := body[from:][:1+rnd.IntN(len(body)-from)]
			src := Source{Scheme: s, Size: int64(len(body)), Open: m.open, Run: WideRun(s), Last: uint32(round % 2)}
			r, err := e.Open(t.Context(), src, int64(from), int64(len(want)))
			if err != nil {
				t.Fatal(err)
			}
			var got []byte
			for first, err := r.Next(); !errors.Is(err, io.EOF); first, err = r.Next() {
				if err != nil {
					t.Fatal(err)
				}
				blocks := r.More([][]byte{first})
				got, most = append(got, bytes.Join(blocks, nil)...), max(most, len(blocks))
				if held := blocksBehind(r) * layout.BlockSize; held > HeldByBatch(s) {
					t.Fatalf("%s: a batch holds %d bytes, more than %d", s, held, HeldByBatch(s))
				}
			}
			if err := r.Close(); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%s: %d bytes from %d: got %d other bytes, %v", s, len(want), from, len(got), err)
			}
		}
		if most < maxRun {
			t.Errorf("%s: at most %d blocks came together", s, most)
		}
	}
}

func blocksBehind(r *Reader) (blocks int64) {
	seen := map[*buffer]bool{}
	for _, b := range r.out {
		if !seen[b] {
			seen[b] = true
			blocks += int64(cap(b.shards))
		}
	}
	return blocks
}
