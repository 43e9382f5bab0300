package node_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/metadata"
)

// A single node stores two parts with one copy each, and a second node joins while repair is paused. The join
// happens during the commit of the part "racing", which must get its second copy before it is acknowledged. The
// part "left" keeps one copy, although the test marks all data moves to the new node as finished. An earlier
// release could leave a part in that state. The status must report the reduced fault tolerance until the part is
// healed.
func TestNoPartKeepsOneCopyUnnoticed(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), testcluster.Start(t, 1, layout.Scheme{})
	n := c.Node(1)
	registry := n.RegistryForClients()
	operator := c.Admin(1)
	c.Must(c.Client(1).CreateBucket(ctx, "bucket"))
	for _, key := range []string{"racing", "left"} {
		c.Must(c.Client(1).PutObject(ctx, "bucket", key, strings.NewReader(key), int64(len(key))))
	}
	find := func(key string) (layout.UploadID, metadata.Part) {
		o, parts, err := registry.ObjectParts(ctx, "bucket", key)
		c.Must(err)
		return o.ID, parts[0]
	}
	c.Must(operator.ChangeRepair(ctx, metadata.RepairPause, 0))

	id, part := find("racing")
	c.Must(n.CommitForClient(ctx, id, part, func() error {
		c.Add()
		c.Await("every slot has a drive that takes chunks", func() error {
			topology, _ := registry.LocalTopology()
			if slices.ContainsFunc(topology.Groups, layout.Group.HasEmpty) {
				return errors.New("a slot is empty")
			}
			return c.Client(1).PutObject(ctx, "bucket", "probe", strings.NewReader("x"), 1)
		})
		return nil
	}))
	if _, part := find("racing"); part.Layout.DurableCount() != 2 {
		t.Errorf("the part was acknowledged as %+v", part.Layout)
	}

	topology, _ := registry.LocalTopology()
	for _, g := range topology.Groups {
		for slot, move := range g.Moves {
			c.Must(registry.SettleSlot(ctx, metadata.SettledSlot{Group: g.ID, Slot: uint8(slot), Epoch: move.Epoch}))
		}
	}
	survives := func(tolerant bool) func() error {
		return func() error {
			groups, reported, err := n.SurvivesAfterCensus(ctx)
			if err == nil && (groups == layout.LevelNone || (reported == groups) != tolerant) {
				err = fmt.Errorf("the groups survive the loss of %s, and status reports %s", groups, reported)
			}
			return err
		}
	}
	c.Await("status reports the part with one copy", survives(false))
	c.Must(operator.ChangeRepair(ctx, metadata.RepairResume, 0))
	c.Await("the part is healed", survives(true))
}
