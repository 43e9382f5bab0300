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

	"github.com/partstore/partstore/cmd/partload/load/analysis"
	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/mix"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
	"github.com/partstore/partstore/internal/tick"
)

// Timeouts for cleaning up.
const (
	tidyTimeout    = 30 * time.Second // after an interrupt, or after the end of a run is overdue
	cleanupTimeout = 15 * time.Minute // after a run
)

// errOverdue cancels operations that are still in progress long after the run has ended.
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
	ops               atomic.Int64                 // operations that finished during the measurement
	requests, written atomic.Int64
	stopped           chan struct{} // closed when endedBy is set

	mu      sync.Mutex
	endedBy string
	found   report.Found

	unmeasured *report.Meter // of reads before deletes
	readFirst  atomic.Int64  // counts them
	stepsLost  atomic.Int64  // because such a read failed; its last error is in the figures
	noBucket   bool          // the key may neither create nor list the bucket, so it may not exist

	// State of the classic workloads.
	sizes      mix.Sizes
	rangeBytes int64
	largeParts atomic.Int64                // counts large parts, to sample their ETags
	repeated   map[int64][]content.Content // by size, for put
	objects    []stored                    // for get and range
	listed     *upload                     // for list-parts
}

// New returns a run that records its writes in book, which may be nil.
func New(cfg Config, book ledger.Recorder) (*Load, error) {
	if err := errors.Join(cfg.CheckTarget(), cfg.Check()); err != nil {
		return nil, err
	}
	l := &Load{cfg: cfg, workload: classic[cfg.Workload], ledger: book, model: new(ledger.Model), stopped: make(chan struct{}), found: report.NothingFound()}
	l.unmeasured = report.NewMeter()
	l.sizes, _ = mix.ParseSizes(cfg.PartSize)      // already validated
	l.rangeBytes, _ = mix.ParseSize(cfg.RangeSize) // already validated
	if len(cfg.Mixes) > 0 {
		l.workload = workloadOf(cfg)
	}
	l.stores, l.hangUp = cfg.Open(maxClients)
	return l, nil
}

// Prepare creates the bucket if it is missing, and the data that the workload reads.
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

// Measure runs the clients until a limit is reached, Stop is called or ctx ends. An error means that the run could not
// continue; a report is returned even then.
func (l *Load) Measure(ctx context.Context) (*report.Report, error) {
	plan := report.Plan{Operations: l.cfg.Operations(), WarmUp: l.cfg.WarmUp, Clients: l.cfg.Clients, Rate: l.cfg.Rate}
	meter, cpu := plan.Start(), ownCPU()
	l.measured.Store(meter)
	l.ops.Store(0)
	arrivals := &schedule{cfg: l.cfg, meter: meter}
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
	l.Stop("interrupt") // an earlier reason takes precedence

	r := meter.Report()
	r.Workload, r.Dialect, r.Seed, r.Endpoints = l.cfg.Workload, l.cfg.Dialect, l.cfg.Seed, l.cfg.Endpoints
	r.Clients, r.PartSize, r.Interrupted, r.EndedBy = l.cfg.Clients, l.cfg.PartSize, ctx.Err() != nil, l.endedBy
	r.Arrivals, r.Found, r.Hosts = arrivals.counts, l.found, []report.Host{thisHost(ownCPU() - cpu)}
	reads := l.unmeasured.Report()
	r.ReadBeforeDelete, r.Stall = l.readFirst.Load(), max(r.Stall, min(reads.Stall, r.LongestGap))
	r.ErrorsBeforeDelete = reads.Total().ErrorCount() - l.stepsLost.Load()
	for _, m := range l.cfg.Mixes {
		r.Mixes = append(r.Mixes, report.Mix{Name: m.Name, Weight: m.Weight, Text: m.Text()})
	}
	r.Sum()
	return r, err
}

// keepTime stops the run when its duration has passed or its figures are stable. It then gives the operations in
// progress time to finish before it returns.
func (l *Load) keepTime(ctx context.Context, meter *report.Meter) {
	up, look := time.After(l.cfg.WarmUp+l.cfg.Duration), time.Tick(time.Second)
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
			_ = tick.Sleep(ctx, 2*l.cfg.Timeout) // one timeout for a free client, and one for the response
			return
		}
	}
}

// Stop ends the measurement, and lets operations in progress finish. The report shows the reason from the first call.
func (l *Load) Stop(reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.endedBy == "" {
		l.endedBy = reason
		if meter := l.measured.Load(); meter != nil {
			meter.Ease()
		}
		close(l.stopped)
	}
}

// SetLeader sets the leader's endpoint, counted from 1. Use 0 if there is no leader.
func (l *Load) SetLeader(node int) { l.leader.Store(int64(node)) }

// Total returns the totals of the measurement so far.
func (l *Load) Total() (total report.Point, findings int64) {
	if meter := l.measured.Load(); meter != nil {
		total = meter.Total()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.found.Harm()
	return total, h.Lost + h.Wrong + h.False404
}

// Lap returns the totals since the previous call of Lap.
func (l *Load) Lap() (lap report.Point) {
	if meter := l.measured.Load(); meter != nil {
		lap = meter.Lap()
	}
	return lap
}

// CleanUp deletes the run's data, unless Config.Keep is set, and closes its connections. It continues for a limited
// time after ctx ends.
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

// tidy runs f even if the run was interrupted, but then only for a limited time.
func tidy(ctx context.Context, f func(context.Context) error) error {
	tidying, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	defer context.AfterFunc(ctx, func() {
		if tick.Sleep(tidying, tidyTimeout) == nil {
			cancel(errOverdue)
		}
	})()
	return f(tidying)
}

// reason returns the reason that was passed to Stop.
func (l *Load) reason() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.endedBy
}
