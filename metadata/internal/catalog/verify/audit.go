package verify

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Audit computes the SHA-256 digest of all rows (key-value pairs) in a snapshot of the registry, and checks that
// the rows are consistent with each other. One scan does both. If that scan finds an inconsistency, Audit may scan
// the rows again to identify the bad ones.
//
// After every 256 KiB of rows, Audit calls pace with the time that it spent on those rows. pace can sleep to
// throttle the scan, or return an error to abort it.
func Audit(rows pebble.Reader, pace func(took time.Duration) error) (digest [32]byte, result maintenance.AuditResult, err error) {
	const stretch = 256 << 10 // bytes of rows between calls of pace
	at, err := txn.ReadPosition(rows)
	if err != nil {
		return digest, result, err
	}
	read, since := 0, time.Now()
	source := func(prefix []byte, visit func(key, value []byte) error) error {
		return txn.Scan(rows, prefix, func(key, value []byte) error {
			if read += len(key) + len(value); read >= stretch {
				if err := pace(time.Since(since)); err != nil {
					return err
				}
				read, since = 0, time.Now()
			}
			return visit(key, value)
		})
	}
	hash := NewRowHash()
	k, err := Checker{Source: source, Index: at.Index, Visit: hash.Add, lenient: true}.Run()
	if err != nil {
		return digest, result, err
	}
	return hash.Sum(), maintenance.AuditResult{Index: at.Index, Problems: shorten(slices.Concat(k.Problems, k.DerivedProblems)), IndexProblems: shorten(k.IndexProblems), Unsafe: k.unsafe || len(k.IndexProblems) > 0}, nil
}

// shorten limits the number and length of problem messages, so that they fit in an AuditResult.
func shorten(problems []string) []string {
	problems = slices.Clone(problems[:min(len(problems), maintenance.MaxAuditProblems)])
	for i, p := range problems {
		if len(p) > maintenance.MaxAuditProblemSize {
			const gap, half = "...", (maintenance.MaxAuditProblemSize - 3) / 2 // cut out the middle of the message, which is where a long object key would appear
			problems[i] = strings.ToValidUTF8(p[:half]+gap+p[len(p)-half:], "")
		}
	}
	return problems
}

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
