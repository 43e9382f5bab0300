package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

// This file opens the drives of a starting node. In the code, a drive is called a store.
//
// A node usually has one drive inside its data directory. The setting store_dirs lists a directory for each
// further drive. An operator can also add a drive to a running node without changing that setting; such a drive is
// called "added".
//
// Each drive has an identity file with its ID, so the node recognizes a drive that appears in a different
// directory. The node's own identity file, node.json, lists the drives that the node has created. A listed drive
// that is not found is missing. A drive that is not listed is left untouched, but see unlisteddrive.go.
//
// An empty directory may be the mount point of a missing drive, so the node creates a new drive in it only if no
// drive is missing. A drive that an operator has marked dead does not count as missing. It stays listed and is
// opened if it is present, because its chunks may still be needed, or the operator may put it back into service.

// KnownDrive is the entry in node.json for a drive that the node has created.
type KnownDrive struct {
	Drive layout.DriveID `json:"store"`
	Dir   string         `json:"dir"`            // the directory in which the drive was last found
	Dead  bool           `json:"dead,omitempty"` // the drive is marked dead, so another drive may take its place

	// Added is true if an operator added the drive to the running node. The node then searches Dir whether or not
	// the setting store_dirs lists it; see drivedirs.go.
	Added bool `json:"added,omitempty"`
	// Creating is true while an added drive is being created. The drive does not count as missing during that
	// time.
	Creating bool `json:"creating,omitempty"`
	// Replaces is the drive that this drive was added to replace, or zero.
	Replaces layout.DriveID `json:"replaces,omitzero"`
	// Mount is the mount point of the file system that holds Dir. It is empty if that is the root file system or
	// the file system of the data directory.
	Mount string `json:"mount,omitempty"`
}

// Remember records in id.Stores that the given drive belongs to the node, and whether the drive is marked dead. It
// reports whether id changed.
//
// Remember does nothing for the drive in the data directory, which is recorded in id.Store instead and has no Dead
// flag. So unlike other drives, that drive counts as missing when it is absent even if it is marked dead.
func (id *Identity) Remember(drive layout.DriveID, dead bool) bool {
	i := slices.IndexFunc(id.Drives, func(k KnownDrive) bool { return k.Drive == drive })
	if drive == id.Drive || i >= 0 && id.Drives[i].Dead == dead {
		return false
	}
	id.Drives = slices.Clone(id.Drives) // copies of the Identity may share the slice
	if i < 0 {
		i, id.Drives = len(id.Drives), append(id.Drives, KnownDrive{Drive: drive})
	}
	id.Drives[i].Dead = dead
	return true
}

// Reasons why the drive in a directory is not opened.
var (
	errForeign = errors.New("it belongs to another node")
	errTwice   = errors.New("check that it is not listed twice in store_dirs, or mounted twice")
)

// Drive is the result of looking for a drive. It describes either a directory that was searched, or a drive of the
// node that was not found in any directory.
type Drive struct {
	ID   layout.DriveID   // zero if no drive of the node is in Dir or is expected there
	Dir  string           // the directory that holds the drive, or that last held it
	Disk *chunkstore.Disk // nil if the drive is not open
	Err  error            // the reason why the drive is not open
}

// DrivesConfig describes which drives to open. DataDir, Identity, Change, OnFence and Logger are required.
type DrivesConfig struct {
	DataDir  string
	Dirs     []string // the directories of the drives outside the data directory
	Identity Identity // the node's identity, which must have a cluster
	// NoOwnDrive is true if the node is configured to keep no drive inside its data directory.
	NoOwnDrive bool
	// Change applies a function to the node's identity and durably saves the result.
	Change func(func(*Identity)) error
	// OnFence is called when a drive fences itself, that is, refuses all further writes because a sync failed. It
	// must not block.
	OnFence func(layout.DriveID, error)
	// OnDamage, if set, is called for each damaged chunk that a drive finds while it compacts its files. It must
	// not block.
	OnDamage func(layout.DriveID, layout.ChunkID)
	// Observer, if set, is called once for each drive. The drive reports the duration of its operations to the
	// function that Observer returns.
	Observer func(id layout.DriveID, dir string) func(do string, took time.Duration)
	// Budget, if set, limits the memory of the drives' buffers; see chunkstore.DiskConfig.Budget.
	Budget chunkstore.Budget
	// Type is passed to every drive as chunkstore.DiskConfig.Type.
	Type chunkstore.DriveType
	// FS is the file system that holds the chunks. The default is vfs.OS.
	FS     vfs.FS
	Logger *slog.Logger
}

