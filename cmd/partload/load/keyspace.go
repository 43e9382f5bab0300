package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/mix"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// keyspace holds the keys of one mix. All clients share them, so only the model knows what a read may return.
type keyspace struct {
	mix.Mix
	prefix    string
	registers []ledger.Register
	unread    []atomic.Bool // by key: it was written since it was last read whole
	claimed   atomic.Int64  // how many keys are claimed, in order; may exceed the key count
}

// directorySize is how many keys share the prefix that a listing asks for.
const directorySize = 100

// rowsOfStep maps each kind of step to its operations in the report.
var rowsOfStep = map[string]string{
	"put": "put_object", "upload": "initiate put_part list_parts complete upload", "abort": "initiate put_part abort probe_aborted",
	"get": "get absent", "range": "get_range absent", "head": "head absent", "list": "list", "delete": "delete_object",
}

// workloadOf returns a workload in which each session runs one step of one of the mixes.
func workloadOf(cfg Config) (w workload) {
	var spaces []*keyspace
	for i, m := range cfg.Mixes {
		k := &keyspace{Mix: m, prefix: fmt.Sprintf("%s%d/", cfg.Prefix, i)}
		k.registers, k.unread = make([]ledger.Register, m.Keys.Count), make([]atomic.Bool, m.Keys.Count)
		spaces = append(spaces, k)
	}
	inEach := func(do func(*keyspace, context.Context, *client) error) func(context.Context, *client) error {
		return func(ctx context.Context, c *client) error {
			for _, k := range spaces {
				if err := do(k, ctx, c); err != nil {
					return err
				}
			}
			return nil
		}
	}
	w.prepare, w.cleanup = inEach((*keyspace).preload), inEach((*keyspace).deleteAll)
	w.session = func(ctx context.Context, c *client) error {
		k := mix.Draw(c.rng, spaces, func(k *keyspace) int { return k.Weight })
		return k.step(ctx, c, mix.Draw(c.rng, k.Steps, func(s mix.Step) int { return s.Weight }))
	}
	return w
}

func (k *keyspace) directory(i int) string { return fmt.Sprintf("%s%04d/", k.prefix, i/directorySize) }
func (k *keyspace) key(i int) string       { return fmt.Sprintf("%s%02d", k.directory(i), i%directorySize) }
func (k *keyspace) inUse() int             { return int(min(k.claimed.Load(), int64(k.Keys.Count))) }

func (k *keyspace) preload(ctx context.Context, c *client) error {
	k.claimed.Store(int64(k.Keys.Preload))
	return c.inParallel(ctx, int(k.Keys.Preload), func(ctx context.Context, c *client, i int) error {
		err := k.write(ctx, c, k.Preloading(), i)
		if _, found := errors.AsType[*breach](err); found {
			return nil // the report already has this failure
		}
		return err
	})
}

func (k *keyspace) deleteAll(ctx context.Context, c *client) error {
	return c.inParallel(ctx, k.inUse(), func(ctx context.Context, c *client, i int) error {
		if len(c.model.Allowed(&k.registers[i]).Objects) == 0 {
			return nil
		}
		return c.deleteObject(ctx, k.key(i), &k.registers[i])
	})
}

// step runs one step on a key that is in use. Half of the writes take a new key, as long as unused keys remain.
func (k *keyspace) step(ctx context.Context, c *client, s mix.Step) error {
	i := k.Keys.Pick(c.rng, k.inUse())
	if s.Stores() && c.rng.IntN(2) == 0 {
		if n := k.claimed.Add(1); n <= int64(k.Keys.Count) {
			i = int(n - 1)
		}
	}
	if c.cfg.Keep && (s.Stores() || s.Do == "delete") {
		if err := k.readBeforeLosing(ctx, c, i); err != nil {
			return err
		}
	}
	switch s.Do {
	case "put", "upload", "abort":
		return k.write(ctx, c, s, i)
	case "delete":
		return c.deleteObject(ctx, k.key(i), &k.registers[i])
	}
	return k.read(ctx, c, s, i)
}

// readBeforeLosing reads a key if nothing has read its present object.
func (k *keyspace) readBeforeLosing(ctx context.Context, c *client, i int) error {
	if !k.unread[i].Swap(false) {
		return nil
	}
	read := c.model.Read()
	defer read.Done()
	err := c.readBeforeLosing(ctx, k.key(i), func() ledger.Allowed { return read.Allowed(&k.registers[i]) })
	if _, found := errors.AsType[*breach](err); err == nil || found {
		return nil
	}
	k.unread[i].Store(true)
	if !errors.Is(err, errSpent) && ctx.Err() == nil {
		c.stepsLost.Add(1)
		s := c.sample("get")
		s.Error, s.GaveUp = codeOf(err), true
		c.meter.Record(s)
	}
	return err
}

func (k *keyspace) write(ctx context.Context, c *client, s mix.Step, i int) error {
	if s.Stores() {
		defer k.unread[i].Store(true)
	}
	size := s.Size.Pick(c.rng)
	if s.Do == "put" {
		return c.putObject(ctx, k.key(i), c.newContent(size), &k.registers[i])
	}
	var parts content.Object
	for each := s.Part.Pick(c.rng); size > 0 || parts == nil; size -= each {
		parts = append(parts, c.newContent(min(size, each)))
	}
	whole := c.sample(report.WholeUpload)
	u, err := c.openWithParts(ctx, k.key(i), parts, int(s.Parallel))
	switch {
	case s.Do == "abort" && err != nil:
		return err
	case s.Do == "abort":
		return c.abortAndProbe(ctx, u)
	case err != nil:
	default:
		if err = c.list(ctx, u); err != nil {
			err = errors.Join(err, c.abandon(ctx, u))
		} else {
			err = c.complete(ctx, u, &k.registers[i])
		}
	}
	c.recordWhole(whole, parts.Size(), err)
	return err
}

func (k *keyspace) read(ctx context.Context, c *client, s mix.Step, i int) error {
	read := c.model.Read()
	defer read.Done()
	allowed := func() ledger.Allowed { return read.Allowed(&k.registers[i]) }
	var r content.Range
	switch s.Do {
	case "list":
		return c.listKeys(ctx, k.listing(read, i-i%directorySize, int(s.Page)))
	case "head":
		return c.head(ctx, k.key(i), allowed)
	case "range":
		r.Length = s.Size.Pick(c.rng)
		if objects := allowed().Objects; len(objects) > 0 {
			r.Offset = c.rng.Int64N(max(0, objects[len(objects)-1].Size()-r.Length) + 1)
		}
	}
	unread := s.Do == "get" && k.unread[i].Swap(false)
	err := c.read(ctx, k.key(i), r, allowed)
	if unread && err != nil {
		k.unread[i].Store(true)
	}
	return err
}

// listing returns the expected listing of the directory that starts at key number first.
func (k *keyspace) listing(read ledger.Read, first, page int) listing {
	var keys []string
	for i := first; i < min(first+directorySize, int(k.Keys.Count)); i++ {
		keys = append(keys, k.key(i))
	}
	return listing{prefix: k.directory(first), page: page, keys: keys, allowed: func(key string) ledger.Allowed {
		i, _ := slices.BinarySearch(keys, key)
		return read.Allowed(&k.registers[first+i])
	}}
}
