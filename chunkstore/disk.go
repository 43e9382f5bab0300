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

// A store is the directory of one drive. Its chunks are appended to files called segments. Deleting a chunk
// appends a marker, called a tombstone, to a separate file, and punches a hole in the segment. Compaction copies
// the remaining chunks out of mostly empty segments, so that those files can be deleted. After a failed sync or a
// similar I/O failure, a store fences itself: it refuses writes, but still serves reads.

// Names of the files in a store's directory. They are part of the on-disk format, which doc.go describes.
const (
	lockName       = "lock"
	identityName   = "store"
	fencedName     = "fenced"
	tombstonesName = "tombstones"
	segmentsName   = "segments"
	probeName      = "probe" + tempSuffix
)

// Default and limits of DiskConfig.SegmentBytes. minSegmentBytes must be at least maxRecordUnits × unitSize, so
// that the longest record (the structure that ends a chunk) fits into one segment.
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

// DiskConfig says how to open a Disk. Fields are optional unless they are marked as required. The zero value of an
// optional field selects its default.
type DiskConfig struct {
	// FS is the file system that holds the store. Default: vfs.OS.
	FS vfs.FS

	// Dir is the store's directory. It is created if it does not exist. Required.
	Dir string

	// ID is the ID of the store that is expected in Dir. OpenDisk returns ErrWrongStore if Dir holds another
	// store. It also returns ErrWrongStore if Dir holds no store, unless Make is set.
	//
	// If ID is zero, OpenDisk accepts any store that belongs to Cluster, and creates a store with a new ID if Dir
	// is empty.
	ID layout.DriveID

	// Make tells OpenDisk to create a store with the given ID if Dir is empty.
	Make bool

	// Cluster is the cluster that the store belongs to. OpenDisk returns ErrWrongStore for a store of another
	// cluster. Required.
	Cluster layout.ClusterID

	// ReserveBytes is how much of the file system's free space is not used for new chunks. Default 0.
	ReserveBytes int64

	// SegmentBytes is the maximum length of the data in a segment. Default 256 MiB.
	SegmentBytes int64

	// OpenSegments is how many segments are kept open for reading. Default 1024.
	OpenSegments int

	// Budget, if set, lends memory to writers for two purposes:
	//
	//   - On a slow drive, each of several concurrent writers buffers up to 8 MiB before it writes. Without a
	//     Budget they write in smaller steps, so their chunks are interleaved on the drive and take more seeks to
	//     read.
	//   - A writer whose data arrives slowly must borrow the memory for its buffer, or else write the buffer out
	//     early. Without a Budget every such writer keeps its buffer, so their total memory is unlimited.
	Budget Budget

	// Type says whether to treat the drive as fast (SSD) or slow (HDD). To avoid seeks on a slow drive, the store
	// makes its writes longer, issues them one at a time, and reads ahead. Default: DriveAuto, which decides by
	// measuring how long syncs take.
	Type DriveType

	// OnFence, if set, is called once, with the reason, when the store fences itself after an I/O failure. It must
	// not block. It is not called for a store that was already fenced when it was opened.
	OnFence func(error)
	// OnDamage, if set, is called with each chunk that compaction finds damaged. It must not block.
	OnDamage func(layout.ChunkID)

	// Observe, if set, is called with the duration of each read of blocks and each sync of new chunks. Its first
	// argument is "read" or "sync". It must not block.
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

// Disk is a Store in a directory of a file system. It appends chunks to segments, and keeps an index of the chunks
// in memory. DESIGN.md explains the design.
type Disk struct {
	cfg      DiskConfig
	fs       vfs.FS
	access   *vfs.Revocable // the same object as fs; Detach revokes it
	log      *slog.Logger
	id       layout.DriveID
	lock     io.Closer
	can      capabilities
	medium   medium
	spills   chan struct{} // semaphore that limits how many writers write out a partly filled buffer at once; see spill.go
	borrowed atomic.Int64  // bytes that writers whose data arrives slowly have borrowed from cfg.Budget

	segmentUnits uint32        // maximum length of a segment's data, in 4 KiB units
	sequence     atomic.Uint64 // the latest sequence number; a chunk gets a new one whenever it is written, moved or replaced
	fence        fence
	free         spaceCache
	unread       atomic.Pointer[unreadState] // nil if all files could be read when the store was opened

	// streams of appends, each to its own segment: `short` for chunks of up to 512 KiB, and `long` for larger ones
	short, long      lane
	tombstoneFile    tombstoneFile
	pruneChecked     atomic.Bool          // pruneTombstones has looked for obsolete tombstones since a segment was last deleted
	tombstoneBatches batcher[[]tombstone] // lets concurrent deletes share one sync; tombstoneBatches.running guards tombstoneFile
	files            openFiles
	ahead            readAhead
	reads            queueDepth
	taskQueue        taskQueue
	moves            lane // where compaction appends the chunks that it moves
	compactor        compactor
	totalUnits       atomic.Int64 // total length of the data in all segments, including deleted chunks, in 4 KiB units
	saver            indexSaver
	closing          context.Context // cancelled when the store closes
	stop             context.CancelFunc

	mu                 sync.RWMutex // guards the fields below
	index              index
	segments           map[uint32]*segment
	unusable           map[uint32]bool // segments that are too damaged to use; their files are left untouched
	removing           map[uint32]bool // segments that were removed from the `segments` map, but whose files may still exist
	lastSegment        uint32
	liveUnits          int64
	claimed            map[layout.ChunkID]bool        // chunks that a goroutine has locked in order to commit, move or delete them
	unclaimed          *sync.Cond                     // broadcast when an ID is removed from claimed
	deferredTombstones map[layout.ChunkID][]tombstone // tombstones that could not be written and must be retried; see deferTombstones
	unpunched          []*segment                     // segments in which holes have yet to be punched for deleted chunks, oldest first
}

// OpenDisk opens the store in cfg.Dir, or creates one if the directory is empty. Only one process at a time can
// have a store open; others get vfs.ErrLocked. A store that is fenced or on a read-only file system opens, but
// serves only reads.
func OpenDisk(cfg DiskConfig) (*Disk, error) { return lockAndRecover(cfg, (*Disk).loadFence) }

// lockAndRecover opens a store. It calls prepare once it holds the lock, and before it reads any segment.
func lockAndRecover(cfg DiskConfig, prepare func(*Disk) error) (_ *Disk, err error) {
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
	d.tombstoneFile = tombstoneFile{fs: d.fs, dir: cfg.Dir}
	if err := prepare(d); err != nil {
		return nil, err
	}
	return d, d.recover()
}

func newDisk(cfg DiskConfig) *Disk {
	d := &Disk{
		cfg: cfg, segmentUnits: uint32(cfg.SegmentBytes / unitSize),
		segments: map[uint32]*segment{}, unusable: map[uint32]bool{}, claimed: map[layout.ChunkID]bool{},
		deferredTombstones: map[layout.ChunkID][]tombstone{},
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
	d.tombstoneBatches.do = func(b *batch[[]tombstone]) error { return d.writeTombstones(slices.Concat(b.close()...)) }
	return d
}

func (d *Disk) segmentsDir() string { return path.Join(d.cfg.Dir, segmentsName) }

// writable returns nil if the store accepts writes, and otherwise the reason why it does not. It is called for
// every block, so it must be cheap.
func (d *Disk) writable() error { return d.fence.Err() }

// syncDir syncs a directory of the store, and fences the store if that fails. There are two exceptions: the
// directory does not exist, or no file descriptor is available. No sync was attempted in those cases, so syncDir
// returns ErrUnavailable without fencing the store.
//
// If the store is already fenced, syncDir fails without trying, because after a failed sync a later one can
// succeed although data was lost.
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

// ID returns the ID of the store.
func (d *Disk) ID() layout.DriveID { return d.id }

// Fenced returns nil if the store accepts writes. Otherwise the store is fenced: it refuses writes,
// usually because a sync has failed, and Fenced returns the reason.
func (d *Disk) Fenced() error { return d.fence.Err() }

// ErrMissing reports that a store's files are no longer in its directory, because the drive was unmounted or the
// files were removed.
var ErrMissing = errors.New("is missing (is its drive mounted?)")

// Missing returns ErrMissing if the store's identity file, which holds its ID, no longer exists. Otherwise it
// returns nil.
func (d *Disk) Missing() error {
	if _, err := d.fs.Stat(path.Join(d.cfg.Dir, identityName)); errors.Is(err, fs.ErrNotExist) {
		return ErrMissing
	}
	return nil
}

// observe calls cfg.Observe for an operation that has just ended, given its start time. It also tells compaction
// about reads, so that compaction can pause while clients use the drive.
func (d *Disk) observe(do string, began time.Time) {
	if do == "read" {
		d.compactor.noteRead()
	}
	if d.cfg.Observe != nil {
		d.cfg.Observe(do, time.Since(began))
	}
}

// TakeActivity describes the store's I/O since the previous call. It does not block, even if the drive hangs.
func (d *Disk) TakeActivity() vfs.Activity { return d.access.TakeActivity() }

// Usage describes how much a store holds.
type Usage struct {
	Chunks    int
	LiveBytes int64 // space that committed chunks occupy on the drive
	Segments  int
}

// Usage returns the store's current usage. It does no I/O.
func (d *Disk) Usage() Usage {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return Usage{Chunks: d.index.count, LiveBytes: d.liveUnits * unitSize, Segments: len(d.segments)}
}

// Close writes a footer to each segment that was still growing, and then releases the lock on the directory. A
// footer lists the segment's chunks, which speeds up the next OpenDisk. Close may be called more than once. The
// caller must first close all Readers and stop using all Writers, except that Writer.Abort may still be called.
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
	d.taskQueue.close()
	var errs []error
	d.mu.Lock()
	for _, s := range d.segments {
		errs = append(errs, s.close())
	}
	d.mu.Unlock()
	errs = append(errs, d.tombstoneFile.close(), d.lock.Close())
	d.lock = nil
	return errors.Join(errs...)
}