// OpenDrives opens the drives of a node, and creates new drives in empty directories. A drive that cannot be
// opened does not affect the other drives, and is returned with a nil Disk. OpenDrives fails only if no drive
// opens, or if the data directory cannot be used. It also updates the backup copies of node.json and secrets.json
// (see filecopies.go).
func OpenDrives(cfg DrivesConfig) (drives []Drive, err error) {
	o := cfg.opener()
	defer func() {
		for _, s := range drives {
			if err != nil && s.Disk != nil {
				err = errors.Join(err, s.Disk.Close())
			}
		}
	}()
	if err := keepCopies(cfg.DataDir); err != nil { // the node can run without the copies, for example on a full drive
		cfg.Logger.Warn("cannot copy node.json and secrets.json; the next start tries again", "err", err)
	}
	if drives, err = o.directories(); err != nil {
		return nil, err
	}
	for i := range drives {
		o.identify(&drives[i])
	}
	if !cfg.NoOwnDrive && cfg.Identity.isNew() {
		if err := o.openFirst(&drives[0]); err != nil {
			return drives, err
		}
	}
	o.openFound(drives)
	missing := o.missing()
	for i := range drives {
		if errors.Is(drives[i].Err, fs.ErrNotExist) && !o.isAdded(drives[i].Dir) {
			if err := o.openEmpty(&drives[i], missing); err != nil {
				return drives, err
			}
		}
	}
	if err := o.remember(); err != nil {
		return drives, err
	}
	if !cfg.NoOwnDrive && cfg.Identity.lacksOwnDrive() {
		if err := o.takeOwn(drives[0]); err != nil {
			return drives, err
		}
	}
	for _, k := range missing {
		drives = addMissing(drives, k)
	}
	drives = o.explainAdded(drives)
	return drives, o.checkAnyOpen(drives)
}

// directories returns the directories to search for drives. It also applies a change of NoOwnDrive since the last
// start. If NoOwnDrive has become true, it records in node.json that the data directory has no drive any more. If
// NoOwnDrive has become false, it creates the directory for that drive.
func (o *opener) directories() (drives []Drive, err error) {
	for _, dir := range withAdded(o.Dirs, o.Identity.Drives) {
		drives = append(drives, Drive{Dir: filepath.Clean(dir)})
	}
	if o.NoOwnDrive {
		return drives, o.dropOwn()
	}
	if o.Identity.lacksOwnDrive() {
		err = o.prepareOwn()
	}
	return append([]Drive{{Dir: o.own}}, drives...), err
}

func (o *opener) checkAnyOpen(drives []Drive) error {
	var errs []error
	for _, s := range drives {
		mayBeAccepted := o.Identity.RestoreHold && errors.As(s.Err, &UnlistedError{})
		if s.Disk != nil || mayBeAccepted {
			return nil
		}
		errs = append(errs, fmt.Errorf("drive %s: %w", s.Dir, s.Err))
	}
	if o.Identity.lacksOwnDrive() && len(o.found) == 0 {
		errs = append(errs, fmt.Errorf("check store_dirs and mount the drives; if all are lost permanently, mount an empty one and run: %s --store-dirs %s --new-drive",
			repairCommand(o.DataDir), terminal.Word(cmp.Or(strings.Join(o.Dirs, ","), "DIR"))))
	}
	return errors.Join(errs...)
}

// opener holds the state of one call that opens drives, such as OpenDrives.
type opener struct {
	DrivesConfig
	own   string                    // the directory of the drive inside the data directory
	found map[layout.DriveID]string // the directory of each drive of the node that has been found so far
}

// identify determines which drive of the node is in s.Dir, and sets s.ID and s.Err. If the directory holds no
// drive at all, s.Err matches fs.ErrNotExist.
func (o *opener) identify(s *Drive) {
	id, cluster, err := chunkstore.Identify(vfs.OS{}, s.Dir)
	there, twice := o.found[id]
	switch {
	case err != nil:
		s.Err = o.explainIdentity(s.Dir, err)
		return
	case twice:
		s.Err = fmt.Errorf("drive %s is also in %s; %w", id, there, errTwice)
		return
	case !o.Identity.owns(id) && !(s.Dir == o.own && o.Identity.isNew()):
		s.Err = o.Identity.whyUnlisted(UsedDrive{id, cluster, s.Dir})
		return
	}
	o.found[id], s.ID, s.Err = s.Dir, id, nil
	if slices.Contains(o.Identity.Predecessors, cluster) { // the cluster got a new ID when it was restored, and the drive still has the old ID
		s.Err = chunkstore.Relabel(vfs.OS{}, s.Dir, cluster, o.Identity.Cluster)
	}
	if chunkstore.LostSegments(vfs.OS{}, s.Dir) {
		s.Err = o.advise(s.Dir, fmt.Errorf("%w: its segment directory is missing", chunkstore.ErrBadStore))
	}
}

