package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// Where nobody named a scheme, it follows the drives: parts of a lone node are copies, and are
// cut up and coded over three nodes when these have been there for a while.
func TestTheSchemeFollowsTheDrives(t *testing.T) {
	testtier.Gate(t)
	rnd := testrand.New(t)
	c := startNodes(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.HealInterval, cfg.GCGrace, cfg.OutGrace = 300*time.Millisecond, 100*time.Millisecond, testcluster.ShortGrace
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	objects := map[string][]byte{}
	for i := range 10 {
		key := fmt.Sprint("object-", i)
		objects[key] = uploadWhole(t, c, others(1), key, uint64(i), []int{200_000, 1000}[i%2])
	}
	c.Add()
	c.Add()
	waitUntilMoved(c, 1, layout.Scheme{Data: 2, Parity: 1})
	waitUntilWhole(c, 1, objects)
	for key, want := range objects {
		checkExact(t, c, rnd, 1+rnd.IntN(3), key, want)
	}
	list, err := c.Admin(1).Events(t.Context(), 100)
	c.Must(err)
	if !slices.ContainsFunc(list.Events, func(e admin.Event) bool { return e.Kind == metadata.EventScheme }) {
		t.Errorf("no event tells of it: %+v", list)
	}
	if !slices.ContainsFunc(list.Events, func(e admin.Event) bool { return strings.HasPrefix(e.Reason, "slots assigned to this drive") }) {
		t.Errorf("no event reports the chunks that new nodes received: %+v", list)
	}
	for _, e := range list.Events {
		if strings.Contains(e.Reason, "damaged") {
			t.Errorf("adding nodes is reported as damage: %+v", e)
		}
	}
}
