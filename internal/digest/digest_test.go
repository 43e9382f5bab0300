package digest

import (
	"crypto/md5"
	"crypto/sha256"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
)

// hashes are all that compute both digests here.
func hashes() map[string]Pieces {
	all := map[string]Pieces{"apart": newApart()}
	if fast {
		all["pair"] = newPair()
	}
	return all
}

// The digests are those of the standard library, however the bytes are cut.
func TestSums(t *testing.T) {
	random := testrand.New(t)
	whole := make([]byte, 3*atOnce)
	for i := range whole {
		whole[i] = byte(random.Uint32())
	}
	for size := range 3 * blockSize {
		check(t, whole[:size], func(int) int { return size })
	}
	for range 200 {
		most := 1 + random.IntN(2*atOnce)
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
	whole := make([]byte, 2*atOnce)
	for i := range whole {
		whole[i] = byte(random.Uint32())
	}
	for range 300 {
		most := 1 + random.IntN([]int{3 * blockSize, len(whole)}[random.IntN(2)])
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

func BenchmarkHash(b *testing.B) {
	p := make([]byte, 256<<10)
	all := map[string]Hash{"MD5 alone": New(false)}
	for name, h := range hashes() {
		all[name] = h
	}
	if fast {
		cut := newPair()
		cut.Add(p[:1])
		cut.Next()
		all["pair, cut within a block"] = cut
	}
	for name, h := range all {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(p)))
			for b.Loop() {
				h.Add(p)
			}
		})
	}
}
