package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/tick"
)

// ErrNotClean reports a cluster that was not clean within the plan's Settle.
var ErrNotClean = errors.New("the cluster is not clean")

// Mark records the times of one fault. The time of a stage that was not reached is zero.
type Mark struct {
	Do     Kind      `json:"do"`
	Nodes  []string  `json:"nodes"`
	Begin  time.Time `json:"begin"`
	Mended time.Time `json:"mended,omitzero"` // when the fault was undone
	Clean  time.Time `json:"clean,omitzero"`
	Error  string    `json:"error,omitempty"`
}

func (m Mark) String() string { return string(m.Do) + " " + strings.Join(m.Nodes, " ") }

// Run injects the faults of a plan, and reports each step to progress unless that is nil. Faults overlap only
// where the plan says so; every other fault waits until the cluster is clean. The plan stops at the first error or
// when ctx ends. Run undoes all faults before it returns.
func (c *Cluster) Run(ctx context.Context, p Plan, progress func(line string)) ([]Mark, error) {
	start := time.Now()
	if err := c.Check(ctx, p); err != nil {
		return nil, err
	}
	r := &run{Cluster: c, settle: p.settle(), progress: progress, busy: map[int]bool{}}
	if _, err := r.awaitClean(ctx, 0); err != nil {
		return nil, fmt.Errorf("before the first fault: %w", err)
	}
	for _, round := range c.nodeByNode(p.rounds()) {
		if err := tick.Sleep(ctx, time.Until(start.Add(round[0].At))); err != nil {
			return r.marks, err
		}
		if err := r.round(ctx, round); err != nil {
			return r.marks, err
		}
	}
	return r.marks, nil
}

// nodeByNode expands a fault with the role Each into one round per node.
func (c *Cluster) nodeByNode(rounds [][]Fault) (all [][]Fault) {
	for _, round := range rounds {
		f := round[0]
		if f.Role != Each {
			all = append(all, round)
			continue
		}
		for i := range c.Nodes {
			f.Role, f.Nodes = "", []int{i + 1}
			all = append(all, []Fault{f})
		}
	}
	return all
}

// run is the state of a running plan.
type run struct {
	*Cluster
	settle time.Duration

	mu       sync.Mutex
	progress func(string)
	busy     map[int]bool // nodes that have a fault
	marks    []Mark
}

// round runs a group of overlapping faults, and waits until the cluster is clean.
func (r *run) round(ctx context.Context, faults []Fault) error {
	first := len(r.marks)
	overlap, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make([]error, len(faults))
	fanout.Each(faults, func(i int, f Fault) {
		if tick.Sleep(overlap, f.At-faults[0].At) != nil {
			return
		}
		if errs[i] = r.fault(overlap, f); errs[i] != nil {
			cancel()
		}
	})
	if err := errors.Join(append(errs, ctx.Err())...); err != nil {
		return err
	}
	clean, err := r.awaitClean(ctx, steady)
	for i := first; i < len(r.marks); i++ {
		m := &r.marks[i]
		if m.Clean = clean; !clean.IsZero() {
			r.say("%s: clean %s after it was mended", m, clean.Sub(m.Mended).Round(time.Second))
		} else if errors.Is(err, ErrNotClean) {
			m.Error = err.Error()
		}
	}
	return err
}

// fault injects one fault, waits for its duration, and undoes it.
func (r *run) fault(ctx context.Context, f Fault) error {
	settling, cancel := context.WithTimeout(ctx, r.settle)
	defer cancel()
	var nodes []int
	if err := retry(settling, func(ctx context.Context) (err error) {
		nodes, err = r.take(ctx, f)
		return err
	}); err != nil {
		return fmt.Errorf("%s at %s: %w", f.Do, f.At, err)
	}
	m := Mark{Do: f.Do, Begin: time.Now()}
	for _, node := range nodes {
		m.Nodes = append(m.Nodes, r.Nodes[node-1].Name)
	}
	defer func() { r.release(nodes, m) }()

	r.say("%s begins", m)
	undo, err := r.inject(ctx, f, nodes)
	if err == nil {
		_ = tick.Sleep(ctx, f.For) // cancellation only shortens the fault
		err = undo()
	}
	if err != nil {
		m.Error = err.Error()
		return fmt.Errorf("%s: %w", m, err)
	}
	m.Mended = time.Now()
	r.say("%s is mended", m)
	return nil
}

// take chooses the nodes of a fault, and reserves them so that no other fault uses them.
func (r *run) take(ctx context.Context, f Fault) (nodes []int, err error) {
	if nodes = f.Nodes; f.Role != "" {
		if nodes, err = r.operator.voters(ctx); err != nil {
			return nil, err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	busy := func(node int) bool { return r.busy[node] }
	if f.Role == Follower {
		nodes = slices.DeleteFunc(nodes[1:], busy)
	}
	if f.Role != "" {
		nodes = nodes[:min(1, len(nodes))]
	}
	if len(nodes) == 0 || slices.ContainsFunc(nodes, busy) {
		return nil, errors.New("every matching node already has another fault")
	}
	for _, node := range nodes {
		r.busy[node] = true
	}
	return nodes, nil
}

// release frees the nodes that take reserved, and records the fault's Mark.
func (r *run) release(nodes []int, m Mark) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, node := range nodes {
		delete(r.busy, node)
	}
	r.marks = append(r.marks, m)
	slices.SortStableFunc(r.marks, func(a, b Mark) int { return a.Begin.Compare(b.Begin) })
}

func (r *run) say(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.progress != nil {
		r.progress(fmt.Sprintf(format, args...))
	}
}

// Nodes report what their last healing pass found, so "clean" counts only once it has been
// steady for two passes. docker-compose.chaos.yml has the same interval.
const (
	healInterval = 5 * time.Second
	steady       = 2 * healInterval
)

// awaitClean waits until the cluster has stayed clean for hold. It returns when the cluster became clean, or the zero
// time if that cannot be determined.
func (r *run) awaitClean(ctx context.Context, hold time.Duration) (since time.Time, _ error) {
	if r.operator == nil {
		return since, nil
	}
	const remind = 30 * time.Second
	for began, said := time.Now(), time.Now(); ; {
		switch err := r.operator.clean(ctx); {
		case err == nil:
			if since.IsZero() {
				since = time.Now()
			}
			if time.Since(since) >= hold {
				return since, nil
			}
		case time.Since(began) >= r.settle:
			return time.Time{}, fmt.Errorf("%w after %s: %w", ErrNotClean, r.settle, err)
		default:
			since = time.Time{}
			if time.Since(said) >= remind {
				r.say("not clean yet: %v", err)
				said = time.Now()
			}
		}
		if err := tick.Sleep(ctx, pollInterval); err != nil {
			return time.Time{}, err
		}
	}
}
