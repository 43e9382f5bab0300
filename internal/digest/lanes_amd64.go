package digest

import (
	"math"
	"time"
)

// lanes is the number of MD5s that fit into a vector register.
const lanes = 8

// laneHasher computes MD5s in vector lanes if there are enough streams.
type laneHasher struct {
	avx512 bool
	from   int // the number of streams from which lanes are faster than hashInTwos
}

// measureLanes finds out from how many streams the lanes are faster, which differs among processors. It takes less
// than a millisecond. A disturbed measurement affects only speed.
func measureLanes(avx512 bool) laneHasher {
	const size = 4 << 10
	blocks, streams := make([]byte, size), make([]*stream, lanes)
	for i := range streams {
		streams[i] = &stream{forMD5: blocks}
	}
	l := laneHasher{avx512: avx512, from: 2}
	inLanes := fastestOf(func() { l.hashInLanes(streams, size) })
	for l.from < lanes && fastestOf(func() { hashInTwos(streams[:l.from], size) }) < inLanes {
		l.from++
	}
	return l
}

func fastestOf(run func()) time.Duration {
	const tries = 8
	fastest := time.Duration(math.MaxInt64)
	for range tries {
		start := time.Now()
		run()
		fastest = min(fastest, time.Since(start))
	}
	return fastest
}

// hash adds size bytes to the MD5 of each stream.
func (l laneHasher) hash(streams []*stream, size int) {
	if len(streams) < l.from {
		hashInTwos(streams, size)
		return
	}
	l.hashInLanes(streams, size)
}

// hashInLanes lets unused lanes repeat other streams.
func (l laneHasher) hashInLanes(streams []*stream, size int) {
	var words [4][lanes]uint32
	var blocks [lanes]*byte
	for lane := range lanes {
		s := streams[lane%len(streams)]
		blocks[lane] = &s.forMD5[0]
		for i, word := range s.md5 {
			words[i][lane] = word
		}
	}
	if l.avx512 {
		lanesAVX512(&words, &blocks, size)
	} else {
		lanesAVX2(&words, &blocks, size)
	}
	for lane, s := range streams {
		for i := range words {
			s.md5[i] = words[i][lane]
		}
	}
}

// These functions add size bytes of each stream to its MD5. The size is a positive multiple of blockSize.

//go:noescape
func lanesAVX2(state *[4][lanes]uint32, streams *[lanes]*byte, size int)

//go:noescape
func lanesAVX512(state *[4][lanes]uint32, streams *[lanes]*byte, size int)

// sines are the constants of MD5, as RFC 1321 defines them.
var sines = func() (table [64]uint32) { //nolint:unused // the assembly code reads them
	for i := range table {
		table[i] = uint32(math.Abs(math.Sin(float64(i+1))) * (1 << 32))
	}
	return table
}()
