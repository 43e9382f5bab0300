package digest

import (
	"encoding/binary"
	"slices"
)

const blockSize = 64 // of both digests

// atOnce is how much one call of blocks gets at most: nothing can interrupt it.
const atOnce = 64 << 10

// state is how far both digests are.
type state struct {
	md5    [4]uint32
	sha256 [8]uint32
}

var begin = state{
	md5: [4]uint32{0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476},
	sha256: [8]uint32{
		0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
	},
}

// pair computes both digests at a time. Their blocks begin at different bytes once a piece
// has ended within one.
type pair struct {
	state
	ofMD5, ofSHA256 input
}

func newPair() *pair { return &pair{state: begin} }

func (h *pair) Next() { h.sha256, h.ofSHA256 = begin.sha256, input{} }

func (h *pair) Add(p []byte) {
	var m, s []byte
	shared := hasLanes
	h.ofMD5.size += uint64(len(p))
	h.ofSHA256.size += uint64(len(p))
	for restM, restS := p, p; ; {
		if len(m) == 0 {
			m, restM = h.ofMD5.cut(restM)
		}
		if len(s) == 0 {
			s, restS = h.ofSHA256.cut(restS)
		}
		if n := min(len(m), len(s)); shared && n >= minShared {
			n = h.addShared(m[:n], s[:n])
			m, s, shared = m[n:], s[n:], n > 0
			continue
		}
		switch n := min(len(m), len(s), atOnce); {
		case n > 0:
			blocks(&h.md5, &h.sha256, m[:n], s[:n])
			m, s = m[n:], s[n:]
		case len(m) > 0: // one block more than the other has
			h.addMD5(m)
			m = nil
		case len(s) > 0:
			h.addSHA256(s)
			s = nil
		default:
			return
		}
	}
}

// addShared computes the MD5 in lanes, if enough other streams are ready, and returns how many bytes
// it has added to both digests.
func (h *pair) addShared(m, s []byte) int {
	n := share(&h.md5, m, minPairLanes)
	for piece := range slices.Chunk(s[:n], atOnce) {
		h.addSHA256(piece)
	}
	return n
}

// addMD5 adds a few blocks to the MD5 alone.
func (s *state) addMD5(p []byte) {
	var unused [8]uint32
	blocks(&s.md5, &unused, p, p)
}

func (s *state) addSHA256(p []byte) { sha256Blocks(&s.sha256, p) }

// Sums ends a copy of each digest. They differ in how the length is written.
func (h *pair) Sums() (sums Sums) {
	last := h.state
	sums.MD5 = last.sumMD5(&h.ofMD5)
	last.addSHA256(binary.BigEndian.AppendUint64(h.ofSHA256.padded(), 8*h.ofSHA256.size))
	for i, word := range last.sha256 {
		binary.BigEndian.PutUint32(sums.SHA256[4*i:], word)
	}
	return sums
}

// input is what one digest got.
type input struct {
	size  uint64
	open  int             // bytes that fill no block yet
	block [blockSize]byte // that they lie in
}

// cut returns the next whole blocks, which lie in p or here, and what is left of p. There
// are none if nothing is left.
func (in *input) cut(p []byte) (whole, rest []byte) {
	if in.open == 0 && len(p) >= blockSize {
		n := len(p) &^ (blockSize - 1)
		return p[:n], p[n:]
	}
	n := copy(in.block[in.open:], p)
	if in.open += n; in.open < blockSize {
		return nil, nil
	}
	in.open = 0
	return in.block[:], p[n:]
}

// padded returns the open block with what stands behind the last byte, up to the length.
func (in *input) padded() []byte {
	end := append(make([]byte, 0, 2*blockSize), in.block[:in.open]...)
	end = append(end, 0x80)
	for len(end)%blockSize != blockSize-8 {
		end = append(end, 0)
	}
	return end
}
