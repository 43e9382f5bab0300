package digest

// pair computes both digests at a time. Their blocks begin at different bytes once a piece
// has ended within one.
type pair struct {
	stream
	scheduler       *scheduler
	ofMD5, ofSHA256 input
}

func (h *pair) Next() { h.sha256, h.ofSHA256 = begin.sha256, input{} }

func (h *pair) Add(p []byte) {
	var m, s []byte
	h.ofMD5.size += uint64(len(p))
	h.ofSHA256.size += uint64(len(p))
	for restM, restS := p, p; ; {
		if len(m) == 0 {
			m, restM = h.ofMD5.cut(restM)
		}
		if len(s) == 0 {
			s, restS = h.ofSHA256.cut(restS)
		}
		switch n := min(len(m), len(s)); {
		case n > 0:
			h.forMD5, h.forSHA256 = m[:n], s[:n]
			h.scheduler.run(&h.stream)
			m, s = m[n:], s[n:]
		case len(m) > 0: // one block more than the other has
			oneMD5(&h.state, &m[0], len(m))
			m = nil
		case len(s) > 0:
			oneSHA256(&h.state, &s[0], len(s))
			s = nil
		default:
			return
		}
	}
}

func (h *pair) Sums() Sums { return Sums{MD5: h.sumMD5(&h.ofMD5), SHA256: h.sumSHA256(&h.ofSHA256)} }

// hashPairs adds size bytes to both digests of one or two streams.
func hashPairs(streams []*stream, size int) {
	a := streams[0]
	if len(streams) == 1 {
		onePair(&a.state, &a.forMD5[0], &a.forSHA256[0], size)
		return
	}
	b := streams[1]
	twoPairs(&a.state, &a.forMD5[0], &a.forSHA256[0], &b.state, &b.forMD5[0], &b.forSHA256[0], size)
}
