package metadata

import (
	"context"
	"crypto/md5"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

var (
	fillObjects = flag.Int("objects", 3000, "objects in the registry of TestManyObjects")
	fillDir     = flag.String("objects-dir", "", "keep that registry in this directory, and continue with what is there")
	fillTime    = flag.Duration("objects-time", 0, "after this time, add only one more million objects, and report on what is there")
	fillGB      = flag.Float64("objects-gb", 40, "stop filling when the rows take this many GB")
)

const (
	fillBucket = "objects"
	// objectsPerDay determines how fast registry time advances during the fill. The objects of the last day still
	// have deduplication rows, which store a command's result for retries.
	objectsPerDay = 1_000_000
)

// scatter maps consecutive numbers to pseudorandom numbers.
func scatter(i int) uint64 { return rand.NewPCG(uint64(i), 1).Uint64() }

// fillKey returns the key of the i-th object. The keys simulate 100 writers, each with one folder per day and
// random file names.
func fillKey(i int) string {
	h := scatter(i)
	return fmt.Sprintf("customer-%02d/day-%04d/%016x.jpg", h%100, i/objectsPerDay, h)
}

func fillClock(i int) layout.RegistryTime {
	return layout.RegistryTime(i) * txn.AttemptLifetime / objectsPerDay
}

func fillDate(at layout.RegistryTime) time.Time {
	return time.UnixMilli(1_800_000_000_000 + int64(at)).UTC()
}

// fillPut returns the PUT of the i-th object, of 100 KiB to 1 MiB. One object in 10,000 lacks a chunk.
func fillPut(i int, at layout.RegistryTime, groups []layout.Group) PutObject {
	key, h, date := fillKey(i), scatter(i), fillDate(fillClock(i))
	size := int64(100<<10 + h>>8%(924<<10))
	l := layout.Layout{
		Attempt: layout.NewAttemptID(1, at, uint64(i)), Scheme: testScheme, Size: size,
		Group: groups[h>>32%uint64(len(groups))].ID, Slots: make([]uint8, testScheme.Total()), Durable: 0x3f,
	}
	for s := range l.Slots {
		l.Slots[s] = uint8((h>>48 + uint64(s)) % uint64(len(l.Slots)))
	}
	if i%10_000 == 0 {
		l.Durable = 0x1f
	}
	return PutObject{
		Bucket: fillBucket, Key: key, ID: layout.NewUploadIDAt(date), Headers: Headers{"content-type": "image/jpeg"},
		Part: Part{Size: size, ETag: md5.Sum([]byte(key)), Modified: date, Layout: l},
	}
}

// filler applies commands to a state machine directly, without Raft.
type filler struct {
	t       testing.TB
	db      *pebble.DB
	machine *catalog.Machine
	objects int
}

// openFiller opens or creates the rows in dir. Its memtables and cache are larger than a node's.
func openFiller(t testing.TB, dir string) *filler {
	t.Helper()
	opts := snapshot.Options(vfs.Default)
	if *fillObjects > 100_000 {
		opts.CacheSize, opts.MemTableSize, opts.MemTableStopWritesThreshold, opts.MaxOpenFiles = 2<<30, 64<<20, 4, 1000
	}
	db, err := pebble.Open(filepath.Join(dir, "filled"), opts)
	if err != nil {
		t.Fatal(err)
	}
	f := &filler{t: t, db: db}
	if f.machine = f.openMachine(db); f.machine.Position().Index == 0 {
		f.bootstrap()
	}
	usage, err := catalog.New(localRows{db: db}).Usage(t.Context(), fillBucket)
	if err != nil {
		t.Fatal(err)
	}
	f.objects = int(usage.Objects)
	return f
}

// localRows is a catalog.Replica that only reads from a Pebble database.
type localRows struct {
	catalog.Replica
	db *pebble.DB
}

func (localRows) Sync(context.Context) error       { return nil }
func (l localRows) Acquire() (txn.Database, error) { return l.db, nil }
func (localRows) Release(txn.Database)             {}
func (localRows) ReadFailed(err error) error       { return err }

func (localRows) AwaitCopy(context.Context, uint64) error { return nil }

func scaleServers() raft.Configuration {
	self := codec.Server{Node: scaleNode, Generation: 1}
	return raft.Configuration{Servers: []raft.Server{{ID: self.ID(), Address: self.Address()}}}
}

// bootstrap creates a cluster of six drives with one bucket.
func (f *filler) bootstrap() {
	ctx := f.t.Context()
	groups := make([]layout.Group, layout.GroupCount(6, testScheme.Total()))
	for i := range groups {
		groups[i] = layout.Group{ID: layout.GroupID(i), Epoch: 1, Slots: testGroups()[0].Slots}
	}
	commands := append([]txn.Command{&catalog.RaiseVersion{To: txn.Known}}, commandsOf(func(c *catalog.Catalog) {
		_, _ = c.StartNode(ctx, testStart(1))
		_ = c.CreateGroups(ctx, testScheme, groups)
		_ = c.CreateBucket(ctx, Bucket{Name: fillBucket, Owner: "me"})
	})...)
	f.apply(f.machine, logOf(f.t, 1, commands...).Data)
	f.machine.Begin()
	if err := errors.Join(f.machine.SetServers(raft.EncodeConfiguration(scaleServers())), f.machine.Commit(2, 1)); err != nil {
		f.t.Fatal(err)
	}
}

func (f *filler) openMachine(db *pebble.DB) *catalog.Machine {
	m, err := catalog.OpenMachine(db)
	if err != nil {
		f.t.Fatal(err)
	}
	return m
}

// apply applies log entries, whose commands must all succeed, and returns the number of commands.
func (f *filler) apply(m *catalog.Machine, batches ...[]byte) (commands int) {
	m.Begin()
	for _, batch := range batches {
		results, err := m.ApplyBatch(batch)
		for _, r := range results {
			err = errors.Join(err, r.Err())
		}
		if err != nil {
			f.t.Fatal(err)
		}
		commands += len(results)
	}
	if err := m.Commit(m.Position().Index+uint64(len(batches)), 1); err != nil {
		f.t.Fatal(err)
	}
	return commands
}

// preparePuts sends to batches the log entries that create the objects numbered from first up to end. It stops
// early if ctx ends.
func preparePuts(ctx context.Context, first, end int, groups []layout.Group, batches chan<- []byte) error {
	defer close(batches)
	for ; first < end && ctx.Err() == nil; first += txn.MaxBatchCommands {
		p := txn.CommandBatch{Time: fillClock(first)}
		for _, cmd := range commandsOf(func(c *catalog.Catalog) {
			for i := first; i < min(first+txn.MaxBatchCommands, end); i++ {
				_, _ = c.PutObject(ctx, fillPut(i, p.Time, groups))
			}
		}) {
			b, err := catalog.EncodeCommand(txn.Clocked(cmd, fillDate(p.Time)))
			if err != nil {
				return err
			}
			p.Commands = append(p.Commands, b.Command)
		}
		select {
		case batches <- txn.EncodeBatch(p):
		case <-ctx.Done():
		}
	}
	return nil
}

func (f *filler) gigabytes() float64 { return float64(f.db.Metrics().DiskSpaceUsage()) / 1e9 }

// fill adds objects until there are enough, the disk limit is reached or ctx ends. In every case it then adds one
// day's objects without applyStaged, so that they have deduplication rows.
func (f *filler) fill(ctx context.Context) {
	first, began, cpu := f.objects, time.Now(), cpuTime()
	lastDay := min(objectsPerDay, *fillObjects/2)
	f.put(ctx, *fillObjects-lastDay, f.applyStaged)
	f.put(f.t.Context(), min(*fillObjects, f.objects+lastDay), func(batches <-chan []byte, applied func(int)) {
		for batch := range batches {
			applied(f.apply(f.machine, batch))
		}
	})
	if err := f.db.Flush(); err != nil {
		f.t.Fatal(err)
	}
	if added := f.objects - first; added > 0 {
		f.t.Logf("added %d objects in %s, at %.1f CPU-µs each", added, time.Since(began).Round(time.Millisecond),
			float64((cpuTime()-cpu).Microseconds())/float64(added))
	}
}

// put creates the objects up to number end by passing their log entries to apply, and prints the progress.
func (f *filler) put(ctx context.Context, end int, apply func(batches <-chan []byte, applied func(objects int))) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	batches, prepared := make(chan []byte, stageBatches), make(chan error, 1)
	first, groups := f.objects, f.machine.Topology(scaleCluster).Groups
	go func() { prepared <- preparePuts(ctx, first, end, groups, batches) }()
	last, lastAt := first, time.Now()
	apply(batches, func(objects int) {
		if f.objects += objects; f.objects/1_000_000 == last/1_000_000 {
			return
		}
		f.t.Logf("%s %4d million objects %7.0f/s %6.2f GB", time.Now().Format(time.TimeOnly), f.objects/1_000_000,
			float64(f.objects-last)/time.Since(lastAt).Seconds(), f.gigabytes())
		if last, lastAt = f.objects, time.Now(); f.gigabytes() >= *fillGB {
			stop(errors.New("the disk limit is reached"))
		}
	})
	if err := <-prepared; err != nil {
		f.t.Fatal(err)
	}
	if f.objects < end {
		f.t.Logf("stopped early: %v", context.Cause(ctx))
	}
}

