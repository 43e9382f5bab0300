package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// model simulates three nodes that heal for 20 s after a fault. Node 2 leads.
type model struct {
	broken Kind // injecting this kind fails

	mu           sync.Mutex
	activeFaults int
	healed       time.Time
}

var errBroken = errors.New("broken")

func (*model) can(context.Context, Fault, int) error { return nil }
func (*model) voters(context.Context) ([]int, error) { return []int{2, 1, 3}, nil }
func (m *model) replacing(int) (note, giveUp step)   { return m.count(0, nil), m.count(0, nil) }

func (m *model) steps(f Fault, _ int) (inject, undo step) {
	if f.Do == m.broken {
		return m.count(1, errBroken), m.count(-1, nil)
	}
	return m.count(1, nil), m.count(-1, nil)
}

func (m *model) count(n int, err error) step {
	return func(ctx context.Context) error {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.activeFaults, m.healed = m.activeFaults+n, time.Now().Add(20*time.Second)
		return err
	}
}

func (m *model) clean(context.Context) error {
	if time.Now().Before(m.healed) {
		return errors.New("healing")
	}
	return nil
}

func TestRun(t *testing.T) {
	for _, tc := range []struct {
		name, plan string
		marks      string // with the seconds at which each fault began, was undone, and was clean
		err        error
	}{
		{
			"a fault waits for its time, and for a clean cluster",
			"faults: [{at: 5s, do: kill, node: leader, for: 5s}, {at: 11s, do: wipe, node: 3}, {at: 100s, do: kill, node: [1, 3]}]",
			"kill b 5 10 30, wipe c 40 40 60, kill a c 100 100 120", nil,
		},
		{
			"faults that overlap get different nodes",
			"faults: [{at: 0s, do: kill, node: follower, for: 10s}, {at: 2s, do: cut, node: follower, for: 3s}]",
			"kill a 0 10 30, cut c 2 5 30", nil,
		},
		{
			"each is one after the other", "faults: [{at: 0s, do: restart, node: each}]",
			"restart a 0 0 20, restart b 30 30 50, restart c 60 60 80", nil,
		},
		{
			"the end of the context mends at once",
			"faults: [{at: 0s, do: freeze, node: 1, for: 1h}, {at: 30m, do: kill, node: 2}]",
			"freeze a 0 600 -1", context.DeadlineExceeded,
		},
		{
			"a fault that fails ends the others",
			"faults: [{at: 0s, do: freeze, node: 1, for: 1m}, {at: 3s, do: slow, node: 2, for: 1s}, {at: 2m, do: kill, node: 1}]",
			"freeze a 0 3 -1, slow b 3 -1 -1", errBroken,
		},
		{
			"a cluster that does not recover is hurt no more",
			"{settle: 5s, faults: [{at: 0s, do: wipe, node: 1}, {at: 1m, do: wipe, node: 2}]}",
			"wipe a 0 0 -1", ErrNotClean,
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if marks, err := runOnModel(t, tc.plan); marks != tc.marks || !errors.Is(err, tc.err) {
					t.Errorf("got %q, %v; want %q, %v", marks, err, tc.marks, tc.err)
				}
			})
		})
	}
}

func TestAPlanForALargerClusterDoesNothing(t *testing.T) {
	marks, err := runOnModel(t, "faults: [{at: 0s, do: kill, node: 1}, {at: 1s, do: kill, node: 4}]")
	if marks != "" || err == nil || !strings.Contains(err.Error(), "no node 4") {
		t.Errorf("got %q, %v", marks, err)
	}
}

func runOnModel(t *testing.T, plan string) (string, error) {
	t.Helper()
	p, err := parsePlan(strings.NewReader(plan))
	if err != nil {
		t.Fatal(err)
	}
	m, start := &model{broken: Slow}, time.Now()
	c := &Cluster{Nodes: []Node{{Name: "a"}, {Name: "b"}, {Name: "c"}}, driver: m, operator: m}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	marks, err := c.Run(ctx, p, nil)
	if m.activeFaults != 0 {
		t.Errorf("%d faults were not undone", m.activeFaults)
	}
	second := func(at time.Time) float64 { return max(-1, at.Sub(start).Seconds()) }
	var all []string
	for _, m := range marks {
		all = append(all, fmt.Sprint(m, second(m.Begin), second(m.Mended), second(m.Clean)))
	}
	return strings.Join(all, ", "), err
}
