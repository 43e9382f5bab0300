package catalog

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// TakeDigest marks a point of the log. It changes nothing.
type TakeDigest struct{}

func (*TakeDigest) kind() commandKind { return kindTakeDigest }
func (*TakeDigest) code(*codec.Coder) {}

func (*TakeDigest) apply(m *Machine) (Result, error) {
	m.digestDue = true
	return Result{}, nil
}

// rowHash computes the digest of rows that are added in key order.
type rowHash struct {
	hash hash.Hash
	buf  []byte
}

const rowHashBuffer = 64 << 10

func newRowHash() *rowHash { return &rowHash{hash: sha256.New()} }

func (h *rowHash) add(key, value []byte) error {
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

func (h *rowHash) sum() [32]byte {
	h.flush()
	return [32]byte(h.hash.Sum(nil))
}

// DigestDue reports, once, that an applied entry has asked for a digest of the rows.
func (m *Machine) DigestDue() (due bool) {
	due, m.digestDue = m.digestDue, false
	return due
}