// explainIdentity takes an error from reading the identity file of the drive in dir. If the function Repair can
// restore that file, explainIdentity adds the repair command to the error.
func (o *opener) explainIdentity(dir string, err error) error {
	if drive, _ := chunkstore.LostIdentity(vfs.OS{}, dir); !o.Identity.owns(drive) {
		return err
	}
	if errors.Is(err, fs.ErrNotExist) { // replace fs.ErrNotExist, which the caller would take to mean that the directory is empty
		err = fmt.Errorf("%w: the identity file is missing", chunkstore.ErrBadStore)
	}
	return o.advise(dir, err)
}

// advise appends to err the command that repairs the drive in dir.
func (o *opener) advise(dir string, err error) error {
	command := repairCommand(o.DataDir)
	if dir != o.own {
		command += " --store-dirs " + terminal.Word(dir)
	}
	return fmt.Errorf("%w; to repair it, stop the node and run: %s", err, command)
}

// owns reports whether the node created the given drive.
func (id Identity) owns(drive layout.DriveID) bool {
	return !drive.IsZero() && (drive == id.Drive || drive == id.NewDrive ||
		slices.ContainsFunc(id.Drives, func(k KnownDrive) bool { return k.Drive == drive }))
}

// missing returns the drives of the node that were not found, except drives that are marked dead or are still
// being created.
func (o *opener) missing() (missing []KnownDrive) {
	for _, k := range append([]KnownDrive{{Drive: o.Identity.Drive, Dir: o.own}}, o.Identity.Drives...) {
		if _, found := o.found[k.Drive]; !found && !k.Dead && !k.Creating && !k.Drive.IsZero() {
			missing = append(missing, k)
		}
	}
	return missing
}

// openFirst opens or creates the drive in the data directory of a new node. The drive already exists if an earlier
// first start was interrupted.
func (o *opener) openFirst(s *Drive) error {
	if s.ID.IsZero() {
		s.ID = layout.NewDriveID()
	}
	s.Disk, s.Err = o.disk(s.Dir, s.ID, true)
	return s.Err
}

// openFound opens the drives that identify has found. It opens them concurrently, because a drive that was not
// closed cleanly must be scanned, which is slow.
func (o *opener) openFound(drives []Drive) {
	var wg sync.WaitGroup
	for i := range drives {
		if s := &drives[i]; s.Err == nil && s.Disk == nil {
			wg.Go(func() { s.Disk, s.Err = o.disk(s.Dir, s.ID, false) })
		}
	}
	wg.Wait()
}

// openEmpty creates a drive in the empty directory s.Dir, unless a drive is missing. It reports problems with that
// directory in s.Err, and returns an error only if node.json cannot be saved.
func (o *opener) openEmpty(s *Drive, missing []KnownDrive) error {
	if former, found := o.vacatedBy(s.Dir); found {
		s.ID, s.Err = former, fmt.Errorf("drive %s was removed; to use another drive here, run: partctl drive add %s", former, terminal.Word(s.Dir))
		return nil
	}
	lostWithDataDir := s.Dir == o.own && o.Identity.lacksOwnDrive() && o.Identity.RestoreHold
	if len(missing) > 0 && !lostWithDataDir {
		s.Err = fmt.Errorf("the directory is empty, and is not used as a new drive while drive %s %w", missing[0].Drive, chunkstore.ErrMissing)
		if s.Dir != o.own {
			s.Err = fmt.Errorf(`%w; to use it, run "partctl drive add" or "partd replace-drive MOUNTPOINT"`, s.Err)
		} else if missing[0].Drive == o.Identity.Drive {
			s.Err = fmt.Errorf("%w; if it is lost permanently, stop the node and run: %s --new-drive", s.Err, repairCommand(o.DataDir))
		}
		return nil
	}
	if _, err := os.Stat(s.Dir); err != nil {
		s.Err = fmt.Errorf("%w (is its drive mounted?); mount the drive or create the directory, then run: partctl drive add %s", err, terminal.Word(s.Dir))
		return nil
	}
	if at := Unmounted(s.Dir); at != "" { // with nofail, the node may start before its drives are mounted
		s.Err = fmt.Errorf("%s is listed in /etc/fstab but was not mounted; mount it, then run: partctl drive add %s", at, terminal.Word(s.Dir))
		return nil
	}
	if o.identify(s); !errors.Is(s.Err, fs.ErrNotExist) {
		return nil // the directory is listed twice, and an earlier call has just created a drive in it
	}
	id := layout.NewDriveID()
	if err := o.change(func(i *Identity) { i.NewDrive = id }); err != nil {
		return err
	}
	if s.Disk, s.Err = o.disk(s.Dir, id, true); s.Err == nil {
		s.ID, o.found[id] = id, s.Dir
		return o.remember()
	}
	return nil
}

