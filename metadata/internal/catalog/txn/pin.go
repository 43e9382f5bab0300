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

// While a request is running, its bucket can be deleted and created again by another owner. The request must not
// act on the new bucket. It therefore pins each bucket that it is authorized for: it records the bucket's identity
// in its context. Every command and query with that context refuses a different bucket of the same name. The
// checks are in Client.Propose and Client.View, which no method bypasses.
//
// A node's copy of the registry may lag, so a request can pin a bucket that was replaced just before the request
// arrived. To keep such requests working, a pin also accepts a bucket that has the same owner and was created
// before the request began. Safety does not depend on this comparison of clocks. A new bucket with the same owner
// is equivalent to a change of the bucket's policy, and a long-running request is authorized again anyway.

// maxPins limits how many buckets one request may pin. The request that needs the most is for an image with ten
// watermarks, each of which may be in another bucket.
const maxPins = 32

// BucketIdentity distinguishes a bucket from all earlier and later buckets with the same name. The value of a
// bucket's row begins with the same encoding.
type BucketIdentity struct {
	Name, Owner string
	Created     time.Time
}

func (id *BucketIdentity) Code(c *codec.Coder) {
	c.String(&id.Name, MaxNameSize)
	c.String(&id.Owner, MaxNameSize)
	c.Time(&id.Created)
}

// accepts reports whether the pin id accepts b, a bucket with the same name. In a pin, Created is the latest
// acceptable creation time.
func (id *BucketIdentity) accepts(b *BucketIdentity) bool {
	return b.Owner == id.Owner && b.Created.UnixMicro() <= id.Created.UnixMicro()
}

// replaced reports whether the pinned name now belongs to a bucket that the pin does not accept. It returns false
// if no bucket has the name, because the command or query reports that itself.
func (id *BucketIdentity) replaced(rows pebble.Reader) (bool, error) {
	var stored BucketIdentity
	found, err := GetRow(rows, BucketKey(id.Name), func(c *codec.Coder) {
		stored.Code(c)
		c.Take(len(c.Buf))
	})
	return found && !id.accepts(&stored), err
}

// Pins holds the pinned buckets of one request.
type Pins struct {
	began time.Time

	mu      sync.Mutex
	Buckets []BucketIdentity // append-only, so a copy of the slice can be read without mu

	// generation is the generation of BucketTable (see Generations) from before any of the pinned buckets was
	// read. While the table still has that generation, no bucket has changed.
	generation uint64
}

type PinsKey struct{}

// PinBuckets returns a context for a request that began at the given time. When Catalog.BucketRights or
// Catalog.CreateBucket is called with that context, it pins the bucket, unless its name is already pinned. Later
// commands and queries with the context return ErrBucketReplaced if the name then belongs to another bucket.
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

// Pin pins a bucket in ctx. The argument generation is the generation of BucketTable from before the bucket was
// read. If the name is already pinned, Pin only checks that the existing pin accepts the bucket. It does nothing
// if ctx does not come from PinBuckets.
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

// SuspectPins returns the pinned buckets that the caller must check with AnyReplaced. It returns nil if no bucket
// has changed since they were pinned. Call it after reading the rows, or after taking their snapshot.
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
