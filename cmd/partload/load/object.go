package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

// stored is an object in the cluster, with its expected content.
type stored struct {
	key  string
	body content.Object
}

// get reads and verifies an object that no client is writing.
func (c *client) get(ctx context.Context, s stored, r content.Range) error {
	return c.read(ctx, s.key, r, s.allowed)
}

func (s stored) allowed() ledger.Allowed { return ledger.Allowed{Objects: []content.Object{s.body}} }

// absent is the operation name for a read that correctly finds no object. It is reported separately, because its
// latency is not comparable with that of other reads.
const absent = "absent"

// read reads a key, and compares every byte with the values that are allowed when the response arrives.
func (c *client) read(ctx context.Context, key string, r content.Range, allowed func() ledger.Allowed) error {
	o := &operation{name: "get", key: key, known: true}
	if r.Length > 0 {
		o.name = "get_range"
	}
	o.send = func(ctx context.Context, to store.Store) (int64, error) {
		body, err := to.GetObject(ctx, c.cfg.Bucket, key, r.Header())
		a := allowed()
		o.firstByte = time.Time{}
		if err == nil {
			defer body.Close()
			return checkBody(&timedBody{body, &o.firstByte}, r, a)
		}
		if isStatus(err, http.StatusRequestedRangeNotSatisfiable) {
			if !slices.ContainsFunc(a.Objects, func(o content.Object) bool { return o.Size() <= r.Offset }) {
				return 0, broken(report.WrongBytes, "the object ends before offset %d", r.Offset)
			}
		} else if !a.Absent || !isStatus(err, http.StatusNotFound) {
			return 0, err
		}
		o.name = absent
		return 0, nil
	}
	return c.do(ctx, o)
}

// timedBody notes when its first byte arrives.
type timedBody struct {
	io.Reader
	first *time.Time
}

func (b *timedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if n > 0 && b.first.IsZero() {
		*b.first = time.Now()
	}
	return n, err
}

// errCutBody reports a truncated response body, for example from a node that crashed.
var errCutBody = errors.New("cut body")

func checkBody(body io.Reader, r content.Range, a ledger.Allowed) (int64, error) {
	if len(a.Objects) == 0 {
		return 0, broken(report.FalseHit, "the object was deleted or never written")
	}
	which, size, err := content.Match(body, r, append(a.Objects, a.Replaced...)...)
	switch {
	case errors.Is(err, content.ErrDiffers):
		return 0, broken(report.WrongBytes, "%v", err)
	case err != nil:
		return 0, fmt.Errorf("%w after %d bytes: %w", errCutBody, size, err)
	case which >= len(a.Objects):
		return 0, broken(report.StaleRead, "the bytes are those of an object that was overwritten")
	}
	return size, nil
}

// head requests the size of an object and compares it with the allowed values.
func (c *client) head(ctx context.Context, key string, allowed func() ledger.Allowed) error {
	o := &operation{name: "head", key: key, known: true}
	o.send = func(ctx context.Context, to store.Store) (int64, error) {
		size, err := to.HeadObject(ctx, c.cfg.Bucket, key)
		switch a := allowed(); {
		case a.Absent && isStatus(err, http.StatusNotFound):
			o.name = absent
		case err != nil:
			return 0, err
		case len(a.Objects) == 0:
			return 0, broken(report.FalseHit, "the object was deleted or never written")
		case !a.HasSize(size):
			return 0, broken(report.StaleRead, "the size is %d, want %d", size, a.Objects[0].Size())
		}
		return 0, nil
	}
	return c.do(ctx, o)
}

// getRange reads a range of the configured length at a random offset.
func (c *client) getRange(ctx context.Context, s stored) error {
	size := s.body.Size()
	if size == 0 {
		return nil
	}
	length := min(c.rangeBytes, size)
	return c.get(ctx, s, content.Range{Offset: c.rng.Int64N(size - length + 1), Length: length})
}

// getAnyRange reads a range of random length, up to the configured length.
func (c *client) getAnyRange(ctx context.Context, s stored) error {
	size := s.body.Size()
	if size == 0 {
		return nil
	}
	offset := c.rng.Int64N(size)
	return c.get(ctx, s, content.Range{Offset: offset, Length: 1 + c.rng.Int64N(min(c.rangeBytes, size-offset))})
}

func (c *client) putObject(ctx context.Context, key string, body content.Content, r *ledger.Register) error {
	o := &operation{name: "put_object", key: key, known: true, register: r, writes: ledger.Intent{Do: ledger.Put, Content: body}}
	o.send = func(ctx context.Context, to store.Store) (int64, error) {
		return body.Size, to.PutObject(ctx, c.cfg.Bucket, key, body)
	}
	return c.do(ctx, o)
}

func (c *client) deleteObject(ctx context.Context, key string, r *ledger.Register) error {
	o := &operation{name: "delete_object", key: key, known: true, register: r, writes: ledger.Intent{Do: ledger.Delete}}
	o.send = func(ctx context.Context, to store.Store) (int64, error) {
		return 0, to.DeleteObject(ctx, c.cfg.Bucket, key)
	}
	return c.do(ctx, o)
}

// maxHeld is how many objects a client of a classic workload keeps.
const maxHeld = 4

// hold keeps an object to be read again later, and deletes the oldest one when
// there are too many.
func (c *client) hold(ctx context.Context, s stored) error {
	c.held = append(c.held, s)
	if len(c.held) <= maxHeld {
		return nil
	}
	oldest := c.held[0]
	c.held = c.held[1:]
	if c.cfg.Keep && c.readBeforeLosing(ctx, oldest.key, oldest.allowed) != nil {
		return nil // it stays for the verification
	}
	return c.drop(ctx, oldest.key)
}

// drop deletes an object even if the run was interrupted.
func (c *client) drop(ctx context.Context, key string) error {
	return tidy(ctx, func(ctx context.Context) error { return c.deleteObject(ctx, key, nil) })
}

// readBeforeLosing reads an object that is about to be deleted or overwritten, because a verification could not notice its
// loss afterwards. The read is not part of the figures. After an error, the object should stay as it is.
func (c *client) readBeforeLosing(ctx context.Context, key string, allowed func() ledger.Allowed) error {
	defer c.meter.Aside(time.Now())
	reader := &client{Load: c.Load, id: c.id, meter: c.unmeasured, quiet: true}
	err := reader.read(ctx, key, content.Range{}, allowed)
	b, breached := errors.AsType[*breach](err)
	if err == nil {
		c.readFirst.Add(1)
	}
	if !breached {
		return err
	}
	if b.Kind == report.False404 {
		b.Kind = report.LostObject
		for reader.only = 1; reader.only <= len(c.stores) && b.Kind == report.LostObject; reader.only++ {
			if again, ok := errors.AsType[*breach](reader.read(ctx, key, content.Range{}, allowed)); !ok || again.Kind != report.False404 {
				b.Kind = report.False404
			}
		}
	}
	c.note(b)
	return err
}

// dropHeld deletes the objects that hold has kept.
func (c *client) dropHeld(ctx context.Context) error {
	for _, s := range c.held {
		if err := c.deleteObject(ctx, s.key, nil); err != nil {
			return err
		}
	}
	c.held = nil
	return nil
}
