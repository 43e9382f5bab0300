package chunkstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Names in the directory of a store. Part of the on-disk format.
const (
	lockName       = "lock"
	identityName   = "store"
	fencedName     = "fenced"
	tombstonesName = "tombstones"
	segmentsName   = "segments"
	probeName      = "probe" + tempSuffix
)

// Lengths of segments, in bytes. The longest record must fit into the shortest.
const (
	defaultSegmentBytes = 256 << 20
	minSegmentBytes     = 1 << 20
	maxSegmentBytes     = 16 << 30
)

// Errors of OpenDisk.
var (
	// ErrWrongStore reports a directory that belongs to another store, or to a
	// store of another cluster.
	ErrWrongStore = errors.New("the directory holds a different drive")
	// ErrBadStore reports a directory whose identity file is damaged, or
	// missing although the directory is not empty.
	ErrBadStore = errors.New("cannot identify the drive")
)

// DiskConfig says how to open a Disk. The zero value of every optional field is
// a working default; required fields are marked.
type DiskConfig struct {
	// FS holds the store. Default: vfs.OS.
	FS vfs.FS

	// Dir is the store's own directory; made if absent. Required.
	Dir string

	// ID is the store expected in Dir; any other, or none, is ErrWrongStore (see Make).
	// Zero takes the one that is there, and makes a fresh one if Dir is empty.
	ID layout.StoreID

	// Make makes the store ID if Dir is empty.
	Make bool

	// Cluster is the cluster the store belongs to; a store of another is
	// ErrWrongStore. Required.
	Cluster layout.ClusterID

	// ReserveBytes of the file system's free space stay unused. Default 0.
	ReserveBytes int64

	// SegmentBytes is the length at which a segment is full. Default 256 MiB.
	SegmentBytes int64

	// OpenSegments is how many segments are kept open for reading. Default 1024.
	OpenSegments int

	// Budget, if set, lends the memory in which concurrent writers to a slow drive collect up to
	// 8 MiB each. Without it, their chunks are interleaved and take more seeks to read. It also lends the
	// buffers of slow writers, which are otherwise unlimited.
	Budget Budget

	// Type says how to access the drive. Default: DriveAuto.
	Type DriveType

	// OnFence, if set, is called once, with the reason, when the store fences
	// itself; it must not block. It is not called for a store that was already
	// fenced when it was opened.
	OnFence func(error)
	// OnDamage, if set, is called with each chunk that compaction finds damaged. It must not block.
	OnDamage func(layout.ChunkID)

	// Observe, if set, hears how long the drive took for each "read" of blocks and each
	// "sync" of new chunks; it must not block.
	Observe func(do string, took time.Duration)

	// Logger receives all logs of the store. Default: discard.
	Logger *slog.Logger
}

func (c DiskConfig) withDefaults() DiskConfig {
	if c.FS == nil {
		c.FS = vfs.OS{}
	}
	if c.SegmentBytes == 0 {
		c.SegmentBytes = defaultSegmentBytes
	}
	if c.OpenSegments <= 0 {
		c.OpenSegments = maxOpenFiles
	}
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c
}

func (c DiskConfig) validate() error {
	var errs []error
	if c.Dir == "" {
		errs = append(errs, errors.New("field Dir is required"))
	}
	if c.Make && c.ID.IsZero() {
		errs = append(errs, errors.New("field Make wants an ID"))
	}
	if c.Cluster.IsZero() {
		errs = append(errs, errors.New("field Cluster is required"))
	}
	if !c.Type.Valid() {
		errs = append(errs, fmt.Errorf("unknown drive type %q", c.Type))
	}
	if c.ReserveBytes < 0 {
		errs = append(errs, fmt.Errorf("ReserveBytes %d is negative", c.ReserveBytes))
	}
	if c.SegmentBytes < minSegmentBytes || c.SegmentBytes > maxSegmentBytes {
		errs = append(errs, fmt.Errorf("SegmentBytes %d; at least %d and at most %d make sense", c.SegmentBytes, minSegmentBytes, maxSegmentBytes))
	}
	return errors.Join(errs...)
}

// Disk is a Store in a directory of a file system: chunks in segments, an index
// of them in memory.
type Disk struct {
	cfg      DiskConfig
	fs       vfs.FS
	access   *vfs.Revocable // is fs; see Detach
	log      *slog.Logger
	id       layout.StoreID
	lock     io.Closer
	can      abilities
	medium   medium
	spills   chan struct{} // has a value for each writer that is spilling
	borrowed atomic.Int64  // by slow writers

	segmentUnits uint32 // where a lane begins another segment
	sequence     atomic.Uint64
	fence        fence
	free         freeRoom

	short, long lane // of chunks that are one record, and of others
	graves      graveyard
	tidied      atomic.Bool          // no segment was removed since tidyGraves last counted
	bury        batcher[[]tombstone] // its batches own graves
	files       openFiles
	ahead       readAhead
	keeper      keeper
	moves       lane // of chunks that compaction moves
	compactor   compactor
	totalUnits  atomic.Int64 // of all segments, without their headers and footers
	saver       indexSaver
	closing     context.Context // ends when the store closes
	stop        context.CancelFunc

	mu          sync.RWMutex
	index       index
	segments    map[uint32]*segment
	strange     map[uint32]bool // segments that are damaged and left alone
	removing    map[uint32]bool // segments that were dropped, but whose files may still exist
	lastSegment uint32
	liveUnits   int64
	claimed     map[layout.ChunkID]bool // being committed, moved or deleted
	unclaimed   *sync.Cond              // something was taken out of claimed
	ghosts      map[layout.ChunkID][]tombstone
	unpunched   []*segment // with dead records that wait for their holes, oldest first
}

