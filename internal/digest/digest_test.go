package digest

import (
	"crypto/md5"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
)

// variant is the code that one kind of processor runs.
type variant struct {
	newMD5    func() Hash
	newPieces func() Pieces
}

// variants are all that this processor can run.
var variants = map[string]variant{"shipped": {func() Hash { return New(false) }, NewPieces}}

const longInput = 192 << 10

func hashes() map[string]Pieces {
	all := map[string]Pieces{}
	for name, v := range variants {
		all[name] = v.newPieces()
	}
	return all
}

// The digests are those of the standard library, however the bytes are cut.
func TestSums(t *testing.T) {
	random := testrand.New(t)
	whole := make([]byte, longInput)
	for i := range whole {
		whole[i] = byte(random.Uint32())
	}
	for size := range 3 * md5.BlockSize {
		check(t, whole[:size], func(int) int { return size })
	}
	for range 200 {
		most := 1 + random.IntN(longInput)
		check(t, whole[:random.IntN(len(whole))], func(left int) int { return min(left, random.IntN(most+1)) })
	}
}

// check writes p in pieces of the lengths that cut says.
func check(t *testing.T, p []byte, cut func(left int) int) {
	t.Helper()
	want := Sums{md5.Sum(p), sha256.Sum256(p)}
	for name, h := range hashes() {
		for rest := p; len(rest) > 0; {
			n := cut(len(rest))
			h.Add(rest[:n])
			h.Sums() // changes nothing
			rest = rest[n:]
		}
		if got := h.Sums(); got != want {
			t.Fatalf("%s of %d bytes: %x, want %x", name, len(p), got, want)
		}
	}
	alone := New(false)
	alone.Add(p)
	if got := alone.Sums(); got != (Sums{MD5: want.MD5}) {
		t.Fatalf("MD5 alone of %d bytes: %x, want %x", len(p), got, want.MD5)
	}
}

// The SHA-256 restarts at the end of each piece, while the MD5 continues across pieces.
func TestPieces(t *testing.T) {
	random := testrand.New(t)
	whole := make([]byte, longInput)
	for i := range whole {
		whole[i] = byte(random.Uint32())
	}
	for range 300 {
		most := 1 + random.IntN([]int{3 * md5.BlockSize, len(whole)}[random.IntN(2)])
		all, to := hashes(), 0
		for range 8 {
			from := to
			to = min(len(whole), from+random.IntN(most+1))
			middle := from + random.IntN(to-from+1)
			want := Sums{md5.Sum(whole[:to]), sha256.Sum256(whole[from:to])}
			for name, h := range all {
				h.Next()
				h.Add(whole[from:middle])
				h.Add(whole[middle:to])
				if got := h.Sums(); got != want {
					t.Fatalf("%s of the piece from %d to %d: %x, want %x", name, from, to, got, want)
				}
			}
		}
	}
}

func randomBytes(rnd *rand.Rand, n int) []byte {
	p := make([]byte, n)
	for i := range p {
		p[i] = byte(rnd.Uint32())
	}
	return p
}

func TestConcurrentStreamsKeepTheirOwnSums(t *testing.T) {
	rnd := testrand.New(t)
	payload := randomBytes(rnd, 2<<20)
	var streams sync.WaitGroup
	for name, v := range variants {
		for i := range 24 {
			own := rand.New(rand.NewPCG(rnd.Uint64(), 0))
			streams.Go(func() {
				p := payload[own.IntN(len(payload)):]
				h, want := v.newMD5(), Sums{MD5: md5.Sum(p)}
				if i%2 == 0 {
					h, want.SHA256 = v.newPieces(), sha256.Sum256(p)
				}
				for rest := p; len(rest) > 0; {
					n := min(len(rest), own.IntN(2*longInput))
					h.Add(rest[:n])
					rest = rest[n:]
				}
				if got := h.Sums(); got != want {
					t.Errorf("%s, %d bytes: got %x, want %x", name, len(p), got, want)
				}
			})
		}
	}
	streams.Wait()
}

// Run it with -cpu 1 to compare CPU time.
func BenchmarkStreams(b *testing.B) {
	for _, name := range slices.Sorted(maps.Keys(variants)) {
		for _, count := range []int{1, 2, 4, 8} {
			v := variants[name]
			b.Run(fmt.Sprintf("%s/MD5/%d", name, count), func(b *testing.B) { benchmarkStreams(b, count, v.newMD5) })
			b.Run(fmt.Sprintf("%s/both/%d", name, count), func(b *testing.B) { benchmarkStreams(b, count, v.newPieces) })
		}
	}
}

func benchmarkStreams[H Hash](b *testing.B, count int, fresh func() H) {
	payload := make([]byte, 256<<10)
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
}
