package drives

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/backup/registrybackup"
	"github.com/partstore/partstore/node/datadir"
)

// This file keeps a registry backup on enough drives that it survives the same failures as the objects. See
// "Backups on the drives" in node/datadir/DESIGN.md.

// copyCheckInterval is how often the copies are checked, and failures retried, while nothing changes.
const copyCheckInterval = time.Minute

// copyGoal says which copies there should be.
type copyGoal struct {
	file     string // the latest backup, or "" if there is none yet
	count    int
	mirrored bool   // the node needs a mirror, so its drives must have its secrets
	disks    int    // that a split of the secrets needs; 0 if there must be none
	files    uint64 // the value of mirror.changes
	topology uint64
}

// KeepBackupCopies copies the schedule's latest backup to m+1 drives while the node needs a mirror, and deletes all
// other copies. It also keeps the node's secrets on the drives. It runs until ctx ends. The schedule is nil if backups are
// off. keys are the node's key-encryption keys.
func (dm *Manager) KeepBackupCopies(ctx context.Context, schedule *registrybackup.Schedule, keys string) error {
	copier := backupCopier{Manager: dm, schedule: schedule, keyHash: fmt.Sprintf("%x\n", sha256.Sum256([]byte(keys)))}
	var (
		lastGoal   copyGoal
		lastDrives []*Drive
		checked    time.Time
	)
	return tick.Every(ctx, checkInterval, func() error {
		goal, known := copier.goal()
		working := slices.DeleteFunc(slices.Clone(dm.List()), func(d *Drive) bool { return d.absentFor() > 0 || d.Fenced() != nil })
		if !known || goal == lastGoal && slices.Equal(working, lastDrives) && time.Since(checked) < copyCheckInterval {
			return nil
		}
		copier.reach(ctx, goal, working)
		lastGoal, lastDrives = goal, working
		checked = time.Now()
		return nil
	})
}

type backupCopier struct {
	*Manager
	schedule *registrybackup.Schedule
	keyHash  string
	renewed  bool // a backup has been made because the keys have changed, which takes a restart
	warned   bool // of too few copies

	warnedOfSecrets bool
}

func (c *backupCopier) goal() (goal copyGoal, known bool) {
	if !c.open.Attempts.Begun() {
		return goal, false
	}
	goal.files = c.mirror.changes.Load()
	if goal.mirrored = needsMirror(c.open.Registry.Status().Servers, c.cfg.Self); !goal.mirrored {
		return goal, true
	}
	t, version := c.open.Registry.LocalTopology()
	parity := 0
	for _, g := range t.Groups {
		if !g.Ended {
			parity = max(parity, int(g.Scheme.Parity))
		}
	}
	goal.topology = version
	if c.cfg.Dir.Identity().Version >= metadata.Version12 { // no release that cannot read shares runs here again
		goal.disks = disksToSplit(parity)
	}
	if c.schedule != nil {
		goal.count, goal.file = parity+1, c.schedule.State().File
	}
	return goal, true
}

// AwaitCopies waits until enough drives have the present secrets, and the backup `file` or a later one. file may be empty.
func (dm *Manager) AwaitCopies(ctx context.Context, file string) error {
	files := dm.mirror.changes.Load()
	for {
		if goal := dm.reached.Load(); goal != nil && goal.files >= files && (goal.count == 0 || goal.file >= file) { // names sort by age
			return nil
		}
		if err := tick.Sleep(ctx, checkInterval/10); err != nil {
			return fmt.Errorf("wait for the copies on the drives: %w", err)
		}
	}
}

// needsMirror reports whether the node is one of fewer than three voters. In doubt, it is.
func needsMirror(servers []metadata.Server, self layout.NodeID) bool {
	members := metadata.Voting(servers, nil)
	return !members.Quorum().Known() || !members.Quorum().Redundant() && members.Votes(self)
}

