package membership

import (
	"reflect"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

// A node accepts a minimum version only from its own cluster, and only if its release supports that version. While
// an operator has set an upgrade hold, the node refuses versions that the cluster has not reached yet.
func TestWhichMinimumVersionsANodeAccepts(t *testing.T) {
	own, other := layout.ClusterID{1}, layout.ClusterID{2}
	ask := formRequest{Kind: formMinVersion, Cluster: own, Version: metadata.Version2}
	raise, hold := ask, formRequest{Kind: formHold, Cluster: own, Hold: true}
	raise.Raises = true
	for _, tc := range []struct {
		name    string
		id      datadir.Identity
		req     formRequest
		refuses bool
		want    datadir.Identity
	}{
		{"is asked to raise it", datadir.Identity{Version: 1}, raise, false, datadir.Identity{Version: 2}},
		{"already has the version", datadir.Identity{Version: 2}, ask, false, datadir.Identity{Version: 2}},
		{"is asked for more than its release supports", datadir.Identity{Version: 1}, formRequest{Kind: formMinVersion, Cluster: own, Version: metadata.Known + 1}, true, datadir.Identity{Version: 1}},
		{"is held", datadir.Identity{Version: 1, Held: true}, raise, true, datadir.Identity{Version: 1, Held: true}},
		{"is held, and its cluster has that version", datadir.Identity{Version: 1, Held: true}, ask, false, datadir.Identity{Version: 2, Held: true}},
		{"belongs to another cluster", datadir.Identity{Version: 1, Cluster: other}, ask, true, datadir.Identity{Version: 1, Cluster: other}},
		{"is asked to hold", datadir.Identity{Version: 1}, hold, false, datadir.Identity{Version: 1, Held: true}},
		{"is asked to hold, but has already raised it", datadir.Identity{Version: 2}, hold, true, datadir.Identity{Version: 2}},
		{"is asked to clear its hold", datadir.Identity{Version: 1, Held: true}, formRequest{Kind: formHold, Cluster: own}, false, datadir.Identity{Version: 1}},
	} {
		if tc.id.Cluster.IsZero() {
			tc.id.Cluster, tc.want.Cluster = own, own
		}
		disk := tc.id
		f := &formation{identityStore: &identityStore{id: tc.id, save: func(id datadir.Identity) error { disk = id; return nil }}}
		if err := f.setMinVersion(tc.req, metadata.Version1); (err != nil) != tc.refuses || !reflect.DeepEqual(disk, tc.want) {
			t.Errorf("a node that %s: %v, and has %+v; want %+v", tc.name, err, disk, tc.want)
		}
	}
}
