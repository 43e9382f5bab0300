package load

import (
	"context"
	"errors"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/internal/layout"
)

// mixedSession runs one upload through its whole life cycle.
func mixedSession(ctx context.Context, c *client) error {
	unknown := &upload{key: c.cfg.Prefix + "unknown", id: layout.NewUploadID().String()}
	if err := c.probe(ctx, unknown, "unknown"); err != nil {
		return err
	}
	u, err := c.initiate(ctx, c.newKey())
	if err != nil {
		return err
	}
	if err := c.fillUpload(ctx, u); err != nil || !c.more(ctx) {
		return errors.Join(err, c.abandon(ctx, u))
	}
	if c.rng.IntN(5) == 0 {
		return c.abortAndProbe(ctx, u)
	}
	if err := c.completeOrDrop(ctx, u); err != nil {
		return err
	}
	s := stored{u.key, u.object()}
	return errors.Join(c.probe(ctx, u, "completed"), c.readBack(ctx, s), c.hold(ctx, s))
}

// fillUpload puts parts in random order, overwrites some, and lists them.
func (c *client) fillUpload(ctx context.Context, u *upload) error {
	plan := c.planParts()
	for _, i := range c.rng.Perm(len(plan)) {
		if err := c.putPart(ctx, u, plan[i].number, c.newContent(plan[i].size), true); err != nil {
			return err
		}
	}
	for range c.rng.IntN(3) {
		p := plan[c.rng.IntN(len(plan))]
		if u.parts[p.number].doubtful {
			continue
		}
		if err := c.putPart(ctx, u, p.number, c.newContent(p.size), true); err != nil {
			return err
		}
	}
	return c.list(ctx, u)
}

type plannedPart struct {
	number int
	size   int64
}

// planParts chooses random ascending part numbers with gaps. A part that is too small to be followed by another ends
// the upload.
func (c *client) planParts() (plan []plannedPart) {
	number := c.rng.IntN(2)
	for range 1 + c.rng.IntN(c.cfg.Parts) {
		size := c.sizes.Pick(c.rng)
		plan = append(plan, plannedPart{number, size})
		number += 1 + c.rng.IntN(3)
		if size < c.cfg.Rules().MinPartSize || number > c.cfg.Rules().LastPart {
			break
		}
	}
	return plan
}

func (c *client) abortAndProbe(ctx context.Context, u *upload) error {
	if err := c.abandon(ctx, u); err != nil {
		return err
	}
	return errors.Join(c.probe(ctx, u, "aborted"), c.probe(ctx, u, "aborted"))
}

// readBack reads a new object and an older one.
func (c *client) readBack(ctx context.Context, s stored) error {
	err := errors.Join(c.get(ctx, s, content.Range{}), c.getAnyRange(ctx, s), c.getAnyRange(ctx, s))
	if len(c.held) > 0 {
		err = errors.Join(err, c.get(ctx, c.held[c.rng.IntN(len(c.held))], content.Range{}))
	}
	return err
}