const (
	stageBatches = 16

	// Key prefixes of the kinds of rows; see internal/catalog/txn/DESIGN.md.
	objectRows   = "jopy"
	expiringRows = "dx"
)

// applyStaged applies the entries several times faster than the large database could. There, each PUT would search
// for rows that never exist, because no key repeats.
//
// It applies a few entries at a time to an in-memory database (a stage) that has all rows except those of objects,
// and copies the result to the large database. It omits the deduplication rows, which would expire before the fill
// ends.
func (f *filler) applyStaged(batches <-chan []byte, applied func(int)) {
	var copier errgroup.Group
	copier.SetLimit(1) // copy the stages in order, while the next stage is applied
	stage := f.newStage(f.db)
	for batch := range batches {
		group := [][]byte{batch}
		for batch := range batches {
			if group = append(group, batch); len(group) == stageBatches {
				break
			}
		}
		applied(f.apply(f.openMachine(stage), group...))
		full := stage
		stage = f.newStage(full)
		copier.Go(func() error { return errors.Join(copyRows(f.db, full, expiringRows), full.Close()) })
	}
	if err := errors.Join(copier.Wait(), stage.Close()); err != nil {
		f.t.Fatal(err)
	}
	f.machine = f.openMachine(f.db)
}

func (f *filler) newStage(from *pebble.DB) *pebble.DB {
	opts := snapshot.Options(vfs.NewMem())
	opts.MemTableSize = 64 << 20 // so that nothing is flushed
	db, err := pebble.Open("", opts)
	if err == nil {
		err = copyRows(db, from, objectRows+expiringRows)
	}
	if err != nil {
		f.t.Fatal(err)
	}
	return db
}

