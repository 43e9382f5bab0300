package digest

import (
	"crypto/md5"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
)

func randomBytes(rnd *rand.Rand, n int) []byte {
	p := make([]byte, n)
	for i := range p {
		p[i] = byte(rnd.Uint32())
	}
	return p
}

// Any number of streams, each with its own state, length and alignment, gets the sums of crypto/md5.
func TestLanesAgreeWithThePortableMD5(t *testing.T) {
	if !hasLanes {
		t.Skip("SKIPPED: the processor has no AVX-512")
	}
	rnd := testrand.New(t)
	for round := range 8 * lanes {
		g := &group{count: 1 + round%lanes}
		hashes, payloads := make([]laned, g.count), make([][]byte, g.count)
		for i := range hashes {
			head, size := rnd.IntN(4)*blockSize, (1+rnd.IntN(3*atOnce/blockSize))*blockSize
			payloads[i] = randomBytes(rnd, head+size+rnd.IntN(200)+7)[rnd.IntN(8):]
			hashes[i].state = begin
			hashes[i].Add(payloads[i][:head])
			g.states[i], g.blocks[i] = &hashes[i].md5, payloads[i][head:][:size]
		}
		g.hash()
		for i, p := range payloads {
			h := &hashes[i]
			h.in.size += uint64(g.hashed)
			h.Add(p[h.in.size:])
			if got, want := h.Sums().MD5, md5.Sum(p); got != want || g.hashed == 0 {
				t.Fatalf("stream %d of %d, %d of %d bytes in lanes: got %x, want %x", i, g.count, g.hashed, len(p), got, want)
			}
		}
	}
}

func TestConcurrentStreamsKeepTheirOwnSums(t *testing.T) {
	rnd := testrand.New(t)
	payload := randomBytes(rnd, 2<<20)
	var streams sync.WaitGroup
	for i := range 3 * lanes {
		own := rand.New(rand.NewPCG(rnd.Uint64(), 0))
		streams.Go(func() {
			h, p := New(i%2 == 0), payload[own.IntN(len(payload)):]
			for rest := p; len(rest) > 0; {
				n := min(len(rest), own.IntN(4*minShared))
				h.Add(rest[:n])
				rest = rest[n:]
			}
			if got, want := h.Sums().SHA256, sha256.Sum256(p); i%2 == 0 && got != want {
				t.Errorf("%d bytes: got SHA-256 %x, want %x", len(p), got, want)
			}
			if got, want := h.Sums().MD5, md5.Sum(p); got != want {
				t.Errorf("%d bytes: got %x, want %x", len(p), got, want)
			}
		})
	}
	streams.Wait()
}

func BenchmarkStreams(b *testing.B) {
	payload := make([]byte, 256<<10)
	for _, count := range []int{1, 2, 4, 8, 16} {
		for name, fresh := range map[string]func() Hash{"shipped": func() Hash { return New(false) }, "portable": func() Hash { return alone{md5.New()} }} {
			b.Run(fmt.Sprintf("streams=%d/%s", count, name), func(b *testing.B) {
				b.SetBytes(int64(count * len(payload)))
				var streams sync.WaitGroup
				for range count {
					streams.Go(func() {
						h := fresh()
						for range b.N {
							h.Add(payload)
						}
					})
				}
				streams.Wait()
			})
		}
	}
}
