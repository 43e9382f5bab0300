package nodebackup

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/vfs"
)

// Names in a backup directory.
const (
	markerName     = "partstore-backup"
	modeTestPrefix = markerName + ".test-"
	chunksName     = "chunks"
	partsName      = "parts"
	manifestSuffix = ".json"
	registrySuffix = ".registry"
	copySuffix     = ".copy"
	deltaSuffix    = ".delta"
	partialSuffix  = ".partial"
)

// The formats of a directory. It has the second from its first backup of a cluster on.
const (
	chunksFormat = 1
	partsFormat  = 2
)

const openSegments = 256

// Limits of the number of backups that a directory keeps.
const (
	DefaultKeep = 7
	MaxKeep     = 1000
)

type marker struct {
	Format int `json:"format"`
	Keep   int `json:"keep"`
}

// Dir is a directory with the backups of one cluster, which may be a single node.
type Dir struct {
	path   string
	marker marker
	chunks *chunkstore.Disk // nil until lockForWriting
	parts  *chunkstore.Disk // nil until lockForWriting
	shared *sharedStores    // nil until Lock

	writesParts  bool             // the parts are open for writing
	markerLost   bool             // it is damaged, so the number of backups to keep is not known
	markerUnread bool             // it is lost only because a read failed
	to           Destination      // zero except in Create
	watch        *watchdog        // nil except in Create
	checked      map[string]error // the results of checkFile

	registryReads atomic.Int64 // for tests of the cost

	corruptMu sync.Mutex
	corrupt   map[layout.ChunkID]bool // the stored chunks that check has found damaged
	record    *record                 // nil until loadRecord
	findings  int                     // the additions to corrupt since the last saveRecord

	failedRead atomic.Pointer[error] // of a chunk, since the last pass began
}

// Open returns an existing backup directory.
func Open(path string) (*Dir, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	d := &Dir{path: path, checked: map[string]error{}, corrupt: map[layout.ChunkID]bool{}}
	b, err := textfile.ReadBytes(d.file(markerName), textfile.MaxMiB)
	if isUnusable(err) && d.hasBackups() {
		d.markerUnread = !isDamage(err)
		b, err = nil, nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf(`%s is not a directory that "partctl backup create" wrote; check the path, and that its drive is mounted: %w`, path, err)
	}
	if err != nil {
		return nil, err
	}
	if json.Unmarshal(b, &d.marker) != nil || d.marker.Keep < 1 { // a damaged marker must not block a restore, or delete backups
		d.marker.Keep, d.markerLost = MaxKeep, true
	}
	if d.marker.Format > partsFormat {
		return nil, fmt.Errorf("%s has backup format %d, but this release reads format %d; use a newer partctl", path, d.marker.Format, partsFormat)
	}
	return d, nil
}

func (d *Dir) hasBackups() bool {
	numbers, _ := d.Numbers()
	parts, _ := d.hasParts()
	return len(numbers) > 0 && (parts || !chunkstore.LostSegments(vfs.OS{}, d.file(chunksName)))
}

// hasParts reports whether the directory has format 2, even if its marker is damaged.
func (d *Dir) hasParts() (bool, error) {
	if d.marker.Format == partsFormat {
		return true, nil
	}
	return vfs.Exists(d.file(partsName))
}

// Make is Open, but also accepts an empty directory, or a new one whose parent exists.
func Make(path string) (*Dir, error) {
	if d, err := Open(path); !errors.Is(err, fs.ErrNotExist) {
		return d, err
	}
	switch err := os.Mkdir(path, 0o700); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w; create its parent directory, or check that the backup drive is mounted", err)
	case err != nil && !errors.Is(err, fs.ErrExist):
		return nil, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if e.Name() != markerName+partialSuffix && !strings.HasPrefix(e.Name(), modeTestPrefix) && !vfs.IsSystemEntry(e.Name()) {
			return nil, fmt.Errorf("%s contains %q but no backup; use an empty or new directory", path, e.Name())
		}
	}
	if err := syncDir(filepath.Dir(filepath.Clean(path))); err != nil {
		return nil, err
	}
	if err := (&Dir{path: path}).writeMarker(marker{chunksFormat, DefaultKeep}); err != nil {
		return nil, err
	}
	return Open(path)
}

func (d *Dir) writeMarker(m marker) error {
	return writeFile(d.file(markerName), func(w io.Writer) error { return json.NewEncoder(w).Encode(m) })
}

func (d *Dir) openParts(open func(storeName string) (*chunkstore.Disk, error)) error {
	parts, err := open(partsName)
	if err != nil {
		return err
	}
	if d.parts != nil {
		err = d.parts.Close()
	}
	d.parts = parts
	return err
}

// driveOf returns the store to which a chunk is written.
func (d *Dir) driveOf(id layout.ChunkID) *chunkstore.Disk {
	if id.Index == wholePart {
		return d.parts
	}
	return d.chunks
}

// storeFor returns the store with the data of a backup.
func (d *Dir) storeFor(m *Manifest) *chunkstore.Disk {
	if m.OfCluster() {
		return d.parts
	}
	return d.chunks
}

func (d *Dir) openForReading(name string) (*chunkstore.Disk, error) {
	return chunkstore.OpenReadOnly(chunkstore.DiskConfig{Dir: d.file(name), Type: chunkstore.DriveHDD, OpenSegments: openSegments})
}

// lockForWriting opens the chunks and parts, repairs their stores' own files, and keeps other processes out until Close.
func (d *Dir) lockForWriting() error {
	err := d.useChunks(d.openForWriting(chunksName))
	if err == nil {
		d.writesParts, err = d.hasParts()
	}
	open := d.openForReading // an absent store is empty
	if d.writesParts {
		open = d.openForWriting
	}
	if err == nil {
		err = d.openParts(open)
	}
	if isFull(err) {
		err = fmt.Errorf("%s is too full to open for writing; free 1 MiB on its drive. Earlier backups can still be restored: %w", d.path, err)
	}
	return err
}

