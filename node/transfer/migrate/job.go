package migrate

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

// Delays, in units of Config.Interval.
const (
	maxBackOff = 30   // after an error of the whole job
	firstRetry = 60   // until failed versions are tried again
	lastRetry  = 3600 // that delay doubles up to this
)

const (
	stubsPerPage = 1000
	stubsPerPass = 100 // each of hundreds of jobs holds a page while it waits for a slot
)

// place identifies a stub in its bucket.
type place struct {
	key string
	seq uint64
}

// job carries out one migration on the leader.
type job struct {
	m  *Migrator
	id layout.RequestID
	metadata.MigrationRequest
	stop    context.CancelFunc
	retired bool // it has stopped, and the registry knows; only Run uses this
	slots   targetSlots
	hints   chan place
	copies  sync.WaitGroup
	listing singlePass // only run uses this

	mu       sync.Mutex
	busy     map[place]bool
	problem  string
	final    bool // retrying will not help
	backOff  time.Duration
	resumeAt time.Time
}

func (j *job) run(ctx context.Context) {
	defer j.copies.Wait()
	retries := tick.Backoff{First: firstRetry * j.m.Interval, Max: lastRetry * j.m.Interval}
	retryEvery := retries.First
	retryAt := time.Now().Add(retryEvery)
	for j.await(ctx) {
		row, err := j.m.Registry.Migration(ctx, j.Bucket)
		switch {
		case err != nil:
		case row.ID != j.id:
			return
		case row.State == metadata.MigrationCanceling:
			err = j.m.Registry.CancelMigration(ctx, row)
		case row.State == metadata.MigrationIndexing:
			if err = j.index(ctx, row); err == nil {
				continue
			}
			if errors.Is(err, remote.ErrOrder) || errors.Is(err, source.ErrVersionOrder) || errors.Is(err, metadata.ErrInvalid) {
				j.note(ctx, err, true)
				return
			}
		case j.m.Local.suspends(j.Target):
			j.note(ctx, nil, false)
		case row.Failed > 0 && time.Now().After(retryAt):
			err = j.pass(ctx, true)
			retryEvery = retries.Next(retryEvery)
			retryAt = time.Now().Add(retryEvery)
		case row.Left.Versions-row.Failed > j.copying():
			err = j.pass(ctx, false)
		case row.Left.Versions == 0 && row.Compared.IsZero() && j.m.recordsComparisons(): // an earlier release made the index
			_, err = j.m.Compare(ctx, row, Options{progress: func() { j.note(ctx, nil, false) }})
		case row.Left.Versions == row.Failed:
			j.note(ctx, nil, false)
		}
		if err != nil && !errors.Is(err, metadata.ErrMigrationChanged) {
			j.note(ctx, err, false)
		}
		_ = tick.Sleep(ctx, j.m.Interval)
	}
}

// listed is the position after the flat listing. No listing has a version marker without a key.
var listed = metadata.ListPosition{Version: "listed"}

// index adds one page of the source's flat listing or, after the last, completes the index.
func (j *job) index(ctx context.Context, row metadata.Migration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case j.slots.indexes <- struct{}{}:
		defer func() { <-j.slots.indexes }()
	}
	if row.Position == listed {
		return j.completeIndex(ctx, row)
	}
	from, err := j.m.sourceOf(ctx, j.MigrationRequest)
	if err != nil {
		return err
	}
	compares := j.m.recordsComparisons()
	page, err := from.List(ctx, row.Position)
	if err == nil {
		if page.Last && compares {
			page.Next, page.Last = listed, false
		}
		_, err = j.m.Registry.IndexStubs(ctx, row, page.Versions, page.Next, page.Last)
	}
	j.listing.note(row, from, page, err)
	if compares && (errors.Is(err, remote.ErrOrder) || errors.Is(err, metadata.ErrInvalid)) {
		_, err = j.m.Registry.IndexStubs(ctx, row, nil, listed, false) // the comparison takes keys in any order
	}
	if err == nil {
		j.note(ctx, nil, false)
	}
	return err
}

// completeIndex corrects the index with a second listing if it needs one, and opens the bucket. It holds no data yet.
func (j *job) completeIndex(ctx context.Context, row metadata.Migration) error {
	if j.listing.suffices() {
		return j.m.conclude(ctx, row, metadata.ConcludeCompared, 0)
	}
	for try := 1; ; try++ {
		c, err := j.m.compare(ctx, row, Options{CatchUp: true, Delete: true, progress: func() { j.note(ctx, nil, false) }})
		if err != nil {
			return err
		}
		if c.Left == 0 || try == maxTries {
			return j.m.conclude(ctx, row, metadata.ConcludeCompared, c.Left)
		}
	}
}

