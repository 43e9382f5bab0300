package clock

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// clocks simulates the clocks of a cluster. Element i is how far the clock of node i is ahead, or silent if that
// node does not respond.
type clocks []time.Duration

const silent = time.Duration(1<<63 - 1)

func (c clocks) nodes() (nodes []layout.NodeID) {
	for i := range c {
		nodes = append(nodes, layout.NodeID{byte(i)})
	}
	return nodes
}

func (c clocks) ask(_ context.Context, node layout.NodeID) (time.Time, error) {
	if c[node[0]] == silent {
		return time.Time{}, errors.New("no response")
	}
	return time.Now().Add(c[node[0]]), nil
}

func TestANodeKnowsThatItsClockIsWrong(t *testing.T) {
	const h, s = time.Hour, time.Second
	tests := []struct {
		name   string
		clocks clocks // the first element is the node under test
		usable bool
		ahead  time.Duration
		differ bool
	}{
		{"all right", clocks{0, s, -s, 0, s}, true, 0, false},
		{"hours ahead", clocks{3 * h, 0, 0, 0, 0}, false, 3 * h, false},
		{"hours behind", clocks{-3 * h, 0, 0, 0, 0}, false, -3 * h, false},
		{"a little off, which does not affect clients", clocks{120 * s, 0, 0}, true, 120 * s, false},
		{"another's is off", clocks{0, 3 * h, 0}, true, 0, false},
		{"off, and another is offline", clocks{3 * h, 0, 0, 0, silent}, false, 3 * h, false},
		{"too many are offline", clocks{3 * h, 0, silent, silent, silent}, true, 0, false},
		{"alone", clocks{3 * h}, true, 0, false},
		{"alone so far", clocks{3 * h, silent, silent}, true, 0, false},
		{"one of two", clocks{3 * h, 0}, true, 0, true},
		{"no two agree", clocks{3 * h, 0, -3 * h}, true, 0, true},
		{"two equal groups", clocks{3 * h, 3 * h, 0, 0}, true, 0, true},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, peers := New(time.Now), Peers{tc.clocks.nodes, tc.clocks.ask}
				c.compare(t.Context(), peers)
				reading := time.Now().Add(tc.clocks[0])
				if off := c.Ahead(reading) - tc.ahead; off.Abs() > time.Second {
					t.Errorf("ahead by %s, want %s", c.Ahead(reading), tc.ahead)
				}
				if err := c.Usable(reading); err == nil != tc.usable || c.Undecided() != tc.differ {
					t.Errorf("usable: %v, undecided %t; want %t, %t", err, c.Undecided(), tc.usable, tc.differ)
				}
			})
		})
	}
}

// A node must notice a jump of its own clock without a new comparison, even while the other nodes are unreachable.
// After comparisonLifetime without a successful comparison, it no longer considers its clock wrong.
func TestAClockJumpIsDetectedWithoutAComparison(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := clocks{0, 0, 0}
		c, peers := New(time.Now), Peers{all.nodes, all.ask}
		c.compare(t.Context(), peers)
		all[1], all[2] = silent, silent
		time.Sleep(time.Minute)
		c.compare(t.Context(), peers)
		for _, jump := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
			if c.Usable(time.Now().Add(jump)) == nil {
				t.Errorf("a clock that jumped by %s is considered usable", jump)
			}
		}
		if err := c.Usable(time.Now()); err != nil {
			t.Errorf("a clock that was corrected: %v", err)
		}
		time.Sleep(comparisonLifetime)
		if err := c.Usable(time.Now().Add(time.Hour)); err != nil {
			t.Errorf("a node still relies on an expired comparison: %v", err)
		}
	})
}

// Object versions get their timestamps from the cluster time, so a slow response must not shift that time.
func TestASlowResponseIsNotClockSkew(t *testing.T) {
	const delay = 100 * time.Millisecond
	for _, tc := range []struct{ skew, tolerance time.Duration }{{0, 0}, {time.Second, delay}, {-time.Second, delay}} {
		synctest.Test(t, func(t *testing.T) {
			c, peers := New(time.Now), Peers{
				Nodes: func() []layout.NodeID { return []layout.NodeID{{1}} },
				Ask: func(context.Context, layout.NodeID) (time.Time, error) {
					time.Sleep(delay)
					defer time.Sleep(delay)
					return time.Now().Add(-tc.skew), nil
				},
			}
			c.compare(t.Context(), peers)
			if got := c.Ahead(time.Now()); (got - tc.skew).Abs() > tc.tolerance {
				t.Errorf("a clock that is %s ahead was measured as %s ahead", tc.skew, got)
			}
		})
	}
}
