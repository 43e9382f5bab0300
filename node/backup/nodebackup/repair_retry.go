package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

// repairTimeout limits the wait for one response of a running node, which may first have to read a part of 5 GiB.
const repairTimeout = 5 * time.Minute

// minRepairTries applies to requests that take longer than RetryFor.
const minRepairTries = 3

// silentProbes is how many probes the node must miss in a row, within RetryFor, before a repair gives up.
const silentProbes = 8

// watchNode returns an error once the node has been silent for RetryFor, or when ctx ends. The requests of a repair
// can take minutes, so only a separate probe tells a frozen node from a busy one.
func (r *repairRun) watchNode(ctx context.Context) error {
	for missed := 0; missed < silentProbes; {
		probe, cancel := context.WithTimeout(ctx, r.RetryFor/silentProbes)
		if err := r.client.Ready(probe); err == nil || errors.As(err, new(*admin.Error)) {
			missed = 0
		} else {
			missed++
		}
		<-probe.Done()
		cancel()
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return r.gaveUp(fmt.Errorf("%w: the node does not respond", admin.ErrUnavailable))
}

// runWatched is like run, but gives up on a silent node.
func (r *repairRun) runWatched(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(r.watchNode(ctx)) }()
	if err := r.run(ctx); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

func (r *repairRun) gaveUp(err error) error {
	return fmt.Errorf(`%w; gave up after %s. Check "partctl health", then run this command again to continue`, err, r.RetryFor)
}

// retry repeats a request while the cluster is unavailable, for RetryFor after the first failure. An address
// that has never responded is more likely wrong than restarting, so that fails at once.
func (r *repairRun) retry(ctx context.Context, request func() error) error {
	var failingSince time.Time
	for try := 1; ; try++ {
		err := request()
		temporary := isTransient(err) || errors.Is(err, admin.ErrConflict)
		switch {
		case !temporary, !r.connected.Load() && !errors.As(err, new(*admin.Error)):
			return err
		case try == 1:
			failingSince = time.Now()
			r.showWait(err)
		case try >= minRepairTries && time.Since(failingSince) >= r.RetryFor:
			return r.gaveUp(err)
		}
		if err := tick.Sleep(ctx, min(time.Duration(try)*100*time.Millisecond, 2*time.Second)); err != nil {
			return err
		}
	}
}

func callCluster[Q, R any](ctx context.Context, r *repairRun, e admin.Endpoint[Q, R], q Q) (response R, err error) {
	err = r.retry(ctx, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, repairTimeout)
		defer cancel()
		response, err = e.Call(ctx, r.client, q)
		return err
	})
	if err == nil {
		r.connected.Store(true)
	}
	return response, err
}

func (r *repairRun) showWait(reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Progress(Status{Stage: fmt.Sprintf("Waiting up to %s for the cluster (%s)", r.RetryFor, terminal.Line(reason.Error()))})
}
