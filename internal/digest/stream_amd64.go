package digest

import (
	"encoding/binary"
	"sync"
)

// state is how far both digests are.
type state struct {
	md5    [4]uint32
	sha256 [8]uint32 // in the order of the SHA instructions: F, E, B, A, H, G, D, C
}

var begin = state{
	md5:    [4]uint32{0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476},
	sha256: [8]uint32{0x9b05688c, 0x510e527f, 0xbb67ae85, 0x6a09e667, 0x5be0cd19, 0x1f83d9ab, 0xa54ff53a, 0x3c6ef372},
}

// sumMD5 finishes a copy of the MD5.
func (s state) sumMD5(in *input) (sum [16]byte) {
	end := binary.LittleEndian.AppendUint64(in.padded(), 8*in.size)
	oneMD5(&s, &end[0], len(end))
	for i, word := range s.md5 {
		binary.LittleEndian.PutUint32(sum[4*i:], word)
	}
	return sum
}

// sumSHA256 finishes a copy of the SHA-256.
func (s state) sumSHA256(in *input) (sum [32]byte) {
	end := binary.BigEndian.AppendUint64(in.padded(), 8*in.size)
	oneSHA256(&s, &end[0], len(end))
	for i, at := range [...]int{3, 2, 7, 6, 1, 0, 5, 4} {
		binary.BigEndian.PutUint32(sum[4*i:], s.sha256[at])
	}
	return sum
}

// stream is a state with the whole blocks that are waiting to be added to it.
type stream struct {
	state
	forMD5    []byte
	forSHA256 []byte     // as long as forMD5, or empty if only the MD5 is wanted
	wake      sync.Mutex // unlocked when the blocks are hashed or this stream leads; a channel could not cross synctest bubbles
	alone     [1]*stream // saves an allocation for each small piece
}

func (s *stream) advance(size int) {
	if size == len(s.forMD5) {
		s.forMD5, s.forSHA256 = nil, nil // the caller's buffer must not stay reachable while its client pauses
		return
	}
	s.forMD5 = s.forMD5[size:]
	if len(s.forSHA256) > 0 {
		s.forSHA256 = s.forSHA256[size:]
	}
}

func (s *stream) done() bool { return len(s.forMD5) == 0 }
