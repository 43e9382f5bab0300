package digest

import (
	"runtime"
	"slices"
	"sync"
)

const (
	// stepSize is the most bytes of a stream that are hashed without interruption. Streams join a group between steps.
	// Fewer bytes than this are not worth a switch to another goroutine.
	stepSize = 32 << 10
	// longPiece is the size from which the time to wake a goroutine is negligible.
	longPiece = 256 << 10
)

// scheduler puts the streams of concurrent goroutines into groups. One goroutine of a group, its leader, hashes for all
// of them. No stream ever waits for a timer, or for data of another stream.
type scheduler struct {
	width int // the most streams that hash accepts
	hash  func(streams []*stream, size int)

	mu     sync.Mutex
	groups []*group
}

// group is streams that are hashed together. The first one is the leader. Other goroutines only append to the slice.
type group struct{ streams []*stream }

// run returns when the waiting blocks of s are hashed.
func (c *scheduler) run(s *stream) {
	if s.done() {
		return
	}
	if len(s.forMD5) < stepSize {
		s.alone[0] = s
		c.step(s.alone[:])
		return
	}
	s.wake.Lock()
	defer s.wake.Unlock()
	g, leads := c.join(s, runtime.GOMAXPROCS(0))
	if !leads {
		s.wake.Lock() // waits for releaseFinished
	}
	for yield := true; !s.done(); {
		if yield {
			runtime.Gosched() // on a busy node, other uploads run and join meanwhile
		}
		yield = c.step(c.members(g))
		if yield {
			c.releaseFinished(g)
		}
	}
}

// join adds s to the largest group that may take it, or to a new one.
func (c *scheduler) join(s *stream, processors int) (g *group, leads bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := c.groupLimit(len(s.forMD5), processors)
	for _, other := range c.groups {
		if len(other.streams) < limit && (g == nil || len(other.streams) > len(g.streams)) {
			g = other
		}
	}
	if g == nil {
		g = &group{streams: make([]*stream, 0, c.width)}
		c.groups = append(c.groups, g)
	}
	g.streams = append(g.streams, s)
	return g, len(g.streams) == 1
}

// groupLimit returns how large a group may become through a piece of the given size. Two streams take hardly longer than
// one. More save CPU time but slow each other down, so they are grouped only once hashing occupies half of the processors.
func (c *scheduler) groupLimit(size, processors int) int {
	switch {
	case len(c.groups) >= processors/2:
		return c.width
	case size >= longPiece:
		return 2
	}
	return 1
}

func (c *scheduler) members(g *group) []*stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	return g.streams
}

// step hashes the next blocks of the streams, and reports whether one of them is finished.
func (c *scheduler) step(streams []*stream) (finished bool) {
	size := stepSize
	for _, s := range streams {
		size = min(size, len(s.forMD5))
	}
	c.hash(streams, size)
	for _, s := range streams {
		s.advance(size)
		finished = finished || s.done()
	}
	return finished
}

// releaseFinished removes and wakes the finished streams. If the leader is among them, the next stream takes over.
func (c *scheduler) releaseFinished(g *group) {
	c.mu.Lock()
	defer c.mu.Unlock()
	leader, remaining := g.streams[0], g.streams[:0]
	for _, s := range g.streams {
		if !s.done() {
			remaining = append(remaining, s)
		} else if s != leader {
			s.wake.Unlock()
		}
	}
	g.streams = remaining
	if len(remaining) == 0 {
		c.groups = slices.DeleteFunc(c.groups, func(other *group) bool { return other == g })
	} else if remaining[0] != leader {
		remaining[0].wake.Unlock()
	}
}
