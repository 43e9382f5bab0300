//go:build system

package manual

import "testing"

func TestLoadTesting(t *testing.T) {
	t.Parallel()
	m := withRootKey(t)
	// Shorten the runs, and do not depend on the speed of the machine.
	m.run(`partload() { set -- "${@/#60s/1s}"; command partload "${@/<500ms/<10m}"; }`)
	m.follow("guides/load-testing.md#measure-throughput")
	m.follow("guides/load-testing.md#check-a-latency-objective")
	m.follow("guides/load-testing.md#verify-that-data-survives-a-restart-or-upgrade")
	m.follow("guides/load-testing.md#inject-faults-into-a-test-cluster")
	m.run("test -s run.html && grep -q kill faults.html")
}
