package load

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// workload is one kind of load.
type workload struct {
	prepare func(ctx context.Context, c *client) error // runs before the measurement; may be nil
	session func(ctx context.Context, c *client) error // repeated by every client
	cleanup func(ctx context.Context, c *client) error // runs after the measurement; may be nil
	rows    string                                     // the operations of a classic workload, separated by spaces
}

// classic holds the workloads that are configured by flags. Each key is written by one client, so its content is always
// known.
var classic = map[string]workload{
	"mixed":          {session: mixedSession, rows: "initiate put_part list_parts complete abort get get_range delete_object probe_unknown probe_completed probe_aborted"},
	"put":            {prepare: makeRecurring, session: putSession, rows: "initiate put_part abort"},
	"upload":         {session: uploadSession, rows: "initiate put_part complete upload delete_object"},
	"get":            {prepare: makeObjects, session: getSession, cleanup: deleteObjects, rows: "get"},
	"range":          {prepare: makeObjects, session: rangeSession, cleanup: deleteObjects, rows: "get_range"},
	"initiate-abort": {session: initiateAbortSession, rows: "initiate abort"},
	"list-parts":     {prepare: makeParts, session: listSession, cleanup: abortParts, rows: "list_parts"},
}

// Classic returns the names of the workloads that are configured by flags instead of a workload file.
func Classic() []string { return slices.Sorted(maps.Keys(classic)) }

// putSession puts the parts of one upload and aborts it, so that a long run
// does not fill the drives.
func putSession(ctx context.Context, c *client) error {
	u, err := c.initiate(ctx, c.newKey())
	if err != nil {
		return err
	}
	for number := range c.cfg.Parts {
		if err == nil && c.more(ctx) {
			err = c.putPart(ctx, u, number, c.recurring(c.sizes.Pick(c.rng)), false)
		}
	}
	if c.cfg.Keep && !c.more(ctx) {
		return err
	}
	return errors.Join(err, c.abandon(ctx, u))
}

// recurring picks one of a few reusable payloads of the given size, for parts that are never read.
func (c *client) recurring(size int64) content.Content {
	if few := c.repeated[size]; few != nil {
		return few[c.rng.IntN(len(few))]
	}
	return c.newContent(size)
}

func makeRecurring(_ context.Context, c *client) error {
	c.repeated = map[int64][]content.Content{}
	for _, span := range c.sizes {
		for range 4 {
			c.repeated[span.Least] = append(c.repeated[span.Least], content.Recurring(c.rng.Uint64(), span.Least))
		}
	}
	return nil
}

// uploadSession uploads an object with several parts in parallel, and then deletes it. The whole upload is also
// measured as one operation.
func uploadSession(ctx context.Context, c *client) error {
	whole, parts := c.sample(report.WholeUpload), c.objectParts()
	u, err := c.openWithParts(ctx, c.newKey(), parts, c.cfg.Parallel)
	if err != nil {
		c.recordWhole(whole, 0, err)
		return err
	}
	err = c.complete(ctx, u, nil)
	c.recordWhole(whole, parts.Size(), err)
	if err == nil && c.cfg.Keep {
		return c.hold(ctx, stored{u.key, u.object()})
	}
	return errors.Join(err, c.drop(ctx, u.key))
}

// completeOrDrop completes an upload. After a failure the object may still exist, so it is deleted.
func (c *client) completeOrDrop(ctx context.Context, u *upload) error {
	err := c.complete(ctx, u, nil)
	if err == nil {
		return nil
	}
	return errors.Join(err, c.drop(ctx, u.key))
}

// allParts generates the configured number of parts for an upload.
func (c *client) allParts() (parts content.Object) {
	for range c.cfg.Parts {
		parts = append(parts, c.newContent(c.sizes.Pick(c.rng)))
	}
	return parts
}

// objectParts is like allParts, but ends with the first part that is too small to be followed by another.
func (c *client) objectParts() content.Object {
	parts := c.allParts()
	if small := slices.IndexFunc(parts, func(p content.Content) bool { return p.Size < c.cfg.Rules().MinPartSize }); small >= 0 {
		return parts[:small+1]
	}
	return parts
}

// newKey returns a key that no other client writes.
func (c *client) newKey() string {
	c.serial++
	return fmt.Sprintf("%s%d/%d", c.cfg.Prefix, c.id, c.serial)
}

func getSession(ctx context.Context, c *client) error {
	return c.get(ctx, c.objects[c.rng.IntN(len(c.objects))], content.Range{})
}

func rangeSession(ctx context.Context, c *client) error {
	return c.getRange(ctx, c.objects[c.rng.IntN(len(c.objects))])
}

func initiateAbortSession(ctx context.Context, c *client) error {
	u, err := c.initiate(ctx, c.newKey())
	if err != nil {
		return err
	}
	return c.abandon(ctx, u)
}

func listSession(ctx context.Context, c *client) error { return c.list(ctx, c.listed) }

// makeObjects creates the objects that the get and range workloads read.
func makeObjects(ctx context.Context, c *client) error {
	for range c.cfg.Objects {
		u, err := c.openWithParts(ctx, c.newKey(), c.objectParts(), 1)
		if err != nil {
			return err
		}
		if err := c.completeOrDrop(ctx, u); err != nil {
			return err
		}
		c.objects = append(c.objects, stored{u.key, u.object()})
	}
	return nil
}

func deleteObjects(ctx context.Context, c *client) error {
	for _, s := range c.objects {
		if err := c.deleteObject(ctx, s.key, nil); err != nil {
			return err
		}
	}
	return nil
}

// makeParts creates the upload that the list-parts workload lists.
func makeParts(ctx context.Context, c *client) (err error) {
	c.listed, err = c.openWithParts(ctx, c.newKey(), c.allParts(), c.cfg.Parallel)
	return err
}

func abortParts(ctx context.Context, c *client) error {
	if c.listed == nil {
		return nil
	}
	return c.abort(ctx, c.listed)
}
