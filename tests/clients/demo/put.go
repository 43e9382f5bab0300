package main

import (
	"context"
	"fmt"
	"io"
	"sync"
)

// span is the part of the source that one part holds.
type span struct{ offset, size int64 }

// partSizeOf returns the size of parts: 8 MiB, or whole MiB enough for a file so
// large that it would have too many parts.
func partSizeOf(size int64) int64 {
	const mib = 1 << 20
	return max(partSize, (size/maxParts+mib)/mib*mib)
}

// ranges cuts the source into parts. An empty source is one empty part.
func (d *show) ranges() (list []span) {
	size := partSizeOf(d.source.size)
	for offset := int64(0); offset < d.source.size; offset += size {
		list = append(list, span{offset, min(size, d.source.size-offset)})
	}
	if list == nil {
		list = []span{{}}
	}
	return list
}

// put uploads all parts, one at a time through each node.
func (a *api) put(ctx context.Context, progress io.Writer) (string, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	parts := a.ranges()
	var wg sync.WaitGroup
	for node := range a.clients {
		wg.Go(func() {
			for number := node; number < len(parts); number += len(a.clients) {
				if err := a.putPart(ctx, node, number, parts[number], progress); err != nil {
					cancel(fmt.Errorf("part %d through %s: %w", number, a.cluster.Nodes[node].Name, err))
					return
				}
			}
		})
	}
	wg.Wait()
	return fmt.Sprintf("%d parts through %d nodes", len(parts), min(len(parts), len(a.clients))), context.Cause(ctx)
}

func (a *api) putPart(ctx context.Context, node, number int, part span, progress io.Writer) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	body := io.TeeReader(io.NewSectionReader(a.source, part.offset, part.size), progress)
	return a.clients[node].putPart(ctx, a.upload, number, body, part.size)
}
