package object

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Attempts generates attempt IDs. An attempt is one try to write a part. The attempt's chunks are named after its
// ID, so no ID may be used twice. An ID consists of three values:
//
//   - The node's incarnation, a number that the registry assigns at each start of a node.
//   - The registry time, a monotonic clock that the registry maintains.
//   - A sequence number.
type Attempts struct {
	Now         func() layout.RegistryTime // returns the registry time
	incarnation atomic.Uint32              // 0 until Begin is called
	sequence    atomic.Uint64
}

// Begin sets the incarnation, which enables Next. The sequence starts at a random number, because incarnation and
// time alone are not always unique. If the registry is restored twice from the same backup, it assigns the same
// incarnations at the same registry times after each restore. The drives may still hold chunks that were written
// after the first restore.
func (a *Attempts) Begin(inc layout.Incarnation) {
	a.sequence.Store(rand.Uint64())
	a.incarnation.Store(uint32(inc))
}

// Begun reports whether Begin has been called.
func (a *Attempts) Begun() bool { return a.incarnation.Load() != 0 }

// Next returns a new attempt ID. Before Begin is called, it returns an error that wraps metadata.ErrUnavailable.
func (a *Attempts) Next() (layout.AttemptID, error) {
	inc := layout.Incarnation(a.incarnation.Load())
	if inc == 0 {
		return layout.AttemptID{}, fmt.Errorf("node is not registered yet: %w", metadata.ErrUnavailable)
	}
	return layout.NewAttemptID(inc, a.Now(), a.sequence.Add(1)), nil
}
