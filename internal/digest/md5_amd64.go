package digest

// sharedMD5 computes an MD5, together with those of other goroutines.
type sharedMD5 struct {
	stream
	scheduler *scheduler
	in        input
}

func (h *sharedMD5) Add(p []byte) {
	h.in.size += uint64(len(p))
	for len(p) > 0 {
		h.forMD5, p = h.in.cut(p)
		h.scheduler.run(&h.stream)
	}
}

func (h *sharedMD5) Sums() Sums { return Sums{MD5: h.sumMD5(&h.in)} }

// hashInTwos adds size bytes to the MD5 of each stream, without vector instructions.
func hashInTwos(streams []*stream, size int) {
	for ; len(streams) >= 2; streams = streams[2:] {
		a, b := streams[0], streams[1]
		twoMD5s(&a.state, &a.forMD5[0], &b.state, &b.forMD5[0], size)
	}
	for _, last := range streams {
		oneMD5(&last.state, &last.forMD5[0], size)
	}
}
