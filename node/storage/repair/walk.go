package repair

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

const (
	walkPage = 4096 // records or chunks that a walk reads between two sleeps
	// maxAttemptsPerCall limits the number of attempt IDs in one call of Records.Collectable, which asks the
	// registry whether their chunks may be deleted. The limit is high because each call may scan all parts.
	maxAttemptsPerCall = 1 << 20
)

// walk is one scan of all part records by a Walker. It marks, in memory, the chunks that the records place on each
// local drive, and reports the missing ones to the drive's Healer. It then lists the chunks on each drive. A chunk
// that is not marked is an orphan, has moved to another drive, or belongs to an upload in progress.
//
// The worker that deletes a drive's orphans (Orphans) can ask for them with an orphanRequest. The walk then also
// asks the registry which of that drive's unmarked chunks may be deleted. See "Walk" in DESIGN.md.
type walk struct {
	*Walker
	heals    bool // whether the findings are passed to the healers
	began    layout.RegistryTime
	checks   map[layout.DriveID]*driveCheck
	discards *object.DiscardFilter

	rows, chunks int
	worked       time.Duration
}

// driveCheck is the state of a walk for one drive.
type driveCheck struct {
	*drive
	request  *orphanRequest // nil if the drive has not asked for its orphans
	marks    marks
	found    findings
	unmarked []layout.ChunkID // all unmarked chunks; collected only if request is set
}

// newWalk prepares a walk that serves all pending orphan requests. If `heals` is true, the walk covers all drives
// and passes its findings to their Healers. If not, it covers only the drives that made a request.
func (w *Walker) newWalk(heals bool) *walk {
	w.mu.Lock()
	requests := w.requests
	w.requests = map[*drive]*orphanRequest{}
	w.mu.Unlock()
	k := &walk{
		Walker: w, heals: heals, began: w.cfg.Now(),
		checks: map[layout.DriveID]*driveCheck{}, discards: object.NewDiscardFilter(w.cfg.Garbage),
	}
	for _, d := range w.allDrives() {
		if r := requests[d]; heals || r != nil {
			k.checks[d.healer.cfg.Self] = &driveCheck{drive: d, request: r, marks: newMarks(d.chunks()), found: findings{returns: d.healer.notes.returns()}}
		}
	}
	return k
}

// run performs the walk and delivers the results. An error from findCollectable is delivered only to the orphan
// requests, and is not returned.
func (k *walk) run(ctx context.Context) error {
	err := k.readRecords(ctx)
	for _, c := range k.checks {
		if err == nil {
			err = k.readIndex(ctx, c)
		}
		if err == nil && k.heals {
			c.healer.receive(c.found)
		}
	}
	refused := err
	if err == nil {
		refused = k.findCollectable(ctx)
	}
	for _, c := range k.checks {
		if c.request != nil {
			c.request.err = refused
			close(c.request.done)
		}
	}
	return err
}

// rest sleeps after a piece of work that started at the time `began` and read `rows` records or chunks. It adds
// the duration of that work to k.worked.
//
// The sleep is normally restFactor times as long as the work. It equals the duration of the work if an orphan
// request is urgent, or if a drive has come back and has not been checked yet. In both cases, the duration is
// first capped at `rows` times maxRowTime.
func (k *walk) rest(ctx context.Context, began time.Time, rows int) error {
	took := time.Since(began)
	k.worked += took
	if k.hurried() {
		return tick.Sleep(ctx, counted(took, rows))
	}
	return tick.Sleep(ctx, restFactor*counted(took, rows))
}

