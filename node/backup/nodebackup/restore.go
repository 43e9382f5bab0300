package nodebackup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup/revoked"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/object/erasure"
)

// Restore is a restore that has been checked and can run.
type Restore struct {
	Target
	Report   metadata.BackupReport
	Occupied []string // the directories whose contents Run moves aside
	// AwaitedBytes is the size of the parts that a new cluster lacks until a repair stores them.
	AwaitedBytes int64

	// AllowDataLoss lets Run replace a node although the backup has lost data since it was made.
	AllowDataLoss bool

	from     *Dir
	manifest *Manifest
	drives   []admin.BackupDrive // with their new directories
	newNode  *datadir.Identity   // nil if the backed-up node itself is restored
	owner    datadir.Owner
	aside    string // the name of what is moved aside
	progress Progress
	revoked  revoked.Result
}

// Restored describes a restored node.
type Restored struct {
	Summary `json:"backup"`
	Target
	Cluster     layout.ClusterID `json:"cluster_id"`
	UID         int              `json:"uid"`
	Damage      Damage           `json:"damage"`
	Settings    RestoredSettings `json:"settings"`
	MovedAside  []string         `json:"moved_aside,omitempty"`
	Warnings    []string         `json:"warnings,omitempty"`
	UpgradeHeld bool             `json:"-"`
	// DataUnchecked says that the object data in the backup was not read, so Damage is unknown.
	DataUnchecked bool `json:"data_unchecked,omitempty"`
	revoked.Report
}

// PlanRestore checks the registry of a backup and the target, whose paths are absolute. Without
// drives, a node that keeps its data directory also keeps those. It changes nothing.
func (d *Dir) PlanRestore(ctx context.Context, m *Manifest, to Target, progress Progress) (_ *Restore, err error) {
	if m.OfLaterVersion() {
		return nil, m.errLaterVersion()
	}
	if m.OfCluster() {
		return d.PlanNewCluster(ctx, m, NewCluster{Target: to}, progress)
	}
	r := d.newRestore(m, to, progress)
	if err := cmp.Or(m.identity.CheckVersion(), r.placeDrives()); err != nil {
		return nil, err
	}
	if err := r.findOld(); err != nil {
		return nil, err
	}
	if r.Report, err = d.VerifyRegistry(ctx, m, progress); err != nil {
		return nil, err
	}
	bytes, _, err := d.measure(ctx, m)
	if err != nil {
		return nil, err
	}
	return r, r.checkSpace(bytes)
}

func (d *Dir) newRestore(m *Manifest, to Target, progress Progress) *Restore {
	return &Restore{
		Target: to, from: d, manifest: m, progress: progress, owner: chooseOwner(to.DataDir, m.Node),
		aside: datadir.ReplacedPrefix + time.Now().UTC().Format("20060102T150405.000Z"),
	}
}

// Run restores the node, which must be stopped. Unless datadir.Swapping is true after an error,
// the old files are as they were.
func (r *Restore) Run(ctx context.Context) (done Restored, err error) {
	done = Restored{Summary: r.manifest.Summary, Target: r.Target, UID: r.owner.UID, UpgradeHeld: r.manifest.identity.Held}
	unlock, err := r.lock()
	if err != nil {
		return done, err
	}
	defer unlock()
	done.DataUnchecked = r.newNode != nil && !r.replacesObjects()
	if done.Damage, done.Cluster, err = r.build(ctx); err != nil {
		if !datadir.Swapping(r.DataDir) {
			err = errors.Join(err, r.removeStaging())
		}
		return done, err
	}
	done.Report = r.revoked.Report
	if done.MovedAside, err = r.swap(); err != nil {
		return done, err
	}
	if done.Settings, err = r.restoreSettings(); err != nil {
		return done, err
	}
	if r.newNode != nil {
		if done.Warnings, err = r.restoreTokens(); err != nil {
			return done, err
		}
		if err := r.restoreEncryption(); err != nil {
			return done, err
		}
	}
	done.Warnings = slices.Concat(done.Warnings, r.prepareUnit(), r.reportSavedKeys())
	for _, path := range r.manifest.Node.Omitted {
		done.Warnings = append(done.Warnings, fmt.Sprintf("the backup has no Vault credentials; the node needs %s for the KMS keys in Vault or OpenBao", path))
	}
	_, _ = CheckDestination(r.from.path, r.DataDir, nil) // records the backup's drive, which a new data directory does not know
	if err := r.setOwner(); err != nil {
		return done, err
	}
	return done, r.removeStaging()
}

