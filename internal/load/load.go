// Package load generates load on an object store and verifies every response. See
// docs/reference/partload.md.
//
// It writes and deletes only keys under a random prefix, and every run has a limit on time, bytes
// or requests. Responses are compared with what was sent, never with other responses.
//
// A run calls Prepare, Measure and CleanUp. Verify later compares a store with a ledger.
package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/load/analysis"
	"github.com/partstore/partstore/internal/load/content"
	"github.com/partstore/partstore/internal/load/ledger"
	"github.com/partstore/partstore/internal/load/mix"
	"github.com/partstore/partstore/internal/load/qsclient"
	"github.com/partstore/partstore/internal/load/report"
	"github.com/partstore/partstore/internal/load/store"
	"github.com/partstore/partstore/internal/tick"
)

// Bounds of tidying up.
const (
	tidyTimeout    = 30 * time.Second // after an operation, or after an interrupt
	cleanupTimeout = 15 * time.Minute // after a run
)

// errOverdue ends the operations that are still under way long after the end of the run.
var errOverdue = errors.New("cut off at the end")

// Load is one run. Stop, SetLeader, Total and Lap may be called at any time.
type Load struct {
	cfg      Config
	workload workload
	stores   []store.Store
	hangUp   func()
	ledger   ledger.Recorder // or nil
	model    *ledger.Model

	measured          atomic.Pointer[report.Meter] // nil before Measure
	leader            atomic.Int64                 // counted from 1; 0: unknown
	ops               atomic.Int64                 // that ended in the measured time
	requests, written atomic.Int64
	stopped           chan struct{} // closed when endedBy is set

	mu      sync.Mutex
	endedBy string
	found   report.Found

	// Of the classic workloads.
	sizes      mix.Sizes
	rangeBytes int64
	largeParts atomic.Int64                // whose ETag might have been checked
	repeated   map[int64][]content.Content // by size, for put
	objects    []stored                    // for get and range
	listed     *upload                     // for list-parts
}

// New returns a run that notes its writes in a ledger, unless that is nil.
func New(cfg Config, book ledger.Recorder) (*Load, error) {
	if err := errors.Join(cfg.CheckTarget(), cfg.Check()); err != nil {
		return nil, err
	}
	l := &Load{cfg: cfg, workload: classic[cfg.Workload], ledger: book, model: new(ledger.Model), stopped: make(chan struct{}), found: report.NothingFound()}
	l.sizes, _ = mix.ParseSizes(cfg.PartSize)      // checked
	l.rangeBytes, _ = mix.ParseSize(cfg.RangeSize) // checked
	if len(cfg.Mixes) > 0 {
		l.workload = workloadOf(cfg)
	}
	l.stores, l.hangUp = cfg.Open(maxClients)
	return l, nil
}

// Prepare makes the bucket if there is none, and what the workload reads.
func (l *Load) Prepare(ctx context.Context) error {
	c := l.newClient(-1, report.NewMeter())
	err := c.createBucket(ctx)
	if answer := new(qsclient.Error); errors.As(err, &answer) && answer.OtherAPI {
		if l.cfg.Dialect == "s3" {
			return fmt.Errorf("prepare: the endpoint serves the QingStor API; use --api qingstor, or the S3 port: %w", err)
		}
		return fmt.Errorf("prepare: the endpoint serves the S3 API; add --api s3: %w", err)
	}
	if err == nil && l.workload.prepare != nil {
		err = l.workload.prepare(ctx, c)
	}
	if err != nil {
		return fmt.Errorf("prepare: %w", err)
	}
	return nil
}

// Measure runs the clients until a bound is reached, Stop is called or ctx ends. There is
// a report even after an error, which means that the run could not go on.
func (l *Load) Measure(ctx context.Context) (*report.Report, error) {
	meter, cpu := report.NewMeter(l.cfg.Operations()...), ownCPU()
	l.measured.Store(meter)
	l.ops.Store(0)
	arrivals := &schedule{cfg: l.cfg, began: time.Now()}
	running, cutOff := context.WithCancelCause(ctx)
	var warden sync.WaitGroup
	warden.Go(func() { l.keepTime(running, meter); cutOff(errOverdue) })
	clients, working := errgroup.WithContext(running)
	for id := range l.cfg.Clients {
		clients.Go(func() error { return l.newClient(id, meter).loop(working, arrivals) })
	}
	err := clients.Wait()
	cutOff(nil)
	warden.Wait()
	if err != nil {
		l.Stop("error")
	}
	if l.reason() == "duration" {
		arrivals.dropRest()
	}
	l.Stop("interrupt") // unless something else came first

	r := meter.Report()
	r.Workload, r.Dialect, r.Seed, r.Endpoints = l.cfg.Workload, l.cfg.Dialect, l.cfg.Seed, l.cfg.Endpoints
	r.Clients, r.PartSize, r.Interrupted, r.EndedBy = l.cfg.Clients, l.cfg.PartSize, ctx.Err() != nil, l.endedBy
	r.Arrivals, r.Found, r.Hosts = arrivals.counts, l.found, []report.Host{thisHost(ownCPU() - cpu)}
	r.Sum()
	return r, err
}

// keepTime stops the run when its time is up or its figures are stable, and returns when
// the operations under way have had their time too.
func (l *Load) keepTime(ctx context.Context, meter *report.Meter) {
	up, look := time.After(l.cfg.Duration), time.Tick(time.Second)
	for {
		select {
		case <-ctx.Done():
			return
		case <-up:
			l.Stop("duration")
		case <-look:
			if l.cfg.Stable > 0 && analysis.Stable(meter.Timeline(), l.cfg.Stable) {
				l.Stop("stable")
			}
		case <-l.stopped:
			_ = tick.Sleep(ctx, 2*l.cfg.Timeout) // to wait for a client, and for an answer
			return
		}
	}
}

// Stop ends the measured time; what is under way is finished. The report has the first
// reason.
func (l *Load) Stop(reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.endedBy == "" {
		l.endedBy = reason
		close(l.stopped)
	}
}

// SetLeader tells which endpoint leads, counted from 1; 0 if none does.
func (l *Load) SetLeader(node int) { l.leader.Store(int64(node)) }

// Total returns what the measured time has brought so far.
func (l *Load) Total() (total report.Point, findings int64) {
	if meter := l.measured.Load(); meter != nil {
		total = meter.Total()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.found.Harm()
	return total, h.Lost + h.Wrong + h.False404
}

// Lap returns what the measured time has brought since the Lap before.
func (l *Load) Lap() (lap report.Point) {
	if meter := l.measured.Load(); meter != nil {
		lap = meter.Lap()
	}
	return lap
}

// CleanUp deletes what the run has stored, unless it is to be kept, and closes its
// connections. It goes on for a while after ctx has ended.
func (l *Load) CleanUp(ctx context.Context) error {
	defer l.hangUp()
	if l.cfg.Keep || l.workload.cleanup == nil {
		return nil
	}
	cleaning, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(tidyTimeout, cancel) })()
	if err := l.workload.cleanup(cleaning, l.newClient(-1, report.NewMeter())); err != nil {
		return fmt.Errorf("objects are left under %s/%s: %w", l.cfg.Bucket, l.cfg.Prefix, err)
	}
	return nil
}

// tidy runs f with time of its own, even if the run was interrupted.
func tidy(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), tidyTimeout)
	defer cancel()
	return f(ctx)
}

// reason is that of Stop.
func (l *Load) reason() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.endedBy
}
