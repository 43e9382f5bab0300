package health

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// UntilHealthy describes why health is not ok.
func UntilHealthy(ctx context.Context, c *admin.Client) (waits []string, err error) {
	s, err := c.Status(ctx)
	return untilHealthy(&s), err
}

func untilHealthy(s *admin.Status) (waits []string) {
	if s.Health == admin.HealthOK {
		return nil
	}
	for _, r := range s.Reasons {
		waits = append(waits, r.Code+": "+r.Message)
	}
	return waits
}

// UntilClean is like UntilHealthy, but also describes what is left to heal, move or re-encode.
func UntilClean(ctx context.Context, c *admin.Client) ([]string, error) {
	s, err := c.Status(ctx)
	waits := untilHealthy(&s)
	if err != nil || len(waits) > 0 {
		return waits, err
	}
	list, err := c.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	waits = untilAssigned(&s, list.Nodes)
	if len(waits) == 0 && len(s.Rebuilds) > 0 {
		waits = append(waits, "data to move to "+words.Count(len(s.Rebuilds), "drive"))
	}
	left, narrow := 0, 0
	for _, n := range list.Nodes {
		if n.Heal != nil {
			left, narrow = left+n.Heal.Left, narrow+n.Heal.Narrow
		}
	}
	narrow = max(narrow, int(s.NarrowParts)) // the nodes report what their last passes found
	if s.PartsUncounted {
		waits = append(waits, "node "+s.Node.Name+" has not counted the newest parts")
	}
	if left > 0 {
		waits = append(waits, fmt.Sprintf("%d chunks to heal", left))
	}
	if narrow > 0 {
		waits = append(waits, fmt.Sprintf("%d parts with a narrower scheme", narrow))
	}
	scheme, err := c.Scheme(ctx)
	for _, g := range scheme.Groups {
		if g.Scheme != scheme.Scheme && g.Parts > 0 {
			waits = append(waits, fmt.Sprintf("%d parts of scheme %s", g.Parts, g.Scheme))
		}
	}
	return waits, err
}

// untilAssigned says which slots have yet to be given to other drives. Health is ok before the first of them
// moves, and between two moves.
func untilAssigned(s *admin.Status, nodes []admin.Node) (waits []string) {
	takers, draining := 0, 0
	for _, n := range nodes {
		for _, d := range n.Stores {
			if d.Duty == "draining" {
				draining += d.Slots
			} else if d.Duty == "in" && !d.Full {
				takers++
			}
		}
	}
	if draining > 0 {
		waits = append(waits, words.Count(draining, "slot")+" to move off draining drives")
	}
	if s.Groups.Empty > 0 && s.Scheme != layout.SingleCopy && takers >= s.Scheme.Total() {
		waits = append(waits, words.Count(s.Groups.Empty, "empty slot")+" to assign to a drive")
	}
	return waits
}
