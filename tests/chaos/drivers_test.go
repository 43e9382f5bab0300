package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/cmd/partload/load/faults/drive"
	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/cmd/partload/load/processes"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
)

var project = flag.String("project", "", "hurt this `project` of scripts/chaos, and no processes")

var errIsolate = errors.New("the test is of containers")

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
	if flag.Parse(); *project == "" {
		errIsolate = lan.Isolate()
	}
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func needIsolation(t *testing.T) {
	t.Helper()
	if errIsolate != nil {
		t.Skip("SKIPPED:", errIsolate)
	}
}

const victim = 2

func open(t *testing.T) *faults.Cluster {
	t.Helper()
	if *project != "" {
		c, err := faults.Compose(t.Context(), *project)
		must(t, err)
		return c
	}
	needIsolation(t)
	partd, dir := testbin.Path(t, "partd"), t.TempDir()
	testnodes.PrintLogsOnFailure(t, dir)
	fills := faults.Plan{Faults: []faults.Fault{{Do: faults.Fill, Nodes: []int{victim}}}}
	c, err := faults.Start(t.Context(), processes.Config{Partd: partd, Dir: dir, Nodes: 3}, fills)
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	return c
}

// look is the victim's answer to one question.
type look struct {
	admin.Status
	took time.Duration
	err  error
}

func (l look) gone() bool {
	return errors.Is(l.err, syscall.ECONNREFUSED) || errors.Is(l.err, syscall.ECONNRESET)
}

// Every kind of fault shows in its own way, and the node is well after it.
func TestEveryFaultTakesEffectAndIsUndone(t *testing.T) {
	testtier.Slow(t)
	c := open(t)
	client, err := admin.NewClient(c.Nodes[victim-1].Admin, c.AdminToken)
	must(t, err)
	status := func() (admin.Status, error) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		return client.Status(ctx)
	}
	await := func(what string, ok func(look) bool) (l look) {
		testwait.For(t, what, func() error {
			began := time.Now()
			l.Status, l.err = status()
			if l.took = time.Since(began); !ok(l) {
				return fmt.Errorf("%+v", l)
			}
			return nil
		})
		t.Log(time.Now().Format(time.TimeOnly), what)
		return l
	}
	well := func(l look) bool { return l.Health == admin.HealthOK && client.Ready(t.Context()) == nil }
	before := await("health", well)
	for _, tc := range []struct {
		do    faults.Kind
		shows func(look) bool
	}{
		{faults.Kill, look.gone},
		{faults.Restart, look.gone},
		{faults.Upgrade, look.gone},
		{faults.Freeze, func(l look) bool { return errors.Is(l.err, context.DeadlineExceeded) }},
		{faults.Slow, func(l look) bool { return l.err == nil && l.took > 100*time.Millisecond }},
		{faults.Cut, func(l look) bool { return l.err == nil && l.Leader == nil }},
		{faults.Fill, func(l look) bool { return slices.Contains(l.Tight, l.Node) }},
		{faults.Wipe, look.gone},
	} {
		undo, err := c.Inject(t.Context(), faults.Fault{Do: tc.do}, victim)
		must(t, err)
		t.Cleanup(func() { must(t, undo()) })
		await(string(tc.do), tc.shows)
		must(t, undo())
		if after := await("health after "+string(tc.do), well); (after.Node.ID != before.Node.ID) != (tc.do == faults.Wipe) {
			t.Errorf("after %s the node is %s, and was %s", tc.do, after.Node.ID, before.Node.ID)
		}
	}
}

func TestALargeDriveIsNotFilled(t *testing.T) {
	testtier.Slow(t)
	needIsolation(t)
	dir := t.TempDir()
	unmount, err := lan.Mount(dir, 17<<30)
	must(t, err)
	if err := drive.Fill(dir, 1); err == nil || !strings.Contains(err.Error(), "up to 16 GiB") {
		t.Errorf("Fill = %v", err)
	}
	must(t, unmount())
}
