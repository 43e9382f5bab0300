package digest

import (
	"encoding/binary"
	"runtime"
	"sync"
)

// One MD5 cannot use a processor fully, because each step waits for the previous one. Vector lanes
// hash up to eight streams in the time of about two.
const (
	lanes = 8
	// minLanes is the number of streams from which lanes are faster than hashing one after another.
	minLanes = 3
	// minPairLanes is that number for streams whose SHA-256 then takes time of its own.
	minPairLanes = 4
	// minShared is the fewest bytes for which waiting for other streams is worthwhile.
	minShared = 32 << 10
)

// laned computes an MD5, together with those of other goroutines when processors are busy.
type laned struct {
	state
	in input
}

func (h *laned) Add(p []byte) {
	h.in.size += uint64(len(p))
	for len(p) > 0 {
		var whole []byte
		whole, p = h.in.cut(p)
		for len(whole) >= minShared {
			n := share(&h.md5, whole, minLanes)
			if n == 0 {
				break
			}
			whole = whole[n:]
		}
		for len(whole) > 0 {
			n := min(len(whole), atOnce)
			h.addMD5(whole[:n])
			whole = whole[n:]
		}
	}
}

func (h *laned) Sums() Sums { return Sums{MD5: h.sumMD5(&h.in)} }

// sumMD5 finishes a copy of the MD5.
func (s state) sumMD5(in *input) (sum [16]byte) {
	s.addMD5(binary.LittleEndian.AppendUint64(in.padded(), 8*in.size))
	for i, word := range s.md5 {
		binary.LittleEndian.PutUint32(sum[4*i:], word)
	}
	return sum
}

// group is the streams that are hashed together. The goroutine of the first one does the work.
type group struct {
	count  int
	states [lanes]*[4]uint32
	blocks [lanes][]byte

	running sync.RWMutex // locked until hashed is set
	hashed  int          // bytes of each stream
}

// forming holds the group that streams can still join.
var forming struct {
	sync.Mutex
	group *group
}

// share hashes some of the blocks together with other streams, and returns how many bytes. That is
// zero if too few others are ready.
//
// The first stream does not wait for a timer. It only yields its processor: on a busy node the other
// uploads run and join in the meantime, and on an idle one it continues at once, without lanes.
func share(md5 *[4]uint32, blocks []byte, least int) int {
	forming.Lock()
	g := forming.group
	first := g == nil
	if first {
		g = new(group)
		g.running.Lock()
		forming.group = g
	}
	g.states[g.count], g.blocks[g.count] = md5, blocks
	if g.count++; g.count == lanes {
		forming.group = nil
	}
	forming.Unlock()
	if !first {
		g.running.RLock()
		defer g.running.RUnlock()
		return g.hashed
	}
	defer g.running.Unlock()
	runtime.Gosched()
	forming.Lock()
	if forming.group == g {
		forming.group = nil
	}
	forming.Unlock()
	if g.count >= least {
		g.hash()
	}
	return g.hashed
}

// hash adds to each stream as many bytes as the shortest has. Unused lanes repeat other streams.
func (g *group) hash() {
	var state [4][lanes]uint32
	g.hashed = len(g.blocks[0])
	for lane := range g.count {
		g.hashed = min(g.hashed, len(g.blocks[lane]))
		for i, word := range g.states[lane] {
			state[i][lane] = word
		}
	}
	for at := 0; at < g.hashed; at += atOnce {
		var streams [lanes]*byte
		for lane := range streams {
			streams[lane] = &g.blocks[lane%g.count][at]
		}
		laneBlocks(&state, &streams, min(atOnce, g.hashed-at))
	}
	for lane := range g.count {
		for i := range state {
			g.states[lane][i] = state[i][lane]
		}
	}
}
