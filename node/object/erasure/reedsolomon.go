package erasure

import (
	"fmt"

	"github.com/klauspost/reedsolomon"

	"github.com/partstore/partstore/internal/layout"
)

// Coder computes the parity shards of a stripe, and reconstructs missing shards. It does no I/O and is safe for
// concurrent use. All shards of a stripe have the same length, which is at least 1.
type Coder interface {
	// Encode fills the parity shards from the data shards.
	Encode(shards [][]byte) error

	// Reconstruct computes each shard i for which wanted[i] is true. wanted has one element for each shard of the
	// scheme. A wanted shard must have length zero and enough capacity for the result. Other empty shards are
	// treated as missing and are left empty.
	//
	// At least as many shards must be present as the scheme has data shards. Reconstruct cannot detect a corrupt
	// shard, so the caller must have verified them.
	Reconstruct(shards [][]byte, wanted []bool) error
}

// reedSolomon is the Coder that is used for all stored data.
type reedSolomon struct{ enc reedsolomon.Encoder }

// NewReedSolomon returns the Reed–Solomon coder of a scheme.
func NewReedSolomon(s layout.Scheme) (Coder, error) {
	// Requests already run in parallel, so splitting one stripe among goroutines would cost more than it gains.
	enc, err := reedsolomon.New(int(s.Data), int(s.Parity), reedsolomon.WithMaxGoroutines(1))
	if err != nil {
		return nil, fmt.Errorf("coder of scheme %s: %w", s, err)
	}
	return reedSolomon{enc}, nil
}

func (c reedSolomon) Encode(shards [][]byte) error { return c.enc.Encode(shards) }

func (c reedSolomon) Reconstruct(shards [][]byte, wanted []bool) error {
	return c.enc.ReconstructSome(shards, wanted)
}