// copyRows copies all rows except those whose key begins with one of the bytes in except.
func copyRows(to, from *pebble.DB, except string) error {
	it, err := from.NewIter(nil)
	if err != nil {
		return err
	}
	batch := to.NewBatch()
	for ok := it.First(); ok && err == nil; {
		if kind := it.Key()[0]; strings.IndexByte(except, kind) >= 0 {
			ok = it.SeekGE([]byte{kind + 1})
			continue
		}
		err = batch.Set(it.Key(), it.Value(), nil)
		ok = it.Next()
	}
	if err := errors.Join(err, it.Close()); err != nil {
		return err
	}
	return errors.Join(batch.Commit(pebble.NoSync), batch.Close())
}

// export creates the registry of a single voter in dir. It uses hard links to the filled database, which is not
// modified.
func (f *filler) export(dir string) {
	cfg := Config{Dir: dir}.withDefaults()
	rows := cfg.rows(vfs.Default, func(err error) { f.t.Error(err) })
	if err := f.db.Checkpoint(filepath.Join(rows.Dir, "state-00000001")); err != nil {
		f.t.Fatal(err)
	}
	s, err := snapshot.OpenState(rows)
	if err != nil {
		f.t.Fatal(err)
	}
	store, err := snapshot.OpenStore(cfg.snapshots())
	if err == nil {
		err = store.Make(f.t.Context(), s, f.machine.Position().Index, 1, scaleServers())
	}
	if err := errors.Join(err, s.Close()); err != nil {
		f.t.Fatal(err)
	}
}
