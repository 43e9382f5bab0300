package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/cmd/partload/load/processes"
)

// Isolate prepares this program for Start. If the plan has a Cut or Fill fault, lan.Isolate re-executes the program in
// its own network and mount namespaces. Call Isolate before anything that must not happen twice.
func Isolate(p Plan) error {
	if !p.has(Cut) && !p.has(Fill) {
		return nil
	}
	if err := lan.Isolate(); err != nil {
		return fmt.Errorf("cut and fill of processes need Linux namespaces, ip and iptables: %w", err)
	}
	return nil
}

// smallDrive is the size of the in-memory drive of a node that a plan may fill.
const smallDrive = 2 << 30

// Start starts a cluster of processes on which the plan can run, and returns when it is ready. cfg.Dir must be empty or
// absent.
func Start(ctx context.Context, cfg processes.Config, p Plan) (_ *Cluster, err error) {
	if entries, _ := os.ReadDir(cfg.Dir); len(entries) > 0 { // other errors are reported when the directory is used
		return nil, fmt.Errorf("%s is not empty, and faults would destroy what is there", cfg.Dir)
	}
	cfg = cfg.WithDefaults()
	cfg.Env = append([]string{"PARTSTORE_HEAL_INTERVAL=" + healInterval.String(), "PARTSTORE_GC_GRACE=30s"}, cfg.Env...)
	var closers []func() error
	closeAll := sync.OnceValue(func() (err error) {
		for _, c := range slices.Backward(closers) {
			err = errors.Join(err, c())
		}
		return err
	})
	defer func() {
		if err != nil {
			err = errors.Join(err, closeAll())
		}
	}()

	if p.has(Cut) || p.has(Fill) {
		network, err := lan.New(cfg.Nodes + cfg.Later)
		if err != nil {
			return nil, err
		}
		cfg.Network, closers = network, append(closers, func() error { network.Close(); return nil })
	}
	for node := 1; node <= cfg.Nodes; node++ {
		if !slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Do == Fill && f.mayHit(node) }) {
			continue
		}
		unmount, err := lan.Mount(cfg.DataDir(node), smallDrive)
		if err != nil {
			return nil, err
		}
		closers = append(closers, unmount)
	}
	started, err := processes.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	closers = append(closers, started.Close)
	c := Over(started)
	c.close = closeAll
	return c, nil
}
