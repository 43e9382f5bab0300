package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/partstore/partstore/cmd/partload/load/lan"
)

// Between loopback addresses, nodes skip the send window and packets are 64 KiB. A namespace for each node makes them run
// the code that they run on separate machines.

// probeVariable marks the process that only tries to create a network.
const probeVariable = "BENCH_PROBE_NETWORK"

// isolate moves this program into its own network, or returns why the clusters must use loopback.
func isolate(o options) error {
	if o.comparesRunningStore() {
		return errors.New("a store that is already running cannot be reached from a namespace; use -s3-command")
	}
	// There is no way back from a namespace, so another process tries first.
	probe := exec.Command("/proc/self/exe")
	probe.Env = append(os.Environ(), probeVariable+"=1")
	if out, err := probe.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot create network namespaces: %w: %s", err, bytes.TrimSpace(out))
	}
	return lan.Isolate()
}

func probeNetwork() error {
	if err := lan.Isolate(); err != nil {
		return err
	}
	network, err := newNetwork(1)
	if err == nil {
		network.Close()
	}
	return err
}

// newNetwork creates hosts that use CUBIC, the default of Linux, whatever this machine uses.
func newNetwork(hosts int) (*lan.Network, error) {
	network, err := lan.New(hosts)
	if err != nil {
		return nil, err
	}
	if err := network.SetCongestionControl("cubic"); err != nil {
		network.Close()
		return nil, err
	}
	return network, nil
}

// networkText says where the nodes ran.
func (o options) networkText() string {
	if o.loopback != nil {
		return fmt.Sprintf("loopback, where nodes skip their send window (%s)", firstLine(o.loopback))
	}
	return "a network namespace for each node, on a bridge with an MTU of 1,500 and CUBIC"
}