// lock creates the directories, and keeps nodes out of them.
func (r *Restore) lock() (unlock func(), err error) {
	var locks []io.Closer
	release := func() {
		for _, l := range locks {
			l.Close()
		}
	}
	for i, dir := range r.dirs() {
		var l io.Closer
		err := makeDir(dir)
		switch {
		case err != nil:
		case i == 0:
			var f vfs.LockedFile
			f.File, err = datadir.Lock(dir)
			l = f
		default:
			l, err = vfs.OS{}.Lock(filepath.Join(dir, "lock"))
		}
		if errors.Is(err, datadir.ErrInUse) || errors.Is(err, vfs.ErrLocked) {
			err = fmt.Errorf("%s %w; stop the node first", dir, datadir.ErrInUse)
		}
		if err != nil {
			release()
			return nil, err
		}
		locks = append(locks, l)
	}
	planned := r.Occupied
	if err = r.findOld(); err == nil && slices.ContainsFunc(r.Occupied, func(dir string) bool { return !slices.Contains(planned, dir) }) {
		err = fmt.Errorf("a node has written to %s since the restore began; run it again", r.Occupied[0])
	}
	if err = cmp.Or(err, r.setOwner()); err != nil { // also of the locks, in case the old node stays
		release()
		return nil, err
	}
	return release, nil
}

// staged is where the new contents of one of the directories are built.
func staged(dir string) string { return filepath.Join(dir, datadir.RestoringDir, "new") }

// build writes the node into the staging directories.
func (r *Restore) build(ctx context.Context) (damage Damage, cluster layout.ClusterID, err error) {
	for _, dir := range r.dirs() {
		if err := os.RemoveAll(staged(dir)); err != nil {
			return damage, cluster, err
		}
		if err := vfs.MkdirAll(vfs.OS{}, staged(dir)); err != nil {
			return damage, cluster, err
		}
	}
	if r.newNode == nil {
		damage, err = r.copyChunks(ctx)
	} else if r.replacesObjects() {
		damage, err = r.from.Verify(ctx, r.manifest, r.progress)
	}
	if err := cmp.Or(err, r.checkDamage(damage)); err != nil {
		return damage, cluster, err
	}
	r.progress(Status{Stage: "Restoring metadata"})
	if err := r.findRevoked(ctx); err != nil {
		return damage, cluster, err
	}
	if r.newNode != nil {
		return damage, r.newNode.Cluster, r.buildNewNode(ctx)
	}
	cluster, err = r.buildDataDir(ctx)
	return damage, cluster, err
}

// checkDamage refuses to replace a node with a backup that has lost data since it was made.
func (r *Restore) checkDamage(damage Damage) error {
	if lost := damage.LostParts - r.manifest.LostParts; lost > 0 && len(r.Occupied) > 0 && !r.AllowDataLoss {
		if damage.ReadError != "" {
			return fmt.Errorf("%d parts of backup %d could not be read (%s); check the backup drive and try again. "+
				"To replace the node anyway, add --allow-data-loss", lost, r.manifest.Number, damage.ReadError)
		}
		return fmt.Errorf(`backup %d is damaged and has lost %d of its parts; "partctl backup verify" lists the objects. `+
			"To replace the node anyway, add --allow-data-loss", r.manifest.Number, lost)
	}
	return nil
}

// closeNewDrive also fails if the drive was fenced, because it would accept no writes after the restore.
func closeNewDrive(disk *chunkstore.Disk) error { return errors.Join(disk.Close(), disk.Fenced()) }

func (r *Restore) copyChunks(ctx context.Context) (_ Damage, err error) {
	drives := map[layout.DriveID]*chunkstore.Disk{}
	for _, d := range r.drives {
		disk, failed := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: staged(d.Dir), ID: d.ID, Make: true, Cluster: r.manifest.identity.Cluster, OpenSegments: 8})
		if failed != nil {
			return Damage{}, failed
		}
		defer func() { err = cmp.Or(err, closeNewDrive(disk)) }()
		drives[d.ID] = disk
	}
	status := Status{Stage: "Restoring data", Total: r.manifest.Bytes}
	r.progress(status)
	engine := erasure.New(erasure.Config{})
	rebuilds, ctx := errgroup.WithContext(ctx)
	rebuilds.SetLimit(rebuildsAtOnce)
	defer func() { err = cmp.Or(rebuilds.Wait(), err, engine.Close()) }()
	rebuild := func(l layout.Layout, missing, sibling *chunk) {
		rebuilds.Go(func() error {
			return r.from.rebuild(ctx, engine, l, int(missing.id.Index), sibling.id, drives[missing.drive])
		})
	}
	return r.from.pass(ctx, r.manifest, func(b batch) (err error) {
		commits, ctx := newCommits(ctx)
		defer func() { err = cmp.Or(commits.Wait(), err) }()
		for _, c := range r.from.stored(b) {
			info, err := r.from.chunkSource().Stat(ctx, c.id)
			if err != nil {
				if err := r.from.unlessUnusable(err); err != nil {
					return err
				}
				continue
			}
			w, err := drives[c.drive].Create(ctx, c.id, info.Label)
			if err != nil {
				return err
			}
			c.intact, err = r.from.readChunk(ctx, c.id, func(block []byte) error {
				status.Done += int64(len(block))
				r.progress(status)
				return w.WriteBlock(block)
			})
			if c.intact {
				commits.Go(w.Commit)
			} else if w.Abort(); err != nil {
				return err
			}
		}
		return nil
	}, rebuild)
}

