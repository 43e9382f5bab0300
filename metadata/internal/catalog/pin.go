package catalog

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
// that name. The checks are in Catalog.propose and Catalog.view, which no method bypasses.
//
// A node's copy may lag, so a request can pin a bucket that was replaced just before it arrived. To
// keep such requests working, a pin also accepts a bucket of the same owner that is older than the
// request. Safety does not depend on that comparison of clocks: with the same owner, a new bucket is
// no more than a change of policy, and a request that stays open is authorized again.

// maxPins limits the buckets of one request. An image with ten watermarks has the most.
const maxPins = 32

// bucketIdentity tells a bucket from all others that had or will have its name. It is the start of
// the bucket's row.
type bucketIdentity struct {
	name, owner string
	created     time.Time
}

func (id *bucketIdentity) code(c *codec.Coder) {
	c.String(&id.name, maxNameSize)
	c.String(&id.owner, maxNameSize)
	c.Time(&id.created)
}

// accepts reports whether a bucket of the same name may stand for a pinned one, whose created is
// the latest time that it accepts.
func (id *bucketIdentity) accepts(b *bucketIdentity) bool {
	return b.owner == id.owner && b.created.UnixMicro() <= id.created.UnixMicro()
}

// replaced reports whether another bucket has the name. An absent bucket is left to the command or query.
func (id *bucketIdentity) replaced(rows pebble.Reader) (bool, error) {
	var stored bucketIdentity
	found, err := getRow(rows, bucketKey(id.name), func(c *codec.Coder) {
		stored.code(c)
		c.Take(len(c.Buf))
	})
	return found && !id.accepts(&stored), err
}

// pins are the buckets of one request.
type pins struct {
	began time.Time

	mu      sync.Mutex
	buckets []bucketIdentity // its elements never change

	// generation is a value of the bucket table's counter from before the first bucket was read. As
	// long as it stays, no bucket has changed.
	generation uint64
}

type pinsKey struct{}

// PinBuckets returns a context for a request that began at the given time. The first bucket of each
// name that BucketRights finds or CreateBucket creates with it is pinned: commands and queries with
// that context return ErrBucketReplaced if the name has passed to another bucket.
func PinBuckets(ctx context.Context, began time.Time) context.Context {
	return context.WithValue(ctx, pinsKey{}, &pins{began: began})
}

// pinsOf returns the buckets that are pinned so far, and their generation.
func pinsOf(ctx context.Context) ([]bucketIdentity, uint64) {
	p, _ := ctx.Value(pinsKey{}).(*pins)
	if p == nil {
		return nil, 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.buckets, p.generation
}

// pin adds a bucket that was read after the given generation, or compares it with the pinned one.
func pin(ctx context.Context, id bucketIdentity, generation uint64) error {
	p, _ := ctx.Value(pinsKey{}).(*pins)
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch i := slices.IndexFunc(p.buckets, func(b bucketIdentity) bool { return b.name == id.name }); {
	case i >= 0 && !p.buckets[i].accepts(&id):
		return ErrBucketReplaced
	case i >= 0:
		return nil
	case len(p.buckets) == maxPins:
		return fmt.Errorf("%w: a request uses more than %d buckets", ErrInvalid, maxPins)
	case len(p.buckets) == 0 || generation < p.generation:
		p.generation = generation
	}
	id.created = later(id.created, p.began)
	p.buckets = append(p.buckets, id)
	return nil
}

// suspectPins returns the pinned buckets, unless no bucket has changed since they were read. Call it
// after the rows were read or their snapshot was taken.
func (r *Catalog) suspectPins(ctx context.Context) []bucketIdentity {
	buckets, generation := pinsOf(ctx)
	if len(buckets) == 0 || r.replica.Generations().unchanged(bucketTable, generation) {
		return nil
	}
	return buckets
}

// anyReplaced reports whether one of the buckets has been replaced.
func anyReplaced(rows pebble.Reader, buckets []bucketIdentity) (bool, error) {
	for i := range buckets {
		if replaced, err := buckets[i].replaced(rows); replaced || err != nil {
			return replaced, err
		}
	}
	return false, nil
}
