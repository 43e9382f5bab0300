package membership

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

type fixedGossip []gossip.Member

func (g fixedGossip) Members() []gossip.Member { return g }
func (fixedGossip) Changed() <-chan struct{}   { return nil }

func TestASurvivorOfTheOldClusterDoesNotStopARestoredNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := layout.NewRestrictedClusterID()
		id := datadir.IdentityFromBackup(datadir.Identity{Cluster: old}, "node1")
		for seen, want := range map[layout.ClusterID]error{old: nil, layout.NewRestrictedClusterID(): errForeignCluster} {
			others := fixedGossip{{ID: layout.NewNodeID(), Cluster: seen, Formed: true}}
			f := &formation{identityStore: &identityStore{id: id}, self: id.Node, gossip: others}
			if err := f.checkForeignCluster(t.Context()); !errors.Is(err, want) {
				t.Errorf("with a node of cluster %s: %v, want %v", seen, err, want)
			}
		}
	})
}
