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
// act on the new bucket. The request therefore pins each bucket that it is authorized for, which means that it
// records the bucket's identity in its context. Every command and query with that context then refuses a different
// bucket of the same name. All commands and queries go through Client, which enforces the pins, so callers need no
// check of their own.
//
// A node's copy of the registry may lag. If a bucket was replaced just before a request arrived, the request may
// therefore pin the old bucket, although the client means the new bucket. To keep such a request working, a pin
// also accepts a bucket that has the same owner and was created before the request began.
//
// The bucket's creation time and the request's start time may come from the clocks of different nodes, so a pin
// may wrongly accept a bucket that was created during the request. The request then acts on the new bucket,
// although it was authorized under the old bucket's policy. This is harmless because the owner is the same: the
// owner can also change a bucket's policy at any time after a request has been authorized.

// maxPins limits how many buckets one request may pin. An image processing request of the QingStor API needs the
// most pins, because it can overlay an image with ten watermark images, each from a different bucket.
const maxPins = 32

// BucketIdentity distinguishes a bucket from all earlier and later buckets with the same name. The record of a
// bucket in the registry's database begins with an encoded BucketIdentity.
type BucketIdentity struct {
	Name, Owner string
	Created     time.Time
}

func (id *BucketIdentity) Code(c *codec.Coder) {
	c.String(&id.Name, MaxNameSize)
	c.String(&id.Owner, MaxNameSize)
	c.Time(&id.Created)
}

// accepts reports whether the pin id accepts the bucket b, which has the same name. In a pin, Created is the
// latest acceptable creation time: the later of the pinned bucket's creation time and the request's start time.
func (id *BucketIdentity) accepts(b *BucketIdentity) bool {
	return b.Owner == id.Owner && b.Created.UnixMicro() <= id.Created.UnixMicro()
}

// codeFromRow decodes the identity at the start of a bucket's row, and skips the rest.
func (id *BucketIdentity) codeFromRow(c *codec.Coder) {
	id.Code(c)
	c.Take(len(c.Buf))
}

// Pins holds the pinned buckets of one request.
type Pins struct {
	began time.Time

	mu      sync.Mutex
	Buckets []BucketIdentity // append-only, so a copy of the slice can be read without mu

	// Generations has a change counter, for BucketTable, that increases whenever any bucket or bucket setting
	// changes. generation is the value of that counter from before any of the pinned buckets was read. As long as
	// the counter still has this value, no pinned bucket can have been replaced.
	generation uint64
}

type PinsKey struct{}

// PinBuckets returns a context in which a request can pin buckets. began is the time at which the request arrived;
// a pin also accepts a bucket of the same owner that was created before then.
//
// A bucket is pinned when it is first looked up for authorization (Catalog.BucketPermissions) or created
// (Catalog.CreateBucket) with the context. Later commands and queries with the context return ErrBucketReplaced if
// the name then belongs to another bucket.
func PinBuckets(ctx context.Context, began time.Time) context.Context {
	return context.WithValue(ctx, PinsKey{}, &Pins{began: began})
}

// pinsOf returns the buckets that are pinned in ctx so far, and Pins.generation.
func pinsOf(ctx context.Context) ([]BucketIdentity, uint64) {
	p, _ := ctx.Value(PinsKey{}).(*Pins)
	if p == nil {
		return nil, 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.Buckets, p.generation
}

// Pin pins a bucket in ctx. generation is the value of the change counter (see Pins.generation) from before the
// bucket was read. If the name is already pinned, Pin only checks that the existing pin accepts the bucket. Pin
// does nothing if ctx does not come from PinBuckets.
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

// SuspectPins returns the pinned buckets that may have been replaced, which the caller must check with
// AnyReplaced. It returns nil if no bucket has changed since the buckets were pinned. Call it after reading the
// database or taking a snapshot of it. If it were called first, a bucket could be replaced unnoticed between the
// call and the read.
func (r *Client) SuspectPins(ctx context.Context) []BucketIdentity {
	buckets, generation := pinsOf(ctx)
	if len(buckets) == 0 || r.Replica.Generations().unchanged(BucketTable, generation) {
		return nil
	}
	return buckets
}

// AnyReplaced reports whether one of the buckets has been replaced.
func AnyReplaced(rows pebble.Reader, buckets []BucketIdentity) (bool, error) {
	return anyReplaced(buckets, func(key []byte) (stored BucketIdentity, found bool, err error) {
		found, err = GetRow(rows, key, stored.codeFromRow)
		return stored, found, err
	})
}

// AnyReplaced is like the function AnyReplaced, for the rows that a command sees.
func (m *Machine) AnyReplaced(buckets []BucketIdentity) (bool, error) {
	return anyReplaced(buckets, func(key []byte) (stored BucketIdentity, found bool, err error) {
		found, err = m.Get(key, stored.codeFromRow)
		return stored, found, err
	})
}

// anyReplaced reports whether a pinned name now belongs to a bucket that the pin does not accept. A name without a
// bucket does not count, because the command or query then reports the missing bucket itself.
func anyReplaced(pins []BucketIdentity, read func(key []byte) (BucketIdentity, bool, error)) (bool, error) {
	for _, pin := range pins {
		stored, found, err := read(BucketKey(pin.Name))
		if err != nil {
			return false, err
		}
		if found && !pin.accepts(&stored) {
			return true, nil
		}
	}
	return false, nil
}
