package clusterconfig

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// pollOf returns a poll of one member for each letter in *states, of which the first ones vote. A member responds (r), is
// online but silent (s), or is offline (o).
func pollOf(voters int, states *string) *peerPoll {
	return &peerPoll{
		servers: func() (all []metadata.Server) {
			for i := range *states {
				all = append(all, metadata.Server{Node: layout.NodeID{byte(i)}, Voter: i < voters})
			}
			return all
		},
		online: func(node layout.NodeID) bool { return (*states)[node[0]] != 'o' },
		ask: func(_ context.Context, node layout.NodeID) error {
			if (*states)[node[0]] != 'r' {
				return errors.New("no response")
			}
			return nil
		},
		needless: func() bool { return false },
	}
}

func TestPlaintextWaitsForThePeersThatAreUp(t *testing.T) {
	const never = time.Hour
	for _, tc := range []struct {
		voters int
		states string
		waits  time.Duration
	}{
		{1, "r", 0}, {3, "rrr", 0},
		{1, "ro", gossipDelay}, {3, "rro", gossipDelay},
		{3, "rrs", silentTimeout}, {3, "rrrs", silentTimeout},
		{3, "roo", never}, {3, "rss", never}, {3, "roorr", never}, {1, "or", never}, {0, "", never},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := pollOf(tc.voters, &tc.states)
			if p.sufficient() {
				t.Errorf("%+v: sufficient before the first question", tc)
			}
			if over := p.askRemaining(t.Context()); over != (tc.waits == 0) {
				t.Errorf("%+v: over is %t", tc, over)
			}
			began := time.Now()
			for !p.sufficient() && time.Since(began) < never {
				time.Sleep(time.Second)
			}
			if waited := time.Since(began); waited != tc.waits {
				t.Errorf("%+v: waited %v", tc, waited)
			}
		})
	}
}

func TestAPeerThatComesBackIsAskedBeforeTheNextWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states := "roo"
		p := pollOf(3, &states)
		for _, step := range []struct {
			states        string
			before, after error // the question
		}{
			{"roo", errPeersUnknown, errPeersUnknown},
			{"rro", errPeersUnknown, nil},
			{"roo", nil, nil},
			{"rrr", errPeersUnknown, nil},
		} {
			time.Sleep(time.Hour)
			states = step.states
			before := p.await(t.Context())
			over := p.askRemaining(t.Context())
			if after := p.await(t.Context()); !errors.Is(before, step.before) || !errors.Is(after, step.after) {
				t.Errorf("%s: %v before the question, and %v after it", states, before, after)
			}
			if over == strings.Contains(states, "o") {
				t.Errorf("%s: over is %t", states, over)
			}
		}
	})
}
