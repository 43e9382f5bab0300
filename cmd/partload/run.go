package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/agent"
	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/node/admin"
)

// runner is a load of this process, or one of agents.
type runner interface {
	Prepare(context.Context) error
	Measure(context.Context) (*report.Report, error)
	CleanUp(context.Context) error
	Stop(reason string)
	SetLeader(node int)
	Total() (_ report.Point, findings int64)
}

// trial is one run with all that surrounds it.
type trial struct {
	*options
	progress  *progress
	cluster   *faults.Cluster // nil unless --start or --allow-faults
	operators []*admin.Client // of the endpoints, or none
	book      *ledger.File    // or nil
	left      string          // what the cleanup could not remove
}

// run runs the trial and reports it. The verdict is printed last, so that it covers everything that can fail.
func (o *options) run(ctx context.Context, e env) error {
	r, err := o.runTrial(ctx, e)
	if r == nil {
		return err
	}
	if err != nil {
		r.Error = err.Error()
	}
	if unsaved := saveReport(r, o.reports); unsaved != nil {
		r.Error = errors.Join(err, fmt.Errorf("cannot save the report: %w", unsaved)).Error()
	}
	return e.conclude(r, o.output.form)
}

// runTrial opens the cluster and the ledger, runs the load and the verification, and closes both. It may return both a report
// and an error.
func (o *options) runTrial(ctx context.Context, e env) (r *report.Report, err error) {
	if o.start > 0 {
		if err := faults.Isolate(o.plan); err != nil {
			return nil, err
		}
	}
	defer func() {
		if r == nil && err != nil {
			err = errors.Join(err, o.staleReports())
		}
	}()
	scratch := &scratch{}
	defer func() { err = errors.Join(err, scratch.remove()) }()
	t := &trial{options: o, progress: newProgress(e.stderr)}
	defer func() { err = errors.Join(err, t.close()) }()
	if err := t.findCluster(ctx, e, scratch); err != nil {
		return nil, err
	}
	if err := t.openLedger(scratch); err != nil {
		return nil, err
	}
	r, err = t.load(ctx)
	if o.verify {
		err = errors.Join(err, t.verifyLedger(ctx, r))
	}
	t.progress.clear()
	if r != nil {
		r.Strict, r.Settings, r.Left = o.strict, o.settings(), t.left
		o.slo.Apply(r)
		r.Settings["store version"] = t.storeVersion(ctx)
	} else if t.left != "" {
		err = errors.Join(err, errors.New(t.left))
	}
	return r, err
}

func (t *trial) close() (err error) {
	if t.book != nil {
		err = t.book.Close()
	}
	if t.cluster != nil {
		err = errors.Join(err, t.cluster.Close())
	}
	return err
}

func (t *trial) openLedger(s *scratch) error {
	if !t.Keep {
		return nil
	}
	path, err := s.unless(t.ledgerPath, "ledger")
	if err != nil {
		return fmt.Errorf("--verify cannot create a temporary ledger; add --ledger FILE, or set TMPDIR: %w", err)
	}
	if t.book, err = ledger.Append(path); err == nil {
		err = t.book.Start(t.Head())
	}
	if err != nil {
		return unwritable("--ledger", path, err)
	}
	return nil
}

// verifyLedger adds the verification to the report, if there is one. Nobody can use a
// temporary ledger later, so its uploads are completed and its objects deleted.
func (t *trial) verifyLedger(ctx context.Context, r *report.Report) (err error) {
	cfg := t.Config
	cfg.Clients = load.Defaults().Clients // those of an open loop would all be busy at once
	verify := load.Verify
	if t.ledgerPath == "" {
		verify = load.VerifyCompleting
	}
	switch {
	case r == nil:
	case ctx.Err() != nil:
		r.Interrupted = true
	default:
		r.Ledger, err = verify(ctx, cfg, t.book, t.progress.counting("verifying"))
	}
	if t.ledgerPath != "" || t.start > 0 {
		return err
	}
	if ctx.Err() != nil {
		var cancel func()
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
		defer cancel()
	}
	_, left, errClean := load.Clean(ctx, cfg, t.book, t.progress.counting("deleting"))
	if errClean != nil {
		return errors.Join(err, fmt.Errorf("objects are left under %s/%s: %w", t.Bucket, t.Prefix, errClean))
	}
	t.left = left.String()
	return err
}

func (t *trial) newRunner() (runner, error) {
	var book ledger.Recorder
	if t.book != nil {
		book = t.book
	}
	if t.agents != nil {
		return agent.Start(t.agents, t.Config, book, t.progress)
	}
	return load.New(t.Config, book)
}

// load prepares, measures and cleans up. It may return both a report and an error.
func (t *trial) load(ctx context.Context) (r *report.Report, err error) {
	run, err := t.newRunner()
	if err != nil {
		return nil, err
	}
	defer func() {
		defer t.progress.during(ctx, func() string { return "cleaning up" })()
		err = cmp.Or(err, run.CleanUp(ctx))
		if started := r != nil || t.agents != nil; started && !t.Keep && t.start == 0 {
			left, errSweep := load.Sweep(ctx, t.Config)
			t.left, err = left.String(), cmp.Or(err, errSweep)
		}
	}()
	prepared := t.progress.during(ctx, func() string { return "preparing" })
	err = run.Prepare(ctx)
	prepared()
	if err != nil {
		return nil, err
	}
	if t.needsLeader() {
		stop, err := t.followLeader(ctx, run)
		if err != nil {
			return nil, err
		}
		defer stop()
	}
	return t.measure(ctx, run)
}

// measure runs the load and the faults side by side.
func (t *trial) measure(ctx context.Context, run runner) (*report.Report, error) {
	servers, err := load.WatchServers(t.serverPIDs)
	if err != nil {
		return nil, err
	}
	if t.profile != "" {
		file, err := os.Create(t.profile)
		if err != nil {
			return nil, unwritable("--cpu-profile", t.profile, err)
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return nil, err
		}
		defer pprof.StopCPUProfile()
	}
	defer t.progress.during(ctx, describeTotals(run))()
	var marks []faults.Mark
	var planErr, serverErr error
	injecting, stopFaults := context.WithCancel(ctx)
	defer stopFaults()
	var plan sync.WaitGroup
	plan.Go(func() { marks, planErr = t.injectFaults(injecting, run) })
	r, err := run.Measure(ctx)
	if err != nil || r.EndedBy != "duration" { // else only the wait for a clean cluster is left, as a rule
		stopFaults()
	}
	plan.Wait()
	if r != nil {
		r.Servers, serverErr = servers()
		r.Mark(faultsOf(marks, r))
		r.Sum()
	}
	return r, errors.Join(err, planErr, serverErr)
}

// beside runs f until stop is called, which waits for it.
func beside(ctx context.Context, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { f(ctx) })
	return func() { cancel(); wg.Wait() }
}

// scratch is a temporary directory that is made when it is first needed.
type scratch struct{ dir string }

// unless returns the path that was given, or else one in the directory.
func (s *scratch) unless(given, name string) (_ string, err error) {
	if given == "" && s.dir == "" {
		s.dir, err = os.MkdirTemp("", "partload-")
	}
	return cmp.Or(given, filepath.Join(s.dir, name)), err
}

func (s *scratch) remove() error { return os.RemoveAll(s.dir) }
