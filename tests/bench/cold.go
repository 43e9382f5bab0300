package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
)

// The AWS CLI's defaults for multipart uploads.
const (
	cliPartSize = 8 * miB
	cliClients  = 10
)

// coldObject returns the key and the parts of object n of a cold workload.
func coldObject(size int64, n int) (key string, parts content.Object) {
	for offset := int64(0); offset < size; offset += cliPartSize {
		parts = append(parts, content.Content{Seed: content.Seed(int64(n)*size + offset), Size: min(cliPartSize, size-offset)})
	}
	return fmt.Sprintf("cold-%d/%06d", size, n), parts
}

// prepareCold writes the workload's objects once, and drops them from the page cache. The request
// reads each of them once, in an order that is shuffled but the same for all stores.
func (b *bucket) prepareCold(ctx context.Context, w workload) (request, error) {
	if !b.filled[w.size] {
		err := sendWhile(ctx, w.clients, func(n int) bool { return n < w.limit }, func(ctx context.Context, n int) (int64, error) {
			key, parts := coldObject(w.size, n)
			if len(parts) == 1 {
				return 0, b.s3().PutObject(ctx, b.name, key, parts[0])
			}
			return 0, b.uploadParts(ctx, key, parts)
		})
		if err != nil {
			return nil, err
		}
		b.filled[w.size] = true
		flush() // dirty pages cannot be evicted
	}
	order := rand.New(rand.NewPCG(1, 1)).Perm(w.limit)
	return func(ctx context.Context, n int) (int64, error) {
		key, parts := coldObject(w.size, order[n])
		return b.getAndVerify(ctx, key, content.Range{}, parts)
	}, b.drive.evict(ctx)
}

// uploadParts uploads an object in concurrent parts.
func (b *bucket) uploadParts(ctx context.Context, key string, parts content.Object) error {
	id, err := b.s3().Initiate(ctx, b.name, key)
	if err != nil {
		return err
	}
	uploaded := make([]qsclient.Part, len(parts))
	err = sendWhile(ctx, cliClients, func(n int) bool { return n < len(parts) }, func(ctx context.Context, n int) (int64, error) {
		etag, err := b.s3().PutPart(ctx, b.name, key, id, n, parts[n])
		uploaded[n] = qsclient.Part{Number: n, ETag: etag}
		return 0, err
	})
	if err != nil {
		return errors.Join(err, b.s3().Abort(ctx, b.name, key, id))
	}
	return b.s3().Complete(ctx, b.name, key, id, uploaded)
}
