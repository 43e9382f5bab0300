package object

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
)

// busyUploads counts, for each multipart upload, the parts that this node is receiving.
type busyUploads struct {
	mu       sync.Mutex
	requests map[layout.UploadID]int
}

// begin counts one part as being received until end is called.
func (b *busyUploads) begin(id layout.UploadID) (end func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.requests == nil {
		b.requests = map[layout.UploadID]int{}
	}
	b.requests[id]++
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.requests[id]--; b.requests[id] == 0 {
			delete(b.requests, id)
		}
	}
}

// Receives reports whether this node is receiving a part of an upload.
func (s *Service) Receives(id layout.UploadID) bool {
	s.busy.mu.Lock()
	defer s.busy.mu.Unlock()
	return s.busy.requests[id] > 0
}

// IdleUploadRegistry holds the registry methods that IdleUploads needs in addition to LifecycleRegistry.
type IdleUploadRegistry interface {
	Parts(ctx context.Context, ref metadata.UploadRef, after, limit int) (metadata.PartPage, error)
	RunningTime() layout.RegistryTime
}

// IdleUploads is a worker that aborts multipart uploads that have received no part for MaxIdle. It is active only
// on the registry's leader, and works in passes over all open uploads.
//
// An upload is idle only if MaxIdle has passed on two clocks:
//
//   - On the wall clock, since its last part finished uploading.
//   - In registry time, since its last part began uploading. A part record has no registry time for the end of the
//     upload.
//
// Registry time never jumps, and it stops while the cluster is down. The second condition therefore keeps
// downtime, during which no client can continue its upload, from counting as idle time.
//
// An upload without parts has no timestamp in registry time. For such an upload, MaxIdle must instead have passed
// since the leader first saw the upload.
type IdleUploads struct {
	Lifecycle *Lifecycle // lists the uploads, and rate-limits and counts the aborts
	Registry  IdleUploadRegistry
	MaxIdle   time.Duration // 0 for no limit
	// LiveMaxIdle, if set, replaces MaxIdle.
	LiveMaxIdle tunable.Duration
	// Receiving reports whether any node is receiving a part of an upload. It returns true if it cannot tell.
	Receiving func(context.Context, layout.UploadID) bool

	seen map[layout.UploadID]seenUpload // the open uploads that earlier passes have seen
	pass int
}

// seenUpload is what the leader remembers about an upload between passes.
type seenUpload struct {
	first, receiving time.Time // when the leader first checked the upload; when it last saw a part being received
	pass             int       // number of the last pass that listed the upload
}

// Run runs passes periodically until ctx ends. The first pass starts within a minute, so that idle uploads are
// checked even on a node that never stays up for a whole interval. After a change of the limit, it starts at once.
func (w *IdleUploads) Run(ctx context.Context) error {
	delay := time.Minute
	w.LiveMaxIdle.Or(w.MaxIdle).Follow(ctx, func(ctx context.Context, maxIdle time.Duration) {
		if maxIdle > 0 {
			w.runPasses(ctx, delay, min(maxIdle/4, lifecycleInterval))
		} else {
			w.seen = nil
		}
		delay = 0
	})
	return nil
}

func (w *IdleUploads) runPasses(ctx context.Context, delay, interval time.Duration) {
	for pause := min(interval, delay); tick.Sleep(ctx, pause) == nil; pause = interval {
		if l := w.Lifecycle; !l.Leads() || l.isHeld(ctx) {
			w.seen = nil
		} else if err := w.Pass(ctx); err != nil && ctx.Err() == nil && !endsPass(err) {
			l.Logger.WarnContext(ctx, "cannot abort idle uploads; will retry", "err", err)
		}
	}
}

// Pass checks every open upload once. It must not run concurrently with itself.
func (w *IdleUploads) Pass(ctx context.Context) (err error) {
	setting := w.LiveMaxIdle.Or(w.MaxIdle)
	maxIdle := setting.Get()
	if maxIdle == 0 {
		return nil
	}
	ctx = metadata.WithOrigin(ctx, metadata.Origin{Cause: metadata.CauseLifecycle})
	p := w.Lifecycle.newPass(0)
	if p.now, err = p.Agree(ctx); err != nil {
		return err
	}
	if w.pass++; w.seen == nil {
		w.seen = map[layout.UploadID]seenUpload{}
	}
	var unread error
	due := func(u *metadata.Upload) bool {
		idle, err := w.isIdle(ctx, u, p.now.Add(-maxIdle), maxIdle)
		if err != nil && !errors.Is(err, metadata.ErrUploadNotFound) && !errors.Is(err, metadata.ErrBucketNotFound) {
			unread = err
		}
		if idle {
			p.Logger.InfoContext(ctx, "aborting an idle upload", "bucket", u.Bucket, "key", u.Key, "upload", u.ID, "max_upload_idle", maxIdle)
		}
		return idle
	}
	err = p.abortInAllBuckets(ctx, abortRule{due: due, confirm: func(ctx context.Context) error { return setting.Confirm(ctx, maxIdle) }})
	if err == nil {
		maps.DeleteFunc(w.seen, func(_ layout.UploadID, s seenUpload) bool { return s.pass != w.pass })
	}
	return errors.Join(err, unread)
}

// isIdle reports whether an upload has received nothing since the wall-clock time cutoff.
func (w *IdleUploads) isIdle(ctx context.Context, u *metadata.Upload, cutoff time.Time, maxIdle time.Duration) (bool, error) {
	s, known := w.seen[u.ID]
	if s.pass = w.pass; !known {
		s.first = time.Now()
	}
	defer func() { w.seen[u.ID] = s }()
	if u.Created.After(cutoff) {
		return false, nil
	}
	// Ask the nodes whether they are receiving a part before listing the finished parts. In the opposite order, a
	// part could finish after the listing and before the nodes are asked, and neither step would see it.
	if w.Receiving(ctx, u.ID) {
		s.receiving = time.Now()
	}
	if time.Since(s.receiving) < maxIdle {
		return false, nil
	}
	page, err := w.Registry.Parts(ctx, u.UploadRef, -1, int(layout.MaxPartNumber)+1)
	if err != nil || len(page.Parts) == 0 {
		return err == nil && time.Since(s.first) >= maxIdle, err
	}
	now, limit := w.Registry.RunningTime(), layout.RegistryTime(maxIdle.Milliseconds())
	for i := range page.Parts {
		if part := &page.Parts[i]; part.Modified.After(cutoff) || part.Layout.Attempt.Began()+limit > now {
			return false, nil
		}
	}
	return true, nil
}
