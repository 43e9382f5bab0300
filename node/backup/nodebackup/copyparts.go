package nodebackup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// Several requests run at once, so that the network stays busy while one of them syncs or reads back. The size of a
// request also limits the memory of the parts that wait for a sync.
const (
	downloadStreams = 4
	downloadParts   = 512
	downloadBytes   = 32 << 20
)

// streamBudget lets each stream write long runs to a spinning drive, so that its parts can be read with few seeks.
// The constants above limit what the streams borrow.
type streamBudget struct{}

func (streamBudget) Borrow(int64) bool { return true }
func (streamBudget) Return(int64)      {}
func (streamBudget) Short() bool       { return false }

// copyParts stores the wanted parts that the cluster can read, and reads them back. It waits for those that are only
// unavailable, unless that has already been in vain during this backup.
func (b *creation) copyParts(ctx context.Context, wanted batch) error {
	left := slices.SortedFunc(maps.Values(wanted), func(x, y *chunk) int {
		return cmp.Or(bytes.Compare(x.part.Upload[:], y.part.Upload[:]), cmp.Compare(x.part.Number, y.part.Number))
	})
	var progressed time.Time
	for round := 0; ; round++ {
		streams, streaming := errgroup.WithContext(ctx)
		streams.SetLimit(downloadStreams)
		for some := range splitDownloads(left) {
			streams.Go(func() error { return b.copyStream(streaming, some) })
		}
		if err := streams.Wait(); err != nil {
			return err
		}
		before := len(left)
		left = slices.DeleteFunc(left, func(c *chunk) bool { return c.intact || c.failure.Lost })
		if len(left) == 0 || b.waitedInVain {
			return nil
		}
		if round == 0 || len(left) < before {
			progressed = time.Now()
		}
		b.waitedInVain = time.Since(progressed) >= b.source.timeout
		if err := b.source.backOff(ctx, round); err != nil {
			return err
		}
	}
}

func splitDownloads(parts []*chunk) iter.Seq[[]*chunk] {
	return func(yield func([]*chunk) bool) {
		first, size := 0, int64(0)
		for i, c := range parts {
			size += c.size
			if size < downloadBytes && i+1-first < downloadParts && i+1 < len(parts) {
				continue
			}
			if !yield(parts[first : i+1]) {
				return
			}
			first, size = i+1, 0
		}
	}
}

// copyStream returns nil once each of the parts is intact or has a failure.
func (b *creation) copyStream(ctx context.Context, parts []*chunk) error {
	for left, failures := parts, 0; len(left) > 0; failures++ {
		answered, err := b.fetchParts(ctx, left, b.source.timeout<<min(failures, 2))
		if answered > 0 {
			left, failures = left[answered:], 0
		}
		if err != nil {
			if err := b.source.resume(ctx, err, failures+1); err != nil {
				return err
			}
		}
	}
	copied := batch{}
	for _, c := range parts {
		if c.failure == nil {
			copied[c.id] = c
		}
	}
	return b.readBack(ctx, copied)
}

// fetchParts makes one request, and returns for how many of the first parts it got the data or a failure.
func (b *creation) fetchParts(ctx context.Context, parts []*chunk, timeout time.Duration) (answered int, _ error) {
	q := admin.BackupPartsRequest{Hold: b.source.currentHold(ctx)}
	for _, c := range parts {
		q.Parts = append(q.Parts, *c.part)
	}
	commits, ctx := newCommits(ctx)
	open := func(ctx context.Context) (io.ReadCloser, error) {
		return admin.ReadBackupParts.Download(ctx, b.source.client, q)
	}
	err := download(ctx, timeout, open, func(body io.Reader) error {
		stream := backuppart.NewReader(body)
		for _, c := range parts {
			if err := b.storePart(ctx, stream, c, commits); err != nil {
				return err
			}
			answered++
			b.watch.advance()
		}
		_, _ = io.CopyN(io.Discard, body, backuppart.BufferSize) // reaching the end lets the connection be reused
		return nil
	})
	return answered, cmp.Or(commits.Wait(), err)
}

// storePart takes the next part from the stream. It either starts its commit, or sets its failure.
func (b *creation) storePart(ctx context.Context, stream *backuppart.Reader, c *chunk, commits *errgroup.Group) error {
	header, err := stream.Next()
	if err == io.EOF || err == nil && header.Ref != c.part.Ref {
		return fmt.Errorf("%w: it lacks part %s", backuppart.ErrMalformed, c.part.ID)
	}
	if err != nil {
		return err
	}
	w, replaces, err := b.beginChunk(ctx, c.id, header.Label)
	if err != nil {
		return err
	}
	var shown int64
	err = writePart(w, stream, c.part.Size, func(n int) {
		shown += int64(n / 2) // reading it back is the other half
		b.advance(int64(n / 2))
	})
	if err == nil {
		c.failure = nil
		commits.Go(w.Commit)
		b.countCopy(c.size, replaces)
		return nil
	}
	w.Abort()
	b.advance(-shown)
	if errors.Is(err, backuppart.ErrChecksum) {
		err = &backuppart.Failure{Reason: err.Error()}
	}
	if errors.As(err, &c.failure) {
		return nil
	}
	return err
}

// writePart writes the current part of a stream, and then its SHA-256.
func writePart(w chunkstore.Writer, stream *backuppart.Reader, size int64, written func(bytes int)) error {
	buf := blockBuffers.Get().(*[layout.BlockSize]byte)
	defer blockBuffers.Put(buf)
	for left := size; left > 0; {
		data := buf[:min(left, layout.BlockSize)]
		if _, err := io.ReadFull(stream, data); err != nil {
			return err
		}
		if left -= int64(len(data)); left == 0 {
			sum := stream.Sum()
			data = append(data, sum[:]...)
		}
		for block := range slices.Chunk(data, layout.BlockSize) {
			if err := w.WriteBlock(block); err != nil {
				return err
			}
			written(len(block))
		}
	}
	return nil
}
