package digest

import (
	"crypto/md5"
	"crypto/sha256"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
)

func (f features) supported() bool {
	return (detected.avx2 || !f.avx2) && (detected.avx512 || !f.avx512) && (detected.sha || !f.sha)
}

func TestMain(m *testing.M) {
	for name, f := range map[string]features{
		"portable": {}, "AVX2": {avx2: true}, "AVX2+SHA": {avx2: true, sha: true}, "AVX-512": {avx2: true, avx512: true},
	} {
		if f.supported() {
			p := newProcessor(f)
			variants[name] = variant{p.newMD5, p.newPieces}
		}
	}
	m.Run()
}

// Any number of streams, each with its own state and alignment, gets the sums of the standard library.
func TestEveryLoopAgreesWithTheStandardLibrary(t *testing.T) {
	for name, loop := range map[string]struct {
		needs features
		width int
		hash  func([]*stream, int)
	}{
		"twos":    {features{avx2: true}, lanes, hashInTwos},
		"AVX2":    {features{avx2: true}, lanes, laneHasher{}.hashInLanes},
		"AVX-512": {features{avx2: true, avx512: true}, lanes, laneHasher{avx512: true}.hashInLanes},
		"pairs":   {features{avx2: true, sha: true}, 2, hashPairs},
	} {
		t.Run(name, func(t *testing.T) {
			if !loop.needs.supported() {
				t.Skip("SKIPPED: the processor lacks these instructions")
			}
			rnd := testrand.New(t)
			for round := range 8 * lanes {
				size := (1 + rnd.IntN(stepSize/blockSize)) * blockSize
				var streams []*stream
				var want []Sums
				for range 1 + round%loop.width {
					m := randomBytes(rnd, 2*size+8)[rnd.IntN(8):][:2*size]
					s := randomBytes(rnd, 2*size+8)[rnd.IntN(8):][:2*size]
					streams = append(streams, &stream{state: begin, forMD5: m, forSHA256: s})
					want = append(want, Sums{md5.Sum(m), sha256.Sum256(s)})
				}
				loop.hash(streams, size)
				for _, s := range streams {
					s.advance(size)
				}
				loop.hash(streams, size)
				for i, s := range streams {
					in := &input{size: uint64(2 * size)}
					if s.sumMD5(in) != want[i].MD5 || loop.needs.sha && s.sumSHA256(in) != want[i].SHA256 {
						t.Fatalf("stream %d of %d has a wrong sum of %d bytes", i, len(streams), in.size)
					}
				}
			}
		})
	}
}

func TestGroupsGrowOnlyWhenHalfOfTheProcessorsHash(t *testing.T) {
	for _, test := range []struct {
		processors, streams, size int
		want                      []int
	}{
		{1, 3, stepSize, []int{3}},
		{2, 10, longPiece, []int{8, 2}},
		{8, 5, longPiece, []int{2, 2, 1}},
		{8, 3, stepSize, []int{1, 1, 1}},
		{8, 12, longPiece, []int{7, 2, 2, 1}},
	} {
		c := &scheduler{width: lanes}
		for range test.streams {
			c.join(&stream{forMD5: make([]byte, test.size)}, test.processors)
		}
		var got []int
		for _, g := range c.groups {
			got = append(got, len(g.streams))
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%+v: got groups of %v", test, got)
		}
	}
}