// OpenDisk opens the store in cfg.Dir, or makes one if the directory is empty.
// One process at a time can have a store open; others get vfs.ErrLocked. A
// fenced store, or one on a read-only file system, opens for reading.
func OpenDisk(cfg DiskConfig) (_ *Disk, err error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("store config: %w", err)
	}
	d := newDisk(cfg)
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("open drive %s: %w", cfg.Dir, err), d.Close())
		}
	}()
	if err := vfs.MkdirAll(d.fs, cfg.Dir); err != nil {
		return nil, err
	}
	if d.lock, err = d.fs.Lock(path.Join(cfg.Dir, lockName)); err != nil {
		return nil, err
	}
	id, err := loadIdentity(cfg)
	if err != nil {
		return nil, err
	}
	d.id = id.store
	d.log = cfg.Logger.With("store", d.id)
	d.graves = graveyard{fs: d.fs, dir: cfg.Dir}
	if err := d.loadFence(); err != nil {
		return nil, err
	}
	return d, d.recover()
}

func newDisk(cfg DiskConfig) *Disk {
	d := &Disk{
		cfg: cfg, segmentUnits: uint32(cfg.SegmentBytes / unitSize),
		segments: map[uint32]*segment{}, strange: map[uint32]bool{}, claimed: map[layout.ChunkID]bool{},
		ghosts: map[layout.ChunkID][]tombstone{},
	}
	d.access = vfs.NewRevocable(cfg.FS)
	d.fs, d.unclaimed = d.access, sync.NewCond(&d.mu)
	d.removing, d.moves.disk, d.compactor.running = map[uint32]bool{}, d, make(chan struct{}, 1)
	d.ahead.turn, d.spills = make(chan struct{}, 1), make(chan struct{}, maxSpills)
	d.files.limit = int64(cfg.OpenSegments)
	d.closing, d.stop = context.WithCancel(context.Background())
	for _, l := range []*lane{&d.short, &d.long} {
		l.disk, l.commits.do = d, l.commit
	}
	d.bury.do = func(b *batch[[]tombstone]) error { return d.writeTombstones(slices.Concat(b.close()...)) }
	return d
}

func (d *Disk) segmentsDir() string { return path.Join(d.cfg.Dir, segmentsName) }

// writable returns nil, or why the store takes nothing. It is asked for every
// block.
func (d *Disk) writable() error { return d.fence.Err() }

// syncDir is the only way to sync a directory of the store. Once the store is
// fenced it does not even try: a sync after a failed one proves nothing. A
// directory that could not be opened was not synced at all, which is no reason
// to fence.
func (d *Disk) syncDir(dir string) error {
	if err := d.Fenced(); err != nil {
		return err
	}
	err := d.fs.SyncDir(dir)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return d.raiseFence(err)
}

// ID names the store.
func (d *Disk) ID() layout.StoreID { return d.id }

// Fenced returns nil, or why the store takes no more writes.
func (d *Disk) Fenced() error { return d.fence.Err() }

// ErrMissing reports a store whose files are not in its directory any more: its drive
// was unmounted, or somebody took them away.
var ErrMissing = errors.New("is missing (is its drive mounted?)")

// Missing returns nil, or ErrMissing.
func (d *Disk) Missing() error {
	if _, err := d.fs.Stat(path.Join(d.cfg.Dir, identityName)); errors.Is(err, fs.ErrNotExist) {
		return ErrMissing
	}
	return nil
}

// observe reports something that began then and ends now.
func (d *Disk) observe(do string, began time.Time) {
	if do == "read" {
		d.compactor.noteRead()
	}
	if d.cfg.Observe != nil {
		d.cfg.Observe(do, time.Since(began))
	}
}

// Usage tells what a store holds.
type Usage struct {
	Chunks    int
	LiveBytes int64 // what committed chunks take on the drive
	Segments  int
}

// Usage tells what the store holds. It costs nothing.
func (d *Disk) Usage() Usage {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return Usage{Chunks: d.index.count, LiveBytes: d.liveUnits * unitSize, Segments: len(d.segments)}
}

// Close seals what was being written and releases the directory. It may be
// called twice. Readers must have ended, and Writers too, but for their Abort.
func (d *Disk) Close() error {
	d.stop()
	if d.lock == nil {
		return nil
	}
	d.saver.close()
	d.stopCompaction()
	d.moves.close()
	d.short.close()
	d.long.close()
	d.keeper.close()
	var errs []error
	d.mu.Lock()
	for _, s := range d.segments {
		errs = append(errs, s.close())
	}
	d.mu.Unlock()
	errs = append(errs, d.graves.close(), d.lock.Close())
	d.lock = nil
	return errors.Join(errs...)
}
