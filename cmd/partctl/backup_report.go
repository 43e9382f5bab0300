package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

// This file tells the cluster of backup schedules and runs.

// expectTimeout limits the attempts to tell the cluster something. It outlasts an election.
const expectTimeout = 30 * time.Second

// retryUnavailable waits for an election or a restarting node.
func retryUnavailable(ctx context.Context, call func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, expectTimeout)
	defer cancel()
	for range polls(ctx, waitPoll) {
		if err = call(ctx); !errors.Is(err, admin.ErrUnavailable) && !errors.Is(err, admin.ErrNotReady) {
			break
		}
	}
	return err
}

func tell[Q any](ctx context.Context, c *admin.Client, e admin.Endpoint[Q, admin.None], q Q) error {
	return retryUnavailable(ctx, func(ctx context.Context) error {
		_, err := e.Call(ctx, c, q)
		return err
	})
}

func reportRun(ctx context.Context, c *admin.Client, run admin.BackupRun) error {
	if err := tell(ctx, c, admin.ReportBackupRun, run); !admin.IsNoRoute(err) { // a cluster is backed up before its upgrade
		return err
	}
	return nil
}

// keepReporting says that the run is alive until stop is called.
func keepReporting(ctx context.Context, c *admin.Client, run admin.BackupRun, every time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for tick.Sleep(ctx, max(admin.BackupGrace(every)/3, time.Second)) == nil {
			_ = reportRun(ctx, c, run) // health shows a run that cannot report
		}
	})
	return func() {
		cancel()
		reporter.Wait()
	}
}

// ended adds the result to the report of a run.
func (r *backupRun) ended(run admin.BackupRun, dir string) admin.BackupRun {
	run.Stage, run.Directory = admin.BackupEnded, dir
	if !r.written {
		return run
	}
	b := r.result
	run.Number, run.Created, run.Complete, run.Copied = uint64(b.Number), b.Created, b.Complete() && !b.Cached, r.copied
	for _, n := range slices.Sorted(slices.Values(slices.Concat(b.Spoiled, b.Broken))) {
		run.Damaged = append(run.Damaged, uint64(n))
	}
	return run
}
