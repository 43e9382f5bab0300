package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// Store implements raft.SnapshotStore. It keeps each snapshot in its own directory:
//
//	snapshot-00000000000004d2-0000000a/   named by log index and sequence number
//	  manifest          the Raft metadata, and the checksum of each file
//	  rows/             a Pebble database; its SSTables are hard links to those of the live database
//	partial-0000000b/   a snapshot that is being created or removed
//
// A snapshot is built in a partial directory, synced, and then renamed. OpenStore removes any partial directories
// that a crash has left.
//
// The Store keeps the two newest undamaged snapshots, so that the server can start from the older one if the newer
// one is damaged. That works only if the Raft log still has all entries after the older snapshot. It normally
// does: by default, the number of entries that the log retains when a snapshot is taken
// (metadata.Config.TrailingEntries) is larger than the number of entries between two snapshots
// (metadata.Config.SnapshotEntries).
type Store struct {
	cfg StoreConfig

	// replace is signaled when a snapshot is found to be damaged and a new snapshot is needed.
	replace chan struct{}

	mu     sync.Mutex
	number uint64            // the most recently assigned sequence number
	stored []*storedSnapshot // sorted newest first
}

var _ raft.SnapshotStore = (*Store)(nil)

// StoreConfig configures a Store. Every field is required.
type StoreConfig struct {
	FS  vfs.FS
	Dir string
	Log *slog.Logger

	// StallTimeout is how long the Store waits for more data while it receives a snapshot from another node. After
	// that time, it calls Stalled, which should abort the transfer. A stalled transfer blocks Raft's main loop, so
	// this node cannot vote until the transfer ends.
	StallTimeout time.Duration
	Stalled      func()
}

// storedSnapshot describes the directory of one snapshot. Its index, number and manifest do not change once the
// snapshot is complete.
type storedSnapshot struct {
	index    uint64
	number   uint64
	manifest manifest // zero if the manifest file could not be parsed

	// Guarded by Store.mu.
	damaged bool
	readers int
	dropped bool // no longer in Store.stored; deleted when the last reader closes
}

const (
	snapshotPrefix = "snapshot-"
	partialPrefix  = "partial-"
	manifestName   = "manifest"
	rowsDir        = "rows"
	snapshotsKept  = 2
)

func (s *storedSnapshot) id() string {
	return fmt.Sprintf("%s%016x-%08x", snapshotPrefix, s.index, s.number)
}

// OpenStore loads the snapshots in cfg.Dir, and removes partial snapshots that a crash has left.
func OpenStore(cfg StoreConfig) (*Store, error) {
	s := &Store{cfg: cfg, replace: make(chan struct{}, 1)}
	if err := disk.MakeDir(cfg.FS, cfg.Dir); err != nil {
		return nil, err
	}
	names, err := cfg.FS.List(cfg.Dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := s.load(name); err != nil {
			return nil, fmt.Errorf("snapshot %s: %w", name, err)
		}
	}
	s.sort()
	return s, nil
}

// load handles one entry of the Store's directory. It adds a snapshot to s.stored, removes a partial snapshot, and
// ignores anything else.
func (s *Store) load(name string) error {
	if number, ok := numbered(name, partialPrefix); ok {
		s.number = max(s.number, number)
		return s.cfg.FS.RemoveAll(filepath.Join(s.cfg.Dir, name))
	}
	o, ok := parseSnapshotName(name)
	if !ok {
		return nil
	}
	s.number = max(s.number, o.number)
	b, err := readFile(s.cfg.FS, filepath.Join(s.cfg.Dir, name, manifestName), manifestHeader+manifestMax)
	if err == nil {
		o.manifest, err = parseManifest(b)
	}
	if err == nil && o.manifest.index != o.index {
		err = fmt.Errorf("%w: manifest of entry %d", disk.ErrDamaged, o.manifest.index)
	}
	if errors.Is(err, disk.ErrDamaged) {
		s.markDamaged(o, fmt.Errorf("snapshot %s: %w", name, err))
		err = nil
	}
	s.stored = append(s.stored, o)
	return err
}

func parseSnapshotName(name string) (*storedSnapshot, bool) {
	index, number, _ := strings.Cut(strings.TrimPrefix(name, snapshotPrefix), "-")
	o := &storedSnapshot{}
	var okIndex, okNumber bool
	o.index, okIndex = numbered(index, "")
	o.number, okNumber = numbered(number, "")
	return o, okIndex && okNumber && name == o.id()
}

func numbered(name, prefix string) (uint64, bool) {
	digits, ok := strings.CutPrefix(name, prefix)
	n, err := strconv.ParseUint(digits, 16, 64)
	return n, ok && err == nil
}