// reach splits the secrets if it can, before it copies the backup, which otherwise takes them along.
func (c *backupCopier) reach(ctx context.Context, goal copyGoal, working []*Drive) {
	err := c.splitSecrets(ctx, goal, working)
	holders, complete := c.copyBackup(ctx, goal, working)
	hasPlaintext := !c.secretsSplit.Load() && (len(holders) > 0 || c.hasMirror())
	if complete && (hasPlaintext || !goal.mirrored) && !errors.Is(err, errNoSecrets) {
		err = errors.Join(err, c.eraseShares(ctx, working))
	}
	if err != nil && !c.warnedOfSecrets && ctx.Err() == nil {
		c.cfg.Logger.Warn("cannot update the secrets on the drives; will retry", "err", err)
	}
	if c.warnedOfSecrets = err != nil; complete {
		c.reached.Store(&goal)
	}
}

// copyBackup makes the copies, one at a time, and then deletes those that are no longer needed.
func (c *backupCopier) copyBackup(ctx context.Context, goal copyGoal, working []*Drive) (holders []*Drive, complete bool) {
	if goal.count > 0 && goal.file == "" {
		return nil, false
	}
	t, _ := c.open.Registry.LocalTopology()
	candidates := slices.DeleteFunc(slices.Clone(working), func(d *Drive) bool {
		return goal.count == 0 || !d.separate || t.DriveState(d.ID()).State != metadata.DriveIn
	})
	holders, err := c.copyToEnough(ctx, goal, candidates)
	tooFew := len(holders) < min(goal.count, len(candidates))
	if tooFew && !c.warned && ctx.Err() == nil {
		c.cfg.Logger.Warn("cannot copy the registry backup to enough drives; will retry", "copies", len(holders), "want", goal.count, "err", err)
	}
	c.warned = tooFew
	c.copiesComplete.Store(!tooFew)
	for _, d := range working {
		if tooFew || slices.Contains(holders, d) { // an old copy is better than none
			continue
		}
		if err := c.onDrive(ctx, d, func(context.Context) error { return c.removeBackupCopy(d.Dir) }); err != nil {
			c.cfg.Logger.Debug("cannot delete a copy of the registry backup", "dir", d.Dir, "err", err)
		}
	}
	return holders, !tooFew
}

// copyToEnough returns the drives that have a current copy, and the errors of those that it tried in vain.
func (c *backupCopier) copyToEnough(ctx context.Context, goal copyGoal, candidates []*Drive) (holders []*Drive, errs error) {
	if len(candidates) == 0 {
		return nil, nil
	}
	file, err := c.backupForKeys(ctx, goal.file, candidates)
	if err != nil {
		return nil, err
	}
	spreadOverDisks(candidates, c.hardware(candidates), goal.count, func(d *Drive) bool {
		err := c.onDrive(ctx, d, func(ctx context.Context) error { return c.copyTo(ctx, file, d) })
		if errs = errors.Join(errs, err); err == nil {
			holders = append(holders, d)
		}
		return err == nil
	})
	return holders, errs
}

// spreadOverDisks offers drives to `use` until it has accepted count of them. It prefers the disks that have neither
// the data directory nor an accepted drive. The order is otherwise that of the IDs, so a restart moves nothing.
func spreadOverDisks[D interface{ ID() layout.DriveID }](drives []D, h Hardware, count int, use func(D) bool) {
	disks := map[layout.DriveID]string{}
	for _, d := range h.Drives {
		disks[d.ID] = d.Disk
	}
	left := slices.SortedFunc(slices.Values(drives), func(a, b D) int { return strings.Compare(a.ID().String(), b.ID().String()) })
	taken := map[string]bool{h.Data.Disk: true}
	isIndependent := func(d D) bool { return disks[d.ID()] == "" || !taken[disks[d.ID()]] }
	for count > 0 && len(left) > 0 {
		i := max(slices.IndexFunc(left, isIndependent), 0)
		if use(left[i]) {
			taken[disks[left[i].ID()]] = true
			count--
		}
		left = slices.Delete(left, i, i+1)
	}
}

