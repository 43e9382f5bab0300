// Package testnodes has what the two test harnesses share: waiting, status, logs and signed requests.
// testcluster runs nodes inside the test's process, and testprocess runs them as real processes.
package testnodes

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
)

// Cluster is what a harness knows about its nodes, which are numbered from 1.
type Cluster interface {
	Count() int
	Running(i int) bool
	Admin(i int) *admin.Client
}

// Observer waits for a cluster to reach a state, and fails its test with each node's status if it does not.
type Observer struct {
	T       testing.TB
	Of      Cluster
	Timeout time.Duration // of each wait; default testwait.Timeout
}

// Must fails the test if an operation failed.
func (o Observer) Must(err error, what ...string) {
	o.T.Helper()
	if err != nil {
		o.T.Fatalf("%s: %v", strings.Join(what, " "), err)
	}
}

// Await waits until check returns nil.
func (o Observer) Await(what string, check func() error) {
	o.T.Helper()
	if err := testwait.Poll(cmp.Or(o.Timeout, testwait.Timeout), check); err != nil {
		o.T.Fatalf("%s: %v\n%s", what, err, o.Describe())
	}
}

// Eventually is like Await, for a condition that has no details to report.
func (o Observer) Eventually(what string, ok func() bool) {
	o.T.Helper()
	o.Await(what, testwait.True(ok))
}

const statusTimeout = 10 * time.Second

// Status returns the cluster's status as node i sees it.
func (o Observer) Status(i int) (admin.Status, error) {
	ctx, cancel := context.WithTimeout(o.T.Context(), statusTimeout)
	defer cancel()
	return o.Of.Admin(i).Status(ctx)
}

// AwaitStatus waits until node i reports a status that ok accepts, and returns it.
func (o Observer) AwaitStatus(i int, what string, ok func(admin.Status) bool) (s admin.Status) {
	o.T.Helper()
	o.Await(what, func() (err error) {
		if s, err = o.Status(i); err == nil && !ok(s) {
			err = fmt.Errorf("node %d reports %+v", i, s)
		}
		return err
	})
	return s
}

// AwaitEachOther waits until every running node sees the others. A node can be ready before gossip has
// announced it to all of them.
func (o Observer) AwaitEachOther() {
	o.T.Helper()
	var running []int
	for i := 1; i <= o.Of.Count(); i++ {
		if o.Of.Running(i) {
			running = append(running, i)
		}
	}
	for _, i := range running {
		o.AwaitStatus(i, "every node sees the others", func(s admin.Status) bool { return s.Nodes.Up >= len(running) })
	}
}

// Describe returns one line of status from each node.
func (o Observer) Describe() string {
	var b strings.Builder
	for i := 1; i <= o.Of.Count(); i++ {
		if !o.Of.Running(i) {
			fmt.Fprintf(&b, "node %d: not running\n", i)
			continue
		}
		s, err := o.Status(i)
		if err != nil {
			fmt.Fprintf(&b, "node %d: %v\n", i, err)
			continue
		}
		leader := "none"
		if s.Leader != nil {
			leader = s.Leader.Name
		}
		fmt.Fprintf(&b, "node %d: %s, leader %s, term %d, voters", i, s.Health, leader, s.Term)
		for _, v := range s.Voters {
			fmt.Fprintf(&b, " %s", v.Name)
		}
		fmt.Fprintf(&b, ", nodes %+v, drives %+v, groups %+v, reasons %v\n", s.Nodes, s.Stores, s.Groups, s.Reasons)
	}
	return b.String()
}