// readFile reads a small file. It reports disk.ErrDamaged if the file is missing or is larger than limit.
func readFile(fs vfs.FS, path string, limit int64) (b []byte, err error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, disk.ReadError("open", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if b, err = io.ReadAll(io.LimitReader(f, limit+1)); int64(len(b)) > limit {
		err = fmt.Errorf("%w: %s has more than %d bytes", disk.ErrDamaged, path, limit)
	}
	return b, err
}

func (s *Store) sort() {
	slices.SortFunc(s.stored, func(a, b *storedSnapshot) int {
		return cmp.Or(cmp.Compare(b.index, a.index), cmp.Compare(b.manifest.term, a.manifest.term), cmp.Compare(b.number, a.number))
	})
}

func (s *Store) path(o *storedSnapshot) string { return filepath.Join(s.cfg.Dir, o.id()) }
func (s *Store) rows(o *storedSnapshot) string { return filepath.Join(s.path(o), rowsDir) }
func (s *Store) partial(number uint64) string {
	return filepath.Join(s.cfg.Dir, fmt.Sprintf("%s%08x", partialPrefix, number))
}

// Create implements raft.SnapshotStore.
func (s *Store) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	if version != 1 {
		return nil, fmt.Errorf("snapshot version %d of Raft", version)
	}
	sink, err := s.create(newManifest(index, term, c, configurationIndex))
	if err != nil {
		return nil, err // do not return a nil *Sink in a non-nil interface
	}
	sink.stallTimer = time.AfterFunc(s.cfg.StallTimeout, s.cfg.Stalled)
	return sink, nil
}

// Make takes a snapshot of the current database of the given State. Use it to take a snapshot outside of Raft,
// which calls Create for its own snapshots. index and term identify the last entry that was applied to the
// database. `servers` is the Raft configuration at that entry.
func (s *Store) Make(ctx context.Context, rows *State, index, term uint64, servers raft.Configuration) error {
	sink, err := s.create(newManifest(index, term, servers, index))
	if err != nil {
		return err
	}
	if err := sink.Checkpoint(ctx, rows.current); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (s *Store) create(m manifest) (*Sink, error) {
	s.mu.Lock()
	s.number++
	snapshot := &storedSnapshot{index: m.index, number: s.number, manifest: m}
	s.mu.Unlock()
	if err := s.cfg.FS.MkdirAll(s.partial(snapshot.number), 0o700); err != nil {
		return nil, err
	}
	return &Sink{store: s, snapshot: snapshot}, nil
}

// commit writes the manifest of the complete snapshot o, and durably renames its directory to the final name. It
// then removes the snapshots that are no longer needed.
func (s *Store) commit(o *storedSnapshot) error {
	b, err := o.manifest.encode()
	if err != nil {
		return err
	}
	from := s.partial(o.number)
	if err := writeSynced(s.cfg.FS, filepath.Join(from, manifestName), b); err != nil {
		return err
	}
	if err := disk.SyncDir(s.cfg.FS, from); err != nil {
		return err
	}
	if err := s.cfg.FS.Rename(from, s.path(o)); err != nil {
		return err
	}
	if err := disk.SyncDir(s.cfg.FS, s.cfg.Dir); err != nil {
		return err
	}
	s.mu.Lock()
	s.stored = append(s.stored, o)
	s.sort()
	gone := s.prune()
	s.mu.Unlock()
	s.remove(gone)
	return nil
}

func writeSynced(fs vfs.FS, path string, b []byte) (err error) {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.Write(b); err != nil {
		return err
	}
	return f.Sync()
}

// prune keeps the newest undamaged snapshots in s.stored, up to snapshotsKept of them, and drops all other
// snapshots. It returns the dropped snapshots that have no readers, which the caller must remove. The caller must
// hold s.mu.
func (s *Store) prune() (unread []*storedSnapshot) {
	kept := 0
	s.stored = slices.DeleteFunc(s.stored, func(o *storedSnapshot) bool {
		if !o.damaged && kept < snapshotsKept {
			kept++
			return false
		}
		if o.dropped = true; o.readers == 0 {
			unread = append(unread, o)
		}
		return true
	})
	return unread
}

// remove deletes the directories of the given snapshots. It first renames each directory to a partial name, so
// that a crash cannot leave a half-deleted snapshot. Failures are only logged, because the next OpenStore removes
// partial directories.
func (s *Store) remove(gone []*storedSnapshot) {
	for _, o := range gone {
		err := s.cfg.FS.Rename(s.path(o), s.partial(o.number))
		if err == nil {
			err = s.cfg.FS.RemoveAll(s.partial(o.number))
		}
		if err != nil {
			s.cfg.Log.Warn("cannot remove a registry snapshot", "snapshot", o.id(), "err", err)
		}
	}
}

// List implements raft.SnapshotStore. It omits damaged snapshots.
func (s *Store) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []*raft.SnapshotMeta
	for _, o := range s.stored {
		if o.damaged {
			continue
		}
		meta, err := o.meta()
		if err != nil {
			return nil, err
		}
		list = append(list, meta)
	}
	return list, nil
}