func (k *walk) hurried() bool {
	if _, urgent := k.asked(); urgent || k.unchecked() {
		return true
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, c := range k.checks {
		if c.request != nil && c.request.urgent {
			return true
		}
	}
	return false
}

func (k *walk) readRecords(ctx context.Context) error {
	page := make([]metadata.OwnedPart, healPage)
	var last metadata.OwnedPart
	began := time.Now()
	for after := (*metadata.OwnedPart)(nil); ; after = &last {
		n, err := k.cfg.Records.ReadLayouts(after, page)
		if err != nil || n == 0 {
			k.worked += time.Since(began)
			return err
		}
		view := k.cfg.View()
		for i := range page[:n] {
			if err := k.check(view, &page[i]); err != nil {
				return err
			}
		}
		last.Upload, last.Number = page[n-1].Upload, page[n-1].Number
		if k.rows += n; n < len(page) {
			continue
		}
		if len(page) < walkPage { // the first page is small to save memory; it was full, so switch to a large one
			page = make([]metadata.OwnedPart, walkPage)
		}
		if err := k.rest(ctx, began, n); err != nil {
			return err
		}
		began = time.Now()
	}
}

// check marks the chunks of one part and checks that the local drives have them. If the part's group is unknown,
// its chunks stay unmarked. That is safe, because only the registry's Collectable decides that a chunk may be
// deleted.
func (k *walk) check(view *layout.View, p *metadata.OwnedPart) error {
	group, known := view.GroupOf(p.Layout)
	if !known {
		return nil
	}
	for i, slot := range p.Layout.Slots {
		if group.Unsettled(slot) {
			for _, former := range group.Formers(slot) {
				if c := k.checks[former]; c != nil {
					c.marks.add(p.Layout.Chunk(i))
				}
			}
		}
		c := k.checks[group.Slots[slot]]
		if c == nil {
			continue
		}
		c.marks.add(p.Layout.Chunk(i))
		c.found.chunks++
		if k.heals && !group.Unsettled(slot) { // if the slot is still moving to the drive, its Healer finds the missing chunks with its own scan
			if err := k.checkChunk(c, p, i, group.Purpose); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkChunk adds a part to the drive's findings if chunk i needs the Healer. The part is listed as lost if the
// chunk is recorded as durable, but is missing or has the wrong size. It is listed as pending if the chunk is not
// recorded as durable, or if the part has too few shards and must be re-encoded.
//
// The Healer also finds pending parts in an index that the registry keeps. The walk lists them anyway, so that an
// error in that index only delays the work.
func (k *walk) checkChunk(c *driveCheck, p *metadata.OwnedPart, i int, group layout.Purpose) error {
	l := &p.Layout
	size, there := c.healer.cfg.Store.Size(l.Chunk(i))
	var list *[]partID
	switch {
	case l.IsDurable(i) && (!there || size != l.Scheme.ChunkSize(l.Size)):
		list = &c.found.lost
	case !l.IsDurable(i) || i == 0 && l.NarrowIn(group):
		list = &c.found.pending
	}
	if list == nil || len(*list) > maxNotes {
		return nil
	}
	discarded, err := k.discards.Has(*p)
	if err == nil && !discarded {
		*list = append(*list, partID{p.Upload, p.Number})
	}
	return err
}

// readIndex goes through the drive's in-memory list of its chunks to find the unmarked ones.
func (k *walk) readIndex(ctx context.Context, c *driveCheck) error {
	for after := (layout.ChunkID{}); ; {
		began := time.Now()
		page := c.healer.cfg.Store.Index(after, walkPage)
		if len(page) == 0 {
			c.marks = marks{}
			return nil
		}
		for _, info := range page {
			if c.marks.has(info.ID) {
				continue
			}
			if c.request != nil {
				c.unmarked = append(c.unmarked, info.ID)
			}
			// Do not report a chunk to the Healer if its attempt began after the walk did. Its record was probably
			// committed too late for the walk to see it.
			if info.ID.Attempt.Began() <= k.began && len(c.found.unmarked) <= maxNotes {
				c.found.unmarked = append(c.found.unmarked, info.ID)
			}
		}
		if k.chunks += len(page); c.request != nil {
			c.request.pass.Chunks += len(page)
		}
		after = page[len(page)-1].ID
		if err := k.rest(ctx, began, len(page)); err != nil {
			return err
		}
	}
}

// findCollectable asks the registry which of the unmarked chunks may be deleted. It combines the chunks of all
// drives into as few calls as possible.
func (k *walk) findCollectable(ctx context.Context) error {
	began := time.Now()
	defer func() { k.worked += time.Since(began) }()
	var attempts []layout.AttemptID
	var parts []requestChunks
	for _, c := range k.checks {
		if c.request != nil {
			c.request.pass.Unnamed = len(c.unmarked)
		}
		for left := c.unmarked; len(left) > 0; {
			some := left[:min(len(left), maxAttemptsPerCall-len(attempts))]
			left, parts = left[len(some):], append(parts, requestChunks{c.request, some})
			for _, id := range some {
				attempts = append(attempts, id.Attempt)
			}
			if len(attempts) < maxAttemptsPerCall {
				continue
			}
			if err := k.ask(ctx, attempts, parts); err != nil {
				return err
			}
			attempts, parts = attempts[:0], nil
		}
	}
	return k.ask(ctx, attempts, parts)
}

// requestChunks holds the chunks of one drive that are included in a call of Collectable.
type requestChunks struct {
	request *orphanRequest
	chunks  []layout.ChunkID
}

func (k *walk) ask(ctx context.Context, attempts []layout.AttemptID, parts []requestChunks) error {
	if len(attempts) == 0 {
		return nil
	}
	free, err := k.cfg.Records.Collectable(ctx, attempts)
	if err != nil {
		return err
	}
	for _, p := range parts {
		for _, id := range p.chunks {
			if free[id.Attempt] {
				p.request.free = append(p.request.free, id)
			}
		}
	}
	return nil
}
