package metadata

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// proposeFunc sends a message in place of Peers.Propose.
type proposeFunc func(send func() ([]byte, error)) ([]byte, error)

// divertedPeers passes each call of Propose to a function, once one is set.
type divertedPeers struct {
	Peers
	divert *atomic.Pointer[proposeFunc]
}

func (p divertedPeers) Propose(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	divert := p.divert.Load()
	if divert == nil {
		return p.Peers.Propose(ctx, to, b)
	}
	return (*divert)(func() ([]byte, error) { return p.Peers.Propose(context.WithoutCancel(ctx), to, b) })
}

// The first try of a promotion is delayed. The leader refuses the second, because the node is offline just then.
func TestTheAnswerToARetriedMembershipChangeIsTrue(t *testing.T) {
	for name, early := range map[string]bool{"the first try arrives before the answer": true, "it arrives afterwards": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var divert atomic.Pointer[proposeFunc]
			c := newCluster(t, 3, func(cfg *Config) { cfg.Peers = divertedPeers{cfg.Peers, &divert} })
			setUpRegistry(t, c.nodes[0])
			spare := c.join()
			c.net.isolate(spare.id, cutAll)

			var first func() ([]byte, error)
			deliverFirst := func() {
				c.net.isolate(spare.id, cutNothing)
				c.eventually("a decision on the first try", func() bool {
					b, err := first()
					var a response
					return err == nil && codec.Decode(b, a.code) == nil && a.status != statusMembersUnsafe
				})
			}
			var tries atomic.Int32
			delay := proposeFunc(func(send func() ([]byte, error)) ([]byte, error) {
				switch try := tries.Add(1); {
				case try == 1:
					first = send
					return nil, errCut
				case try == 2 && early:
					defer deliverFirst()
				}
				return send()
			})
			through := c.voterExcept(c.leader())
			m := c.settled()
			divert.Store(&delay)
			err := through.ChangeMembers(t.Context(), MembersChange{Verb: MembersPromote, Node: spare.id, Version: m.Version})
			if !early && first != nil { // nil if that node has just become the leader
				deliverFirst()
			}

			promoted := slices.Contains(c.settled().voters(), spare.id)
			if promoted != (err == nil) || err != nil && !errors.Is(err, ErrMembersUnsafe) {
				t.Errorf("ChangeMembers = %v, and promoted = %t", err, promoted)
			}
		})
	}
}
