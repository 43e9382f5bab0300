package verify

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
)

// rowHash computes the digest of rows that are added in key order.
type rowHash struct {
	hash hash.Hash
	buf  []byte
}

const rowHashBuffer = 64 << 10

func NewRowHash() *rowHash { return &rowHash{hash: sha256.New()} }

func (h *rowHash) Add(key, value []byte) error {
	h.buf = binary.LittleEndian.AppendUint32(h.buf, uint32(len(key)))
	h.buf = binary.LittleEndian.AppendUint32(h.buf, uint32(len(value)))
	if h.buf = append(append(h.buf, key...), value...); len(h.buf) >= rowHashBuffer {
		h.flush()
	}
	return nil
}

func (h *rowHash) flush() {
	h.hash.Write(h.buf)
	h.buf = h.buf[:0]
}

func (h *rowHash) Sum() [32]byte {
	h.flush()
	return [32]byte(h.hash.Sum(nil))
}
