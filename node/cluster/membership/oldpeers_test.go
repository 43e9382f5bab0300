package membership

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

func TestOnlyARunningOldPeerBlocksAStart(t *testing.T) {
	const old, current = OldestPeer - 1, OldestPeer
	for name, tc := range map[string]struct {
		running map[string]metadata.Version // by address
		refused bool
		waits   bool
	}{
		"all are current":          {running: map[string]metadata.Version{"a": current, "b": current}},
		"one is old":               {running: map[string]metadata.Version{"a": current, "b": old}, refused: true},
		"one is stopped":           {running: map[string]metadata.Version{"a": current}, waits: true},
		"all are stopped":          {waits: true},
		"an old one has moved":     {running: map[string]metadata.Version{"a": current, "moved": old}, refused: true, waits: true},
		"a current one has moved":  {running: map[string]metadata.Version{"a": current, "moved": current}, waits: true},
		"only the moved one is up": {running: map[string]metadata.Version{"moved": old}, refused: true, waits: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			visible := func() []datadir.Peer {
				peers := []datadir.Peer{{Node: layout.NodeID{1}, Name: "n1", Addr: "a"}, {Node: layout.NodeID{2}, Name: "n2", Addr: "b"}}
				if tc.running["moved"] != 0 && time.Since(began) >= peerSearch/2 { // gossip has found it
					peers = append(peers, datadir.Peer{Node: layout.NodeID{2}, Name: "n2", Addr: "moved"})
				}
				return peers
			}
			err := refuseOldPeers(t.Context(), visible, func(_ context.Context, addr string) *releaseReport {
				if tc.running[addr] == 0 {
					return nil
				}
				return &releaseReport{Knows: tc.running[addr]}
			})
			if (err != nil) != tc.refused || err != nil && !strings.HasPrefix(err.Error(), "node n2 ") {
				t.Errorf("%s: %v", name, err)
			}
			if took := time.Since(began); (took > 0) != tc.waits || took > peerSearch+formationRound {
				t.Errorf("%s: the check took %v", name, took)
			}
		})
	}
}
