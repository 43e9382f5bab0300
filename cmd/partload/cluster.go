package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/cmd/partload/load/processes"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

const (
	startTimeout  = 2 * time.Minute
	statusTimeout = 5 * time.Second
	// afterPlan is how long the load goes on after the last fault, to show the recovery.
	afterPlan = 3 * time.Second
)

// findCluster starts or finds the cluster that may be hurt, if there is to be one, and
// completes the target from it.
func (t *trial) findCluster(ctx context.Context, e env, s *scratch) (err error) {
	switch {
	case t.start > 0:
		t.cluster, err = t.startCluster(ctx, s)
	case t.project != "":
		t.cluster, err = faults.Compose(ctx, t.project)
	}
	if err != nil {
		return err
	}
	token := e.getenv("PARTSTORE_ADMIN_TOKEN")
	if t.cluster != nil {
		t.aimAtCluster()
		token = cmp.Or(t.cluster.AdminToken, token)
		if err := errors.Join(t.CheckTarget(), t.cluster.Check(ctx, t.plan)); err != nil {
			return usage(err)
		}
	}
	if err := t.CheckSession(); err != nil {
		return usage(err)
	}
	for _, address := range t.admins {
		client, err := admin.NewClient(address, token)
		if err != nil {
			return fmt.Errorf("%w: --admin: %w", errUsage, err)
		}
		t.operators = append(t.operators, client)
	}
	return nil
}

func (t *trial) startCluster(ctx context.Context, s *scratch) (*faults.Cluster, error) {
	partd, err := findPartd(t.partd)
	if err != nil {
		return nil, fmt.Errorf("--start cannot find partd; pass its path with --partd: %w", err)
	}
	dir, err := s.unless(t.dir, "nodes")
	if err != nil {
		return nil, err
	}
	defer t.progress.during(ctx, func() string { return "starting the nodes" })()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return faults.Start(ctx, processes.Config{Partd: partd, Dir: dir, Nodes: t.start, Drives: t.drives}, t.plan)
}

func findPartd(given string) (string, error) {
	if self, err := os.Executable(); err == nil && given == "" {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), "partd")); err == nil {
			return path, nil
		}
	}
	return exec.LookPath(cmp.Or(given, "partd"))
}

// aimAtCluster takes the cluster's credential if it has one, and its endpoints unless
// others were given.
func (t *trial) aimAtCluster() {
	if t.cluster.AccessKeyID != "" {
		t.AccessKeyID, t.SecretAccessKey, t.SessionToken = t.cluster.AccessKeyID, t.cluster.SecretAccessKey, ""
	}
	if t.Endpoints != nil {
		return
	}
	for _, n := range t.cluster.Nodes {
		if t.Dialect == "s3" {
			n.Endpoint = n.S3
		}
		t.Endpoints = append(t.Endpoints, n.Endpoint)
		if n.Admin != "" {
			t.admins = append(t.admins, n.Admin)
		}
	}
}

// injectFaults runs the fault plan. Unless the run has its own duration, the run ends with the plan.
func (t *trial) injectFaults(ctx context.Context, run runner) ([]faults.Mark, error) {
	if t.planPath == "" {
		return nil, nil
	}
	marks, err := t.cluster.Run(ctx, t.plan, func(line string) { fmt.Fprintln(t.progress, line) })
	switch {
	case errors.Is(err, context.Canceled):
		return marks, fmt.Errorf("the run ended before the fault plan finished: %w", err)
	case err != nil:
		run.Stop("error")
		return marks, fmt.Errorf("faults: %w", err)
	case !t.timed && tick.Sleep(ctx, afterPlan) == nil:
		run.Stop("faults")
	}
	return marks, nil
}

// faultsOf puts marks on the time axis of a report.
func faultsOf(marks []faults.Mark, r *report.Report) (all []report.Fault) {
	for _, m := range marks {
		f := report.Fault{Do: string(m.Do), Nodes: strings.Join(m.Nodes, ", "), Began: max(0, m.Begin.Sub(r.Began).Seconds()), Error: m.Error}
		f.Mended = max(f.Began, m.Mended.Sub(r.Began).Seconds())
		if !m.Clean.IsZero() {
			f.ToClean = new(m.Clean.Sub(m.Mended).Seconds())
		}
		all = append(all, f)
	}
	slices.SortStableFunc(all, func(a, b report.Fault) int { return cmp.Compare(a.Began, b.Began) })
	return all
}

// followLeader tells the run who leads, now and each second until stop is called.
func (t *trial) followLeader(ctx context.Context, run runner) (stop func(), err error) {
	node, err := t.leader(ctx)
	for try := 0; err != nil && try < t.Retries && tick.Sleep(ctx, time.Second) == nil; try++ { // there may be an election
		node, err = t.leader(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("--nodes %s: %w", t.Nodes, err)
	}
	run.SetLeader(node)
	return beside(ctx, func(ctx context.Context) {
		for tick.Sleep(ctx, time.Second) == nil {
			node, _ := t.leader(ctx) // without a leader, any node is asked
			run.SetLeader(node)
		}
	}), nil
}

// leader returns the first endpoint that says it leads.
func (t *trial) leader(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var leader atomic.Int64
	var g errgroup.Group
	for i, operator := range t.operators {
		g.Go(func() error {
			status, err := operator.Status(ctx)
			if err == nil && status.Leader != nil && status.Leader.ID == status.Node.ID {
				leader.Store(int64(i + 1))
				cancel()
			}
			return err
		})
	}
	if err := g.Wait(); leader.Load() == 0 {
		return 0, cmp.Or(err, errors.New("none of the endpoints is the leader"))
	}
	return int(leader.Load()), nil
}

func (t *trial) storeVersion(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	for _, operator := range t.operators {
		if status, err := operator.Status(ctx); err == nil {
			return status.Version
		}
	}
	return "unknown"
}