// keyHashFile, in the directory of a copy, identifies the key-encryption keys that the node had at the time.
const keyHashFile = "key-hash"

var errOtherKeys = errors.New("the copy has other key-encryption keys")

// backupForKeys returns a backup that the node's present keys can decrypt. If they have changed since the copies
// were made, the latest backup may need a key that is gone, so it makes a new one.
func (c *backupCopier) backupForKeys(ctx context.Context, latest string, drives []*Drive) (string, error) {
	if c.renewed {
		return latest, nil
	}
	for _, d := range drives {
		err := c.onDrive(ctx, d, func(context.Context) error {
			if saved, err := os.ReadFile(filepath.Join(d.BackupCopyDir(), keyHashFile)); err == nil && string(saved) != c.keyHash {
				return errOtherKeys
			}
			return nil
		})
		if errors.Is(err, errOtherKeys) {
			file, err := c.schedule.BackUpNow(ctx)
			c.renewed = err == nil
			return file, err
		}
	}
	return latest, nil
}

// BackupCopyDir returns the directory that holds the drive's copy of the registry backup, if it has one.
func (d *Drive) BackupCopyDir() string { return filepath.Join(d.Dir, datadir.BackupCopyDir) }

// copyTo writes the backup first, so that a failure leaves an old backup with its own keys.
func (c *backupCopier) copyTo(ctx context.Context, file string, d *Drive) error {
	if _, err := chunkstore.StatIdentity(d.Dir); err != nil { // leave an empty mount point empty
		return err
	}
	if err := c.schedule.CopyTo(ctx, file, d.BackupCopyDir(), c.cfg.Dir.Identity().RestoreHold); err != nil {
		return err
	}
	if err := c.copyFiles(d, d.BackupCopyDir()); err != nil {
		return err
	}
	hashFile := filepath.Join(d.BackupCopyDir(), keyHashFile)
	if saved, _ := os.ReadFile(hashFile); string(saved) == c.keyHash {
		return nil
	}
	return os.WriteFile(hashFile, []byte(c.keyHash), 0o600) // a torn file only causes another backup
}

// removeBackupCopy deletes a drive's copy, unless the operator may still want to restore a backup in it.
func (dm *Manager) removeBackupCopy(driveDir string) error {
	dir := filepath.Join(driveDir, datadir.BackupCopyDir)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	id := dm.cfg.Dir.Identity()
	predatesRestore := func(e os.DirEntry) bool {
		return registrybackup.IsOwnFile(e.Name()) && !strings.Contains(e.Name(), id.Cluster.String())
	}
	if err != nil || id.RestoreHold && slices.ContainsFunc(entries, predatesRestore) {
		return err
	}
	if err := datadir.EraseSecretFiles(dir); err != nil {
		return err
	}
	return os.RemoveAll(dir)
}

// onDrive is like awaitDrive, but refuses while earlier work still hangs.
func (c *backupCopier) onDrive(ctx context.Context, d *Drive, work func(context.Context) error) error {
	if ctx.Err() != nil || !d.copying.CompareAndSwap(false, true) {
		return vfs.ErrPending
	}
	return c.awaitDrive(ctx, d, func(ctx context.Context) error {
		defer d.copying.Store(false)
		return work(ctx)
	})
}

// awaitDrive runs work, and stops waiting for it if the drive hangs or is closed.
func (ds *Set) awaitDrive(ctx context.Context, d *Drive, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- work(ctx) }() // This goroutine blocks for as long as the drive hangs.
	for ctx.Err() == nil && d.absentFor() == 0 && slices.Contains(ds.List(), d) {
		select {
		case err := <-done:
			return err
		case <-time.After(checkInterval):
		}
	}
	return vfs.ErrPending
}