func (s *storedSnapshot) meta() (*raft.SnapshotMeta, error) {
	m := &s.manifest
	size, err := m.streamSize()
	return &raft.SnapshotMeta{
		Version: 1, ID: s.id(), Index: m.index, Term: m.term, Size: size,
		Configuration: raft.DecodeConfiguration(m.configuration), ConfigurationIndex: m.configurationIndex,
	}, err
}

// Open implements raft.SnapshotStore. The returned io.ReadCloser is a *Reader.
func (s *Store) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.IndexFunc(s.stored, func(o *storedSnapshot) bool { return o.id() == id && !o.damaged })
	if at < 0 {
		return nil, nil, fmt.Errorf("no snapshot %s", id)
	}
	o := s.stored[at]
	meta, err := o.meta()
	if err != nil {
		return nil, nil, err
	}
	head, err := o.manifest.encode()
	if err != nil {
		return nil, nil, err
	}
	o.readers++
	return meta, &Reader{store: s, snapshot: o, pending: head}, nil
}

// release records that a reader of o has closed. If that was the last reader and o has been dropped from s.stored,
// release deletes the directory of o.
func (s *Store) release(o *storedSnapshot) {
	s.mu.Lock()
	o.readers--
	last := o.dropped && o.readers == 0
	s.mu.Unlock()
	if last {
		s.remove([]*storedSnapshot{o})
	}
}

// markDamaged excludes o from List and Open, and requests a new snapshot through s.replace. The directory of o is
// kept until a new snapshot has been committed.
func (s *Store) markDamaged(o *storedSnapshot, err error) {
	s.mu.Lock()
	known := o.damaged
	o.damaged = true
	s.mu.Unlock()
	if known {
		return
	}
	s.cfg.Log.Error("registry snapshot is damaged", "err", err)
	tick.Wake(s.replace)
}

// forget removes o from s.stored, so that the server cannot start from it. Its directory is deleted once it has no
// readers.
func (s *Store) forget(o *storedSnapshot) {
	s.mu.Lock()
	s.stored = slices.DeleteFunc(s.stored, func(other *storedSnapshot) bool { return other == o })
	o.dropped = true
	unread := o.readers == 0
	s.mu.Unlock()
	if unread {
		s.remove([]*storedSnapshot{o})
	}
}

// Damaged returns a channel that receives a value when a snapshot has been found to be damaged. The caller should
// then take a new snapshot.
func (s *Store) Damaged() <-chan struct{} { return s.replace }

// Dismiss marks the snapshot with the given ID as damaged, with err as the reason. It is for use at startup, and
// must not run concurrently with the creation or removal of snapshots.
func (s *Store) Dismiss(id string, err error) {
	s.mu.Lock()
	at := slices.IndexFunc(s.stored, func(o *storedSnapshot) bool { return o.id() == id })
	s.mu.Unlock()
	if at >= 0 {
		s.markDamaged(s.stored[at], fmt.Errorf("snapshot %s: %w", id, err))
	}
}

// ReuseChecksums saves work after a restart. If the snapshot with the given ID was taken from the database that
// the given State has just opened, the snapshot and the database still share many SSTables. ReuseChecksums then
// hands the snapshot's checksums of those files to the database, so that taking the next snapshot does not have to
// read the files again. The snapshot must exist.
func (s *Store) ReuseChecksums(id string, rows *State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.IndexFunc(s.stored, func(o *storedSnapshot) bool { return o.id() == id })
	if m, g := &s.stored[at].manifest, rows.current; g.sums == nil && m.rows == g.number {
		g.sums = m.tables()
	}
}

// HighestIndex returns the highest log index of any snapshot, including damaged snapshots.
func (s *Store) HighestIndex() (index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.stored {
		index = max(index, o.index)
	}
	return index
}

// Size returns the number of snapshots and the total size of their files.
func (s *Store) Size() (n int, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.stored {
		n++
		for _, f := range o.manifest.files {
			bytes += f.size
		}
	}
	return n, bytes
}