func (d *Dir) openForWriting(storeName string) (*chunkstore.Disk, error) {
	dir := d.file(storeName)
	drive, _ := chunkstore.LostIdentity(vfs.OS{}, dir)
	if segments, err := os.ReadDir(filepath.Join(dir, "segments")); err == nil && len(segments) == 0 {
		if _, _, err := chunkstore.Identify(vfs.OS{}, dir); err != nil {
			drive = layout.NewDriveID() // the node had no object data
		}
	}
	if !drive.IsZero() {
		file, err := chunkstore.RestoreIdentity(vfs.OS{}, dir, drive, layout.NewClusterID())
		if isFull(err) && os.Remove(file) == nil { // the damaged file has the space for the new one
			_, err = chunkstore.RestoreIdentity(vfs.OS{}, dir, drive, layout.NewClusterID())
		}
		if err != nil {
			return nil, fmt.Errorf("repair the identity file of %s: %w", dir, err)
		}
	}
	_, cluster, err := chunkstore.Identify(vfs.OS{}, dir)
	if errors.Is(err, fs.ErrNotExist) {
		cluster, err = layout.NewClusterID(), nil // the chunks may come from several restored clusters
	}
	if err != nil {
		return nil, err
	}
	cfg := chunkstore.DiskConfig{FS: d.storeFS(), Dir: dir, Cluster: cluster, ReserveBytes: d.reserve(), OpenSegments: openSegments}
	cfg.SegmentBytes = d.segmentBytes()
	if storeName == partsName {
		cfg.Budget = streamBudget{}
	}
	return chunkstore.OpenDisk(cfg)
}

func (d *Dir) useChunks(chunks *chunkstore.Disk, err error) error {
	if err == nil {
		d.chunks = chunks
	}
	return explainLock(d.path, err)
}

func explainLock(path string, err error) error {
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("another backup, verification or restore is using %s; wait until it ends", path)
	}
	return err
}

// Close releases the directory.
func (d *Dir) Close() error {
	if d.shared != nil {
		return d.shared.close()
	}
	if d.chunks == nil {
		return nil
	}
	var err error
	if d.parts != nil {
		err = d.parts.Close()
	}
	return errors.Join(err, d.chunks.Close())
}

func (d *Dir) file(name string) string { return filepath.Join(d.path, name) }

func (d *Dir) numbered(number int, suffix string) string {
	return d.file(strconv.Itoa(number) + suffix)
}

// Numbers returns the backups in the directory, oldest first. A backup exists while its manifest or the copy does.
// After Lock, it leaves out those that another machine has added since, because the open stores lack their data.
func (d *Dir) Numbers() ([]int, error) {
	numbers, err := d.numbersWith(manifestSuffix, manifestSuffix+copySuffix)
	return slices.DeleteFunc(numbers, func(n int) bool { return d.shared != nil && n > d.shared.newest }), err
}

func (d *Dir) numbersWith(suffixes ...string) (numbers []int, _ error) {
	entries, err := os.ReadDir(d.path)
	for _, e := range entries {
		for _, suffix := range suffixes {
			text, found := strings.CutSuffix(e.Name(), suffix)
			if n, _ := strconv.Atoi(text); found && n > 0 && strconv.Itoa(n) == text {
				numbers = append(numbers, n)
			}
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers), err
}

// checkExists returns fs.ErrNotExist if a backup has been deleted. It opens the files, because a network mount may
// answer a stat from its cache.
func (d *Dir) checkExists(number int) error {
	manifest := d.manifestFile(number)
	f, err := os.Open(manifest.path)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = os.Open(manifest.copyPath())
	}
	if err == nil {
		f.Close()
	}
	return err
}

// Manifest reads the description of a backup, or of the newest one for 0.
func (d *Dir) Manifest(number int) (*Manifest, error) {
	numbers, err := d.Numbers()
	switch {
	case err != nil:
		return nil, err
	case len(numbers) == 0:
		return nil, fmt.Errorf("%s has no complete backup", d.path)
	case number == 0:
		number = numbers[len(numbers)-1]
	case !slices.Contains(numbers, number):
		return nil, fmt.Errorf(`%s has no backup %d; "partctl backup list" shows its backups`, d.path, number)
	}
	d.watch.advance()
	f := d.manifestFile(number)
	m, err := readManifest(f.path, number)
	missing := errors.Is(err, fs.ErrNotExist)
	if missing || errors.Is(err, ErrDamaged) {
		if second, err := readManifest(f.copyPath(), number); missing || !isDamage(err) {
			return second, err
		}
	}
	return m, err
}

func readManifest(path string, number int) (*Manifest, error) {
	b, err := readManifestText(path)
	if errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if err != nil {
		return nil, err
	}
	m, err := decodeManifest(b, number)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return m, nil
}

// writeFile replaces a file atomically and durably. Only its owner can read it.
func writeFile(path string, write func(io.Writer) error) error {
	return vfs.ReplaceFileFunc(vfs.OS{}, path, path+partialSuffix, func(w io.Writer) error {
		out := bufio.NewWriterSize(w, 1<<20)
		if err := write(out); err != nil {
			return err
		}
		return out.Flush()
	})
}

func writeBytes(path string, b []byte) error {
	return writeFile(path, func(w io.Writer) error {
		_, err := w.Write(b)
		return err
	})
}

func syncDir(dir string) error { return vfs.OS{}.SyncDir(dir) }
