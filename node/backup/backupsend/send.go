// Package backupsend streams the parts of a registry snapshot to "partctl backup create".
//
// The snapshot may be hours old. Since then a part may have been deleted, replaced, re-encoded or moved, but the
// backup's hold has kept its chunks somewhere. The package reads only the chunks of the snapshot's record, or of a
// current record with the same identity. Chunks never change, so it cannot send other content under a part's ID.
package backupsend

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

const (
	// A request opens further parts until so many, or so many of their bytes, wait to be sent. This hides the latency
	// of drives and peers.
	aheadParts = 64
	aheadBytes = 12 << 20

	// flushInterval lets the client see progress when parts are small and slow.
	flushInterval = time.Second

	// memoryUser is the one client as which all backups share the node's memory with real users.
	memoryUser = "partctl backup create"
)

// Sender reads parts for backups. All fields are required. It is safe for concurrent use.
type Sender struct {
	Registry *metadata.Raft
	Objects  *object.Service
	Holders  *holders.Lookup
	Engine   *erasure.Engine
	Memory   *shares.Pool
	Locate   plan.Locator
}

// Send writes a stream of package backuppart with each of the parts, or with the reason why it cannot be read.
func (s *Sender) Send(ctx context.Context, w io.Writer, parts []backupinventory.Part) error {
	t := &transfer{Sender: s}
	for _, p := range parts {
		record, err := metadata.LocatePart(p)
		if err != nil {
			return err
		}
		if !fitsGroup(s.Holders.View(), record.Layout) {
			return fmt.Errorf("%w: part %d of upload %s is not from this cluster", admin.ErrInvalid, p.Number, p.Upload)
		}
		t.waiting = append(t.waiting, &part{ref: p.Ref, saved: metadata.OwnedPart{Upload: p.Upload, Part: record}})
	}
	err := t.run(shares.With(ctx, shares.Client{User: memoryUser}, nil), w)
	if errors.Is(err, shares.ErrBusy) {
		return fmt.Errorf("%w: %w", admin.ErrUnavailable, err)
	}
	return err
}

// transfer is the state of one request.
type transfer struct {
	*Sender
	out       *backuppart.Writer
	waiting   []*part // not opened yet
	ahead     []*part // open or being opened
	aheadSize int64
}

func (t *transfer) run(ctx context.Context, w io.Writer) error {
	buffer := t.Memory.Lease(ctx)
	defer buffer.Release()
	if err := buffer.Queue(ctx, backuppart.BufferSize); err != nil {
		return err
	}
	t.out = backuppart.NewWriter(w)
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		for len(t.ahead) > 0 {
			t.closeFirst()
		}
	}()
	for flushed := time.Now(); len(t.waiting)+len(t.ahead) > 0; t.closeFirst() {
		if err := t.openAhead(ctx); err != nil {
			return err
		}
		if err := t.send(ctx, t.ahead[0]); err != nil {
			return err
		}
		if time.Since(flushed) > flushInterval {
			if err := t.out.Flush(); err != nil {
				return err
			}
			flushed = time.Now()
		}
	}
	return t.out.Close()
}

// openAhead starts to open the next parts. Only the first waits for memory; the others use what clients leave spare.
func (t *transfer) openAhead(ctx context.Context) (err error) {
	for len(t.waiting) > 0 && len(t.ahead) < aheadParts && t.aheadSize < aheadBytes {
		p := t.waiting[0]
		records := t.recordsOf(p)
		if len(t.ahead) == 0 {
			p.memory, err = t.Engine.ReserveRead(shares.Patient(ctx), widestScheme(records), p.ref.Size)
		} else if t.Engine.Ample() {
			p.memory = t.Engine.TryRead(ctx, widestScheme(records), p.ref.Size)
		}
		if p.memory == nil {
			return err
		}
		p.opening.Go(func() { p.failure = t.open(ctx, p, records) })
		t.waiting = t.waiting[1:]
		t.ahead = append(t.ahead, p)
		t.aheadSize += p.ref.Size
	}
	return ctx.Err()
}

func (t *transfer) closeFirst() {
	p := t.ahead[0]
	p.opening.Wait()
	p.closeReader()
	p.memory.Release()
	p.label = nil
	t.ahead = t.ahead[1:]
	t.aheadSize -= p.ref.Size
}

// send writes one part. It returns an error only if it cannot write.
func (t *transfer) send(ctx context.Context, p *part) error {
	p.opening.Wait()
	if err := t.out.Begin(backuppart.Header{Ref: p.ref, Label: p.label}); err != nil {
		return err
	}
	sum := crc32.NewIEEE()
	for p.failure == nil {
		data, err := p.reader.Next()
		if err == io.EOF {
			return t.out.EndWithCRC(sum.Sum32())
		}
		if err != nil { // Opening reads a stripe, so this cannot repeat without progress.
			p.closeReader()
			p.failure = t.open(ctx, p, t.recordsOf(p))
			continue
		}
		sum.Write(data)
		if _, err := t.out.Write(data); err != nil {
			return err
		}
		p.offset += int64(len(data))
	}
	return t.out.Fail(p.failure)
}
