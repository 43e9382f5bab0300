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

// Store keeps Raft's snapshots. When one is taken is the registry's matter: see
// SnapshotEntries in its Config.
//
//	snapshot-00000000000004d2-0000000a/   its log index, its number
//	  manifest    what the snapshot is of, and the sum of each file
//	  rows/       a Pebble database; its tables are links to the live ones
//	partial-0000000b/   one that is being made or removed
//
// A snapshot is made in a partial directory, synced, and gets its name by a
// rename. What a crash leaves of one is swept at the next open. The two newest
// good ones are kept, and the log from the older of them on, as long as Config
// leaves more entries behind a snapshot than it takes to make one.
type Store struct {
	cfg StoreConfig

	// replace says that a damaged snapshot waits for a fresh one.
	replace chan struct{}

	mu     sync.Mutex
	number uint64            // the last one given to a snapshot
	stored []*storedSnapshot // newest first
}

var _ raft.SnapshotStore = (*Store)(nil)

// StoreConfig says where the snapshots are. Every field is required.
type StoreConfig struct {
	FS  vfs.FS
	Dir string
	Log *slog.Logger

	// Stalled is called when another node that sends its snapshot says nothing for
	// Patience. While it does not go on, this node cannot vote.
	Patience time.Duration
	Stalled  func()
}

// storedSnapshot is one directory. What it is of never changes.
type storedSnapshot struct {
	index    uint64
	number   uint64
	manifest manifest // zero if it is damaged

	// Guarded by Store.mu.
	damaged bool
	readers int
	dropped bool // to be removed with the last reader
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

// OpenStore finds the snapshots that there are, and sweeps what a crash left of others.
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

// load takes one entry of the directory into account.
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

// readFile reads a small file. One that is missing or larger than limit is
// damaged.
func readFile(fs vfs.FS, path string, limit int64) (b []byte, err error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", disk.ErrDamaged, err)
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
		return nil, err // and not a sink that is none
	}
	sink.patience = time.AfterFunc(s.cfg.Patience, s.cfg.Stalled)
	return sink, nil
}

// Make makes a snapshot of the rows as they are, whose last entry has that index and term
// and at which the servers are these. Raft makes its own by Create.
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

// commit makes a complete snapshot count, and drops those it makes superfluous.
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

// prune drops all but the newest good snapshots, and returns those that nobody
// reads. The caller holds the mutex.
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

// remove deletes directories, each under a name that does not count. A failure
// leaves garbage for the next open to sweep.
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

// List implements raft.SnapshotStore. Damaged snapshots are not in the list.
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

// Open implements raft.SnapshotStore. The reader is a *Reader.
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

// release ends the use of a snapshot by one reader.
func (s *Store) release(o *storedSnapshot) {
	s.mu.Lock()
	o.readers--
	last := o.dropped && o.readers == 0
	s.mu.Unlock()
	if last {
		s.remove([]*storedSnapshot{o})
	}
}

// markDamaged takes a snapshot out of the list for good and asks for a fresh
// one. Its directory stays until there is one.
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

// forget removes a snapshot that must not be started from.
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

// Damaged receives when a damaged snapshot waits for a fresh one.
func (s *Store) Damaged() <-chan struct{} { return s.replace }

// Dismiss takes a snapshot out of the list because of err.
func (s *Store) Dismiss(id string, err error) {
	s.mu.Lock()
	at := slices.IndexFunc(s.stored, func(o *storedSnapshot) bool { return o.id() == id })
	s.mu.Unlock()
	if at >= 0 {
		s.markDamaged(s.stored[at], fmt.Errorf("snapshot %s: %w", id, err))
	}
}

// KnowTables gives rows that were just opened the sums of the tables they share
// with a snapshot, so that the next checkpoint need not read them all.
func (s *Store) KnowTables(id string, rows *State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.IndexFunc(s.stored, func(o *storedSnapshot) bool { return o.id() == id })
	if m, g := &s.stored[at].manifest, rows.current; g.sums == nil && m.rows == g.number {
		g.sums = m.tables()
	}
}

// Claim is the largest index of any snapshot, damaged ones included.
func (s *Store) Claim() (index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.stored {
		index = max(index, o.index)
	}
	return index
}

// Size returns how many snapshots there are and how large they are.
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