// pass starts a copy of each stub in key order, but first of those that clients have read. It leaves out the stubs
// for which there is no space, and then returns an error.
func (j *job) pass(ctx context.Context, retry bool) (noSpace error) {
	for q := (metadata.StubQuery{Limit: stubsPerPass}); !j.m.Local.suspends(j.Target); {
		page, err := j.m.Registry.Stubs(ctx, j.Bucket, q)
		if err != nil {
			return err
		}
		leftOut := 0
		for i := range page {
			for range len(j.hints) {
				j.start(ctx, <-j.hints, false)
			}
			if q.After = &page[i].Object; !retry && page[i].Failure != "" {
				continue
			}
			at := place{page[i].Key, page[i].Seq}
			if err := j.checkSpace(at, page[i].Size); err != nil {
				noSpace = err
				leftOut++
				continue
			}
			j.start(ctx, at, retry)
		}
		if len(page) < q.Limit || leftOut == q.Limit || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), noSpace)
		}
	}
	return nil
}

// checkSpace returns an error if a copy that has not begun would not fit now.
func (j *job) checkSpace(at place, size int64) error {
	j.mu.Lock()
	begun := j.busy[at]
	j.mu.Unlock()
	if begun {
		return nil
	}
	release, err := j.m.Local.reserve(j.Target, size)
	if err == nil {
		release()
	}
	return err
}

// start waits for a free slot and begins to copy a stub, unless that is under way.
func (j *job) start(ctx context.Context, at place, retry bool) {
	if !j.await(ctx) || !j.mark(at, true) {
		return
	}
	end := j.slots.copies.Wait(ctx)
	if end == nil {
		return
	}
	j.copies.Go(func() {
		defer end()
		defer j.mark(at, false)
		// The page may be old, and a copy of a stub that is gone would be wasted.
		found, err := j.m.Registry.Stubs(ctx, j.Bucket, metadata.StubQuery{After: &metadata.Object{Key: at.key, Seq: at.seq + 1}, Limit: 1})
		if err != nil {
			j.note(ctx, err, false)
		} else if len(found) == 1 && found[0].Key == at.key && found[0].Seq == at.seq && (retry || found[0].Failure == "") {
			release, err := j.m.Local.reserve(j.Target, found[0].Size)
			if err != nil {
				return // the next pass reports it, unless only other copies held the space
			}
			defer release()
			if j.m.Local.suspends(j.Target) { // checked last, so that whoever suspends can wait for the reservations
				return
			}
			j.note(ctx, j.copy(j.slots.copies.With(ctx), found[0]), false)
		}
	})
}

// copy records a failure that is due to this version in its stub, and returns any other. An operator
// may drop failed versions, so an outage must not mark any.
func (j *job) copy(ctx context.Context, stub metadata.Stub) error {
	err := j.m.fill(ctx, j.MigrationRequest, stub.Object, false)
	_, ofSource := errors.AsType[*source.Error](err)
	switch {
	case err == nil, errors.Is(err, metadata.ErrStubGone):
		return nil
	case ctx.Err() != nil, source.Outage(err), remote.Code(err) == "SlowDown", remote.Status(err) == http.StatusTooManyRequests:
		return err
	case ofSource:
		if outage := j.checkSource(ctx); outage != nil {
			return outage
		}
	case !errors.Is(err, metadata.ErrInvalid): // such as more metadata than the registry takes
		return err
	}
	if err.Error() == stub.Failure {
		return nil
	}
	j.m.Logger.WarnContext(ctx, "cannot copy a version", "bucket", j.Bucket, "key", stub.Key, "version", stub.Version(), "err", err)
	if err = j.m.Registry.FailStub(ctx, stub.Object, failureOf(err)); errors.Is(err, metadata.ErrStubGone) {
		return nil
	}
	return err
}

func (j *job) checkSource(ctx context.Context) error {
	from, err := j.m.sourceOf(ctx, j.MigrationRequest)
	if err != nil {
		return err
	}
	return from.Check(ctx)
}

// mark reports whether it changed anything.
func (j *job) mark(at place, busy bool) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	was := j.busy[at]
	if j.busy[at] = true; !busy {
		delete(j.busy, at)
	}
	return was != busy
}

func (j *job) copying() int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return int64(len(j.busy))
}

// note takes the outcome of a step. After an error, the whole job backs off.
func (j *job) note(ctx context.Context, err error, final bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case ctx.Err() != nil:
	case err == nil:
		j.problem, j.backOff = "", 0
	case final || time.Now().After(j.resumeAt): // copies that fail together count once
		if j.problem == "" || final {
			j.m.Logger.WarnContext(ctx, "a migration cannot proceed", "bucket", j.Bucket, "target", j.Target, "err", err)
		}
		j.problem, j.final = err.Error(), final
		j.backOff = tick.Backoff{First: j.m.Interval, Max: maxBackOff * j.m.Interval}.Next(j.backOff)
		j.resumeAt = time.Now().Add(j.backOff)
	}
}

func (j *job) trouble() (problem string, final bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.problem, j.final
}

// await waits for the end of a back-off, and reports whether the job is still wanted.
func (j *job) await(ctx context.Context) bool {
	j.mu.Lock()
	until := j.resumeAt
	j.mu.Unlock()
	return tick.Sleep(ctx, time.Until(until)) == nil
}
