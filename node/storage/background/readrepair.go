package background

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/repair"
)

// This file implements read repair. A chunk that a read finds missing or corrupt is called a suspect. The reading
// node queues the suspect, and reports it once, in the background, to the node that owns the chunk's drive. That
// node checks the chunk and rebuilds it if necessary. The read does not wait for any of this.

// Limits for suspects. Each queue holds at most maxSuspects chunks. After a chunk has been processed, it is not
// queued again until the duration suspectAgain has passed. A report to another node times out after
// suspectTimeout.
const (
	maxSuspects    = 4096
	suspectAgain   = 10 * time.Minute
	suspectTimeout = 5 * time.Second
)

// Suspects holds the queues of chunks to report and to heal. The type Work processes the queues.
type Suspects struct {
	read    *repair.Suspects // chunks on any node that this node failed to read; processed by reportSuspect
	corrupt *repair.Suspects // like read, for the chunks that exist but are corrupt
	own     *repair.Suspects // chunks that belong on this node's drives and may need healing; processed by healSuspect
}

// NewSuspects returns empty queues.
func NewSuspects() *Suspects {
	queue := func() *repair.Suspects { return repair.NewSuspects(maxSuspects, suspectAgain) }
	return &Suspects{read: queue(), corrupt: queue(), own: queue()}
}

// Unreadable is called when reading chunk i of part p failed with err. It queues the chunk if it is corrupt, or if
// it is missing although the part's record says that it was stored durably.
func (q *Suspects) Unreadable(upload layout.UploadID, p metadata.Part, i int, err error) {
	switch x := (repair.Suspect{Upload: upload, Number: p.Number, Chunk: p.Layout.Chunk(i)}); {
	case errors.Is(err, chunkstore.ErrCorrupt):
		q.corrupt.Add(x)
	case errors.Is(err, chunkstore.ErrNotFound) && p.Layout.IsDurable(i):
		q.read.Add(x)
	}
}

// reportSuspects processes the queue Suspects.read or Suspects.corrupt until ctx ends.
func (w *Work) reportSuspects(ctx context.Context, queue *repair.Suspects) error {
	return queue.Run(ctx, func(ctx context.Context, x repair.Suspect) { w.reportSuspect(ctx, x, queue == w.cfg.Suspects.corrupt) })
}

// reportSuspect reports a suspect chunk to the node that owns its drive. It does not retry. If the report is lost,
// that node's scrub or a later read detects the problem again.
func (w *Work) reportSuspect(ctx context.Context, x repair.Suspect, corrupt bool) {
	parts, err := w.cfg.Registry.PartRows(x.Upload, int(x.Number)-1, 1)
	if err != nil || len(parts) == 0 || parts[0].Layout.Attempt != x.Chunk.Attempt || int(x.Chunk.Index) >= len(parts[0].Layout.Slots) {
		return
	}
	holder, known := w.cfg.View.Holders.ID(parts[0].Layout, int(x.Chunk.Index))
	if !known {
		return
	}
	if _, ours := w.cfg.Drives.Get(holder); ours {
		w.acceptSuspect(x, corrupt)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, suspectTimeout)
	defer cancel()
	b, err := json.Marshal(suspectReport{Suspect: x, Attempt: x.Chunk.Attempt, Index: x.Chunk.Index, Corrupt: corrupt})
	if err == nil {
		_, err = w.cfg.Calls.Peers.Call(ctx, w.cfg.View.Current().Drives[holder].Node, calls.Suspect, b)
	}
	if err != nil {
		w.cfg.Logger.Debug("cannot report an unreadable chunk to its node", "chunk", x.Chunk, "err", err)
	}
}

// suspectReport is the message that reports a suspect chunk to the node that owns its drive. Attempt and Index
// carry Suspect.Chunk, which is not encoded in JSON.
type suspectReport struct {
	repair.Suspect
	Attempt layout.AttemptID `json:"attempt"`
	Index   uint8            `json:"index"`
	Corrupt bool             `json:"corrupt,omitempty"` // releases before 0.6 omit it
}

// HandleSuspect serves calls.Suspect. It decodes a suspectReport from b and queues the chunk for healing.
func (w *Work) HandleSuspect(_ context.Context, _ layout.NodeID, b []byte) ([]byte, error) {
	var report suspectReport
	if err := json.Unmarshal(b, &report); err != nil {
		return nil, fmt.Errorf("suspect chunk: %w", err)
	}
	report.Chunk = layout.ChunkID{Attempt: report.Attempt, Index: report.Index}
	w.acceptSuspect(report.Suspect, report.Corrupt)
	return nil, nil
}

// acceptSuspect queues a chunk of this node for healing. Healing may be paused or busy, so a corrupt chunk is marked
// at once: no safety check may count it meanwhile.
func (w *Work) acceptSuspect(x repair.Suspect, corrupt bool) {
	var marked []*repair.Healer
	for _, d := range w.cfg.Drives.List() {
		if h := d.Workers().Healer; corrupt && h.MarkDamaged(x) {
			marked = append(marked, h)
		}
	}
	if w.cfg.Suspects.own.Add(x) {
		return
	}
	for _, h := range marked {
		h.RequestPass()
	}
}

// healSuspect passes a suspect chunk to the healer of each open drive. Only the healer of the drive that should
// hold the chunk acts on it.
func (w *Work) healSuspect(ctx context.Context, x repair.Suspect) {
	for _, d := range w.cfg.Drives.List() {
		if err := d.Workers().Healer.Mend(ctx, x); err != nil && ctx.Err() == nil {
			w.cfg.Logger.Info("cannot heal a chunk that a read found missing or damaged", "chunk", x.Chunk, "store", d.ID(), "err", err)
		}
	}
}