// remember saves the node's drives and their current directories in node.json, if they have changed.
func (o *opener) remember() error {
	known, adopt := slices.Clone(o.Identity.Drives), o.Identity.NewDrive
	for i, k := range known {
		if dir, found := o.found[k.Drive]; found {
			known[i] = o.foundIn(k, dir)
		}
	}
	if dir, found := o.found[adopt]; found {
		known, adopt = append(known, o.foundIn(KnownDrive{Drive: adopt}, dir)), layout.DriveID{}
	}
	if slices.Equal(known, o.Identity.Drives) {
		return nil
	}
	return o.change(func(i *Identity) { i.Drives, i.NewDrive = known, adopt })
}

func (o *opener) change(change func(*Identity)) error {
	change(&o.Identity)
	return o.Change(change)
}

// Limits on the number of open segment files, which hold the chunks. If a node has more than 12 drives, they share
// openSegmentsPerNode equally, so that further drives need no more file descriptors.
const (
	openSegmentsPerDrive = 1024
	openSegmentsPerNode  = 12 * openSegmentsPerDrive
)

func (o *opener) disk(dir string, id layout.DriveID, makeIt bool) (*chunkstore.Disk, error) {
	cfg := chunkstore.DiskConfig{
		Dir: dir, ID: id, Make: makeIt, Cluster: o.Identity.Cluster, FS: o.FS, Logger: o.Logger,
		ReserveBytes: reserve(dir),
		Budget:       o.Budget,
		Type:         o.Type,
		OpenSegments: min(openSegmentsPerDrive, openSegmentsPerNode/(1+len(withAdded(o.Dirs, o.Identity.Drives)))),
		OnFence:      func(err error) { o.OnFence(id, err) },
	}
	if o.OnDamage != nil {
		cfg.OnDamage = func(chunk layout.ChunkID) { o.OnDamage(id, chunk) }
	}
	if o.Observer != nil {
		cfg.Observe = o.Observer(id, dir)
	}
	d, err := chunkstore.OpenDisk(cfg)
	if err != nil {
		return nil, err // do not return a partly opened Disk
	}
	return d, nil
}

// reserve returns how many bytes chunks must leave free on the file system of dir, which the registry (the
// metadata store) may share. By default, the registry's threshold for low free space (metadata.Config.LowSpace) is
// smaller than this reserve. Chunks alone therefore cannot make the registry run low on space.
func reserve(dir string) int64 {
	space, err := vfs.OS{}.Space(dir)
	for up := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && up != dir; up = filepath.Dir(dir) {
		dir = up
		space, err = vfs.OS{}.Space(dir)
	}
	return layout.FixedReserve(space.Capacity) // the reserve is zero if Space failed; opening the drive then reports the error
}

// addMissing adds the missing drive k to stores. If stores has an entry for the drive's last directory, and no
// other drive is there, addMissing sets the ID of that entry. Otherwise it appends an entry.
func addMissing(drives []Drive, k KnownDrive) []Drive {
	i := slices.IndexFunc(drives, func(s Drive) bool { return s.Disk == nil && s.ID.IsZero() && s.Dir == k.Dir })
	if i < 0 {
		return append(drives, Drive{ID: k.Drive, Dir: k.Dir, Err: fmt.Errorf("drive %s %w", k.Drive, chunkstore.ErrMissing)})
	}
	drives[i].ID = k.Drive
	return drives
}
