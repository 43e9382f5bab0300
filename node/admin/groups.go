package admin

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// CountGroups sorts the groups of a view by their slots that are up.
func CountGroups(v *layout.View) GroupCounts {
	c := GroupCounts{Survives: v.Survives().String()}
	for _, g := range v.Groups {
		if g.Ended {
			continue
		}
		held, up, readable := 0, 0, 0
		for slot, s := range g.Slots {
			switch {
			case s.IsZero():
				c.Empty++
				continue
			case g.Filling(uint8(slot)):
				c.Moving++ // and counts once it has what the others have
				continue
			}
			held++
			holders := append(g.Formers(uint8(slot)), s)
			if len(holders) > 1 {
				c.Moving++
			}
			if slices.ContainsFunc(holders, func(s layout.DriveID) bool { return !v.Drives[s].Alive }) {
				continue // the slot is complete only if all its holders are up
			}
			readable++
			if len(holders) > 1 || v.Drives[s].Writable || v.Drives[s].Full {
				up++
			}
		}
		c.Total++
		if now := v.Spread(g); now < g.Survives {
			if c.Narrow++; now < layout.LevelNode && g.Survives >= layout.LevelNode {
				c.NarrowNode++
			}
		}
		switch k := int(g.Scheme.Data); {
		case up == held:
			c.Whole++
		case up > k:
			c.Degraded++
		case readable >= k:
			c.WithoutMargin++ // a fenced drive is still read, but may fail next
		default:
			c.Unreadable++
		}
	}
	c.AtRisk = c.Total - c.Whole
	_, err := layout.Place(v, layout.AttemptID{}, -1)
	c.Refusing = c.Total > 0 && err != nil
	return c
}