// buildDataDir writes the node's identity and secrets, and then restores the registry as
// "partctl registry restore" does. It returns the ID of the restored cluster.
func (r *Restore) buildDataDir(ctx context.Context) (cluster layout.ClusterID, err error) {
	dir, id := staged(r.DataDir), r.manifest.identity
	id.Gossip = "" // or else the node would gossip with the old machine, which has the same ID
	id.Drives = slices.Clone(id.Drives)
	for i, k := range id.Drives {
		if at := slices.IndexFunc(r.drives, func(d admin.BackupDrive) bool { return d.ID == k.Drive }); at >= 0 {
			id.Drives[i].Dir = r.drives[at].Dir
		} else {
			id.Drives[i].Added = false // its directory may be the original node's
		}
	}
	if err := r.writeSecrets(); err != nil {
		return cluster, err
	}
	if err := datadir.Save(dir, id); err != nil {
		return cluster, err
	}
	link := filepath.Join(dir, datadir.StoreDir) // that drive is staged by itself, because it may be a mount point
	if err := os.Symlink(filepath.Join("..", "..", datadir.StoreDir, datadir.RestoringDir, filepath.Base(dir)), link); err != nil {
		return cluster, err
	}
	d, err := datadir.Open(dir, "")
	if err != nil {
		return cluster, err
	}
	err = r.from.readRegistry(ctx, r.manifest, func(backup io.Reader) error {
		_, err := d.Restore(r.Report.BackupInfo, backup, r.revoked.Amended, func(int) {})
		return err
	})
	if err := errors.Join(err, d.Close()); err != nil {
		return cluster, err
	}
	return d.Identity().Cluster, os.Remove(link)
}

// writeSecrets stages the node's secrets, notes and generated admin token.
func (r *Restore) writeSecrets() error {
	dir, node := staged(r.DataDir), r.manifest.Node
	var secrets datadir.Secrets
	if err := json.Unmarshal(r.secrets(), &secrets); err != nil {
		return err
	}
	if r.newNode != nil {
		secrets.Seeds, secrets.Host = nil, "" // these are addresses of the old cluster
		secrets.Told = true                   // or else the node would print the root key
	}
	if err := datadir.SaveSecrets(dir, secrets); err != nil {
		return err
	}
	if err := datadir.SaveNotes(dir, node.Notes); err != nil || node.AdminToken == "" {
		return err
	}
	return writeBytes(filepath.Join(dir, datadir.TokenName), []byte(node.AdminToken+"\n"))
}

func (r *Restore) swapMarker() string {
	return filepath.Join(r.DataDir, datadir.RestoringDir, datadir.SwapMarker)
}

// markSwap records that the swap has begun. For a new node, it also records the drives; see swappedDrives.
func (r *Restore) markSwap() error {
	if r.newNode == nil {
		return writeBytes(r.swapMarker(), nil)
	}
	return writeFile(r.swapMarker(), func(w io.Writer) error { return json.NewEncoder(w).Encode(r.drives) })
}

// swap moves the old contents of each directory aside, and the staged ones into their place.
func (r *Restore) swap() (moved []string, _ error) {
	if err := r.markSwap(); err != nil {
		return nil, err
	}
	for _, dir := range r.dirs() {
		old, err := r.oldEntries(dir)
		if err != nil {
			return nil, err
		}
		if len(old) > 0 {
			aside := filepath.Join(dir, r.aside)
			if err := os.Mkdir(aside, 0o700); err != nil {
				return nil, err
			}
			if err := moveAll(old, dir, aside); err != nil {
				return nil, err
			}
		}
		asides, err := fs.Glob(os.DirFS(dir), datadir.ReplacedPrefix+"*") // an interrupted run may have left one too
		if err != nil {
			return nil, err
		}
		for _, name := range asides {
			moved = append(moved, filepath.Join(dir, name))
		}
		entries, err := os.ReadDir(staged(dir))
		if err != nil {
			return nil, err
		}
		var names []string
		for _, e := range entries {
			if !isLock(e.Name()) {
				names = append(names, e.Name())
			}
		}
		if err := moveAll(names, staged(dir), dir); err != nil {
			return nil, err
		}
	}
	return moved, nil
}

func moveAll(names []string, from, to string) error {
	for _, name := range names {
		if err := os.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	if err := syncDir(to); err != nil {
		return err
	}
	return syncDir(from)
}

func (r *Restore) setOwner() (err error) {
	for _, dir := range r.dirs() {
		err = errors.Join(err, r.owner.Take(dir))
	}
	return err
}

// removeStaging removes that of the data directory last, because it keeps the node from starting.
func (r *Restore) removeStaging() error {
	for _, dir := range slices.Backward(r.dirs()) {
		if err := os.RemoveAll(filepath.Join(dir, datadir.RestoringDir)); err != nil {
			return err
		}
		if err := syncDir(dir); err != nil {
			return err
		}
	}
	return nil
}
