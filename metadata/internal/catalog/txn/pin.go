package txn

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// A bucket's name can pass to another owner while a request is open. So a request pins each bucket
// that it is authorized for, and every command and query with its context refuses another bucket of
// that name. The checks are in Client.Propose and Client.View, which no method bypasses.
//
// A node's copy may lag, so a request can pin a bucket that was replaced just before it arrived. To
// keep such requests working, a pin also accepts a bucket of the same owner that is older than the
// request. Safety does not depend on that comparison of clocks: with the same owner, a new bucket is
// no more than a change of policy, and a request that stays open is authorized again.

// maxPins limits the buckets of one request. An image with ten watermarks has the most.
const maxPins = 32

// BucketIdentity tells a bucket from all others that had or will have its name. It is the start of
// the bucket's row.
type BucketIdentity struct {
	Name, Owner string
	Created     time.Time
}

func (id *BucketIdentity) Code(c *codec.Coder) {
	c.String(&id.Name, MaxNameSize)
	c.String(&id.Owner, MaxNameSize)
	c.Time(&id.Created)
}

// accepts reports whether a bucket of the same name may stand for a pinned one, whose created is
// the latest time that it accepts.
func (id *BucketIdentity) accepts(b *BucketIdentity) bool {
	return b.Owner == id.Owner && b.Created.UnixMicro() <= id.Created.UnixMicro()
}

// replaced reports whether another bucket has the name. An absent bucket is left to the command or query.
func (id *BucketIdentity) replaced(rows pebble.Reader) (bool, error) {
	var stored BucketIdentity
	found, err := GetRow(rows, BucketKey(id.Name), func(c *codec.Coder) {
		stored.Code(c)
		c.Take(len(c.Buf))
	})
	return found && !id.accepts(&stored), err
}

// Pins are the buckets of one request.
type Pins struct {
	began time.Time

	mu      sync.Mutex
	Buckets []BucketIdentity // its elements never change

	// generation is a value of the bucket table's counter from before the first bucket was read. As
	// long as it stays, no bucket has changed.
	generation uint64
}

type PinsKey struct{}

// PinBuckets returns a context for a request that began at the given time. The first bucket of each
// name that BucketRights finds or CreateBucket creates with it is pinned: commands and queries with
// that context return ErrBucketReplaced if the name has passed to another bucket.
func PinBuckets(ctx context.Context, began time.Time) context.Context {
	return context.WithValue(ctx, PinsKey{}, &Pins{began: began})
}

// pinsOf returns the buckets that are pinned so far, and their generation.
func pinsOf(ctx context.Context) ([]BucketIdentity, uint64) {
	p, _ := ctx.Value(PinsKey{}).(*Pins)
	if p == nil {
		return nil, 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.Buckets, p.generation
}

// Pin adds a bucket that was read after the given generation, or compares it with the pinned one.
func Pin(ctx context.Context, id BucketIdentity, generation uint64) error {
	p, _ := ctx.Value(PinsKey{}).(*Pins)
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch i := slices.IndexFunc(p.Buckets, func(b BucketIdentity) bool { return b.Name == id.Name }); {
	case i >= 0 && !p.Buckets[i].accepts(&id):
		return ErrBucketReplaced
	case i >= 0:
		return nil
	case len(p.Buckets) == maxPins:
		return fmt.Errorf("%w: a request uses more than %d buckets", ErrInvalid, maxPins)
	case len(p.Buckets) == 0 || generation < p.generation:
		p.generation = generation
	}
	id.Created = Later(id.Created, p.began)
	p.Buckets = append(p.Buckets, id)
	return nil
}

// SuspectPins returns the pinned buckets, unless no bucket has changed since they were read. Call it
// after the rows were read or their snapshot was taken.
func (r *Client) SuspectPins(ctx context.Context) []BucketIdentity {
	buckets, generation := pinsOf(ctx)
	if len(buckets) == 0 || r.Replica.Generations().unchanged(BucketTable, generation) {
		return nil
	}
	return buckets
}

// AnyReplaced reports whether one of the buckets has been replaced.
func AnyReplaced(rows pebble.Reader, buckets []BucketIdentity) (bool, error) {
	for i := range buckets {
		if replaced, err := buckets[i].replaced(rows); replaced || err != nil {
			return replaced, err
		}
	}
	return false, nil
}
