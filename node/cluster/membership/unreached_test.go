package membership

import (
	"context"
	"testing"

	"github.com/partstore/partstore/node/peer/gossip"
)

func TestAPodBootstrapsOnlyAfterItHasReachedAllOthers(t *testing.T) {
	for name, c := range map[string]struct {
		missing  []string
		err      error
		proposes bool
	}{"alone": {proposes: true}, "unreached": {missing: []string{"192.0.2.1:7072"}}, "no DNS": {err: errLost}} {
		n := newFormWorld(nil, 1, 1).nodes[0]
		n.f.unreached = func(context.Context) ([]string, error) { return c.missing, c.err }
		if err := n.f.step(t.Context(), []gossip.Member{n.member()}); err != nil || n.disk.Cluster.IsZero() == c.proposes {
			t.Errorf("%s: the cluster is %s, %v", name, n.disk.Cluster, err)
		}
	}
}
