package restart

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func TestANodeThatDoesNotReturnStopsTheRestart(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := start(t, testprocess.Config{Nodes: 3})
	leader, second := c.leader(), 3
	if leader == 3 {
		second = 2
	}
	script := fmt.Sprintf("#!/bin/sh\n[ \"$3$PARTSTORE_RESTART_CHECK\" = node%d ] || exec %s/partd \"$@\"\n", second, c.bin)
	must(t, os.WriteFile(c.dir+"/faulty", []byte(script), 0o700))
	c.install(c.dir + "/faulty")
	missing := fmt.Sprintf("for: node node%d", second)
	wantExit(t, c.partctl(leader, "cluster restart --timeout 30s"), 3, missing)
	wantExit(t, c.partctl(leader, "cluster restart --timeout 5s --override allow-downtime"), 3, missing)
	c.wantStops(2)

	c.install(c.bin + "/partd")
	must(t, c.Wait(second))
	must(t, c.Start(second))
	wantExit(t, c.partctl(leader, "cluster restart"), 0, "Continuing")
	c.wantOneRound()
}

// Six nodes would tolerate the stop of two, so only the turn keeps them apart.
func TestTwoAtOnceStopOneNodeAtATime(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := start(t, testprocess.Config{Nodes: 6})
	progress, err := admin.ShowRestart.Call(t.Context(), c.Admin(1), admin.None{})
	must(t, err)
	program, err := admin.CheckRestart.Call(t.Context(), c.Admin(1), progress.Nodes[0].ID)
	must(t, err)
	var through int64
	for _, n := range progress.Nodes {
		through = max(through, int64(n.Incarnation))
	}
	restartAll := func() (accepted int) {
		for _, err := range fanout.Map(progress.Nodes, func(n admin.RestartState) error {
			q := admin.RestartRequest{Node: n.ID, Incarnation: int64(n.Incarnation), Release: program.Release, Through: through, AllowDowntime: true}
			_, err := admin.RestartNode.Call(t.Context(), c.Admin(1), q)
			return err
		}) {
			if err == nil {
				accepted++
			} else if !errors.Is(err, admin.ErrConflict) {
				t.Fatal(err)
			}
		}
		return accepted
	}
	if accepted := restartAll(); accepted != 1 {
		t.Fatalf("%d simultaneous requests were accepted", accepted)
	}
	for _, p := range []*testprocess.Process{c.partctl(1, "cluster restart"), c.partctl(4, "cluster restart")} {
		wantExit(t, p, 0, "The restart is complete")
	}
	if accepted := restartAll(); accepted != 0 {
		t.Fatalf("%d repeated requests were accepted", accepted)
	}
	c.wantOneRound()
}

func TestProblemsAreFoundBeforeAnyNodeStops(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	file := t.TempDir() + "/settings.yaml"
	must(t, os.WriteFile(file, []byte("log_format: text\n"), 0o600))
	own := map[int][]string{3: {"PARTSTORE_CONFIG=" + file}}
	c := start(t, testprocess.Config{Nodes: 3, Own: func(i int) []string { return own[i] }})
	c.want(0, "Would restart: node", "cluster restart --dry-run")
	c.want(2, "unknown override", "cluster restart --override all")
	for settings, want := range map[string]string{
		"gc_grase: 1h":          "gc_grase",
		"peer_tls: on":          "could not rejoin",
		"election_timeout: 1ms": "election_timeout",
		"client_tls_cert: " + file + "\nclient_tls_key: " + file: "certificate",
	} {
		must(t, os.WriteFile(file, []byte(settings), 0o600))
		c.want(1, want, "cluster restart")
	}
	c.install("/bin/true")
	c.want(1, "did not report its release", "cluster restart")
	c.install(c.dir + "/absent")
	c.want(1, "no such file", "cluster restart")
	c.want(0, "", "node maintenance node2 --for 1h")
	c.want(4, "partctl node maintenance node2 --end", "cluster restart")
	c.want(0, "", "node maintenance node2 --end")
	must(t, c.Stop(2))
	c.AwaitStatus(1, "node2 is missed", func(s admin.Status) bool { return s.Groups.AtRisk > 0 })
	c.want(4, "node2 is offline", "cluster restart")
	c.wantStops(0)
}

func TestSmallClustersNeedTheOverride(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	for nodes := 1; nodes <= 2; nodes++ {
		c := start(t, testprocess.Config{Nodes: nodes})
		c.want(4, "--override allow-downtime", "cluster restart")
		c.wantStops(0)
		const restart = "cluster restart --override allow-downtime"
		p := c.partctl(1, restart)
		p.Eventually("a node restarts", func() bool { return strings.Contains(p.Output(), "Restarting node") })
		p.Stop(syscall.SIGKILL)
		c.want(0, `"held": false`, restart+" -o json")
		c.wantOneRound()
	}
}

func TestASignalOverridesARestart(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := start(t, testprocess.Config{Nodes: 1})
	p := c.partctl(1, "cluster restart --override allow-downtime")
	p.Eventually("the node restarts", func() bool { return len(c.logged(1, stopMessage)) > 0 })
	must(t, c.Stop(1))
}

func TestADecommissionedNodeThatRunsIsLeftOut(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := start(t, testprocess.Config{Nodes: 4})
	c.want(0, "", "node drain node4 --wait 2m")
	c.want(0, "", "node decommission node4 --yes")
	c.want(0, "(3 of 3)", "cluster restart --timeout 1m")
}
