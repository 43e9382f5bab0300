package nodebackup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

const (
	// repairWindow is how many parts are sorted by their position on the drive at a time.
	repairWindow = 1 << 17
	// repairStreams is how many requests run at once. Each ends after repairRequestParts or repairRequestBytes.
	repairStreams      = 8
	repairRequestParts = 256
	repairRequestBytes = 32 << 20
	// repairReadSize is how much one stream reads from the directory while the others wait, so that its drive rarely seeks.
	repairReadSize = 4 << 20
	// repairPartOverhead is about the space that a part takes on a drive in addition to its data.
	repairPartOverhead = 4096
)

var repairBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, repairReadSize) }}

// storeAll stores every part that the cluster needs and the directory has. total is their expected size.
func (r *repairRun) storeAll(ctx context.Context, total int64) error {
	r.status = Status{Stage: "Restoring data", Total: total}
	r.Progress(r.status)
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(repairStreams)
	r.stop = nil
	limit := cmp.Or(r.result.Plan.WindowBytes, math.MaxInt64)
	inFlight := semaphore.NewWeighted(limit)
	var window []backuppart.Ref
	flush := func() {
		r.source.sort(window)
		for len(window) > 0 && ctx.Err() == nil {
			refs, bytes := firstRequest(window, min(repairRequestBytes, limit/repairStreams))
			window = window[len(refs):]
			bytes = min(bytes, limit)
			if inFlight.Acquire(ctx, bytes) != nil {
				break
			}
			requests.Go(func() error {
				defer inFlight.Release(bytes)
				return r.store(ctx, refs)
			})
		}
		window = nil
	}
	err := r.eachNeeded(ctx, func(p admin.NeededPart, reason MissingReason) {
		if reason == "" {
			window = append(window, p.Ref)
		}
		if len(window) == repairWindow {
			flush()
		}
	})
	if err == nil {
		flush()
	}
	err = cmp.Or(requests.Wait(), err)
	return cmp.Or(err, r.stop)
}

// firstRequest returns as many parts as one request takes, and their space. The last one may exceed the limit.
func firstRequest(refs []backuppart.Ref, limit int64) (_ []backuppart.Ref, bytes int64) {
	for i, ref := range refs {
		if i == repairRequestParts || bytes > limit {
			return refs[:i], bytes
		}
		bytes += ref.Size + repairPartOverhead
	}
	return refs, bytes
}

// stopped reports whether the pass is ending. Requests in progress finish, so that they leave no orphans on full drives.
func (r *repairRun) stopped() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.stop != nil
}

// noteHold ends the pass if a hold has begun.
func (r *repairRun) noteHold(held bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if held && !r.held {
		r.stop = cmp.Or(r.stop, errHoldBegan)
	}
	r.held = held
}

// store sends parts until each is stored, is no longer needed, or has no intact copy left.
func (r *repairRun) store(ctx context.Context, refs []backuppart.Ref) error {
	return r.retry(ctx, func() error {
		for len(refs) > 0 && !r.stopped() {
			results, err := r.send(ctx, refs)
			if err != nil {
				return err
			}
			if refs, err = r.settle(ctx, refs, results); err != nil {
				return err
			}
		}
		return nil
	})
}

// settle records the results of a request. It returns the parts to send again, and an error if the cluster failed.
func (r *repairRun) settle(ctx context.Context, refs []backuppart.Ref, results []admin.PartResult) (again []backuppart.Ref, failure error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, ref := range refs {
		repeat := false
		switch results[i].Outcome {
		case admin.PartStored:
			r.result.StoredParts++
			r.result.StoredBytes += ref.Size
		case admin.PartUnneeded:
			r.result.UnneededParts++
		case admin.PartRejected:
			var err error
			if repeat, err = r.source.reject(ctx, ref); err != nil {
				return nil, err
			}
		case admin.PartNoSpace:
			repeat = true
			r.stop = fmt.Errorf("%w (%s)", errRepairFull, results[i].Detail)
		default:
			repeat = true
			failure = fmt.Errorf("%w: the cluster cannot store a part: %s", admin.ErrUnavailable, results[i].Detail)
		}
		if repeat {
			again = append(again, ref)
		} else {
			r.status.Done += ref.Size
		}
	}
	r.Progress(r.status)
	return again, failure
}

// send makes one request, and returns a result for each part.
func (r *repairRun) send(ctx context.Context, refs []backuppart.Ref) ([]admin.PartResult, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	errSilent := fmt.Errorf("%w: no data has moved for %s", admin.ErrUnavailable, repairTimeout)
	watchdog := time.AfterFunc(repairTimeout, func() { cancel(errSilent) })
	defer watchdog.Stop()

	var response admin.PartResults
	err := pipe(func(w io.Writer) error {
		return r.writeStream(ctx, yieldingWriter{w, &r.drive, watchdog}, refs)
	}, func(body io.Reader) (err error) {
		response, err = admin.StoreParts.Upload(ctx, r.client, admin.None{}, body)
		return err
	})
	switch {
	case err != nil:
		return nil, cmp.Or(context.Cause(ctx), err)
	case len(response.Results) != len(refs):
		return nil, errors.New("the node did not report a result for each part")
	}
	r.noteHold(response.Hold != "")
	return response.Results, nil
}

func (r *repairRun) writeStream(ctx context.Context, w yieldingWriter, refs []backuppart.Ref) error {
	out := repairBuffers.Get().(*bufio.Writer)
	defer repairBuffers.Put(out)
	out.Reset(w)
	stream := backuppart.NewWriter(out)
	block := make([]byte, layout.BlockSize)

	w.drive.Lock()
	defer w.drive.Unlock()
	for _, ref := range refs {
		if err := r.source.send(ctx, stream, ref, block); err != nil {
			return err
		}
	}
	return cmp.Or(stream.Close(), out.Flush())
}

// yieldingWriter leaves the directory's drive to the other streams while it writes to the node.
type yieldingWriter struct {
	node     io.Writer
	drive    *sync.Mutex // held by the caller of Write
	watchdog *time.Timer
}

func (w yieldingWriter) Write(p []byte) (int, error) {
	w.drive.Unlock()
	defer w.drive.Lock()
	w.watchdog.Reset(repairTimeout)
	return w.node.Write(p)
}
